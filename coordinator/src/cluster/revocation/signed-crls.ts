/**
 * Sends CRLs to agents running version 0.1.0. These agents cannot report or merge CRLs: they replace their current CRL
 * with any CRL signed by their CA. To avoid losing entries, we send CRLs only after a new revocation, and never from a
 * state directory that may be missing entries.
 */

import { createRevocationList } from '@etcd-agent/pki';
import type { Revocations } from '@etcd-agent/protocol';
import { ignoreUnknownMethod } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { readAuditLog } from '../../store/audit/audit-log.js';
import { loggedActions } from '../../store/audit/logged-actions.js';
import { readLedger, updateLedger } from '../../store/ca/ledger/ledger.js';
import { readAuthority } from '../../store/ca/signing-authority.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { type FailedAgent, queryAgents } from '../agents/query-agents.js';
import type { NodeLink } from '../link/dial-node.js';

export async function sendSignedCrls(
  state: StateDir,
  older: readonly NodeLink[],
): Promise<readonly FailedAgent[]> {
  if (older.length === 0) return [];
  const { revoked, delivered } = await readLedger(state);
  const count = revoked.etcd.length + revoked.peer.length;
  const isNew = ({ hello }: NodeLink) => hello.generation === 0;
  const links = older.filter((link) => isNew(link) || (delivered[link.nodeAddress.name] ?? 0) !== count);
  const { responded, unreachable } = await queryAgents({ links, failures: [] }, async (link) => {
    const blocker = isNew(link) ? undefined : await crlSigningBlocker(state);
    if (blocker !== undefined) throw needsNewerAgents([link.nodeAddress.name], blocker);
    const lists = await sign(state, revoked);
    const result = lists && (await ignoreUnknownMethod(link.call('pki.revoked', lists)));
    if (result === undefined && count > 0)
      throw needsNewerAgents([link.nodeAddress.name], 'the agent cannot install the revocation list');
  });
  const updated = Object.fromEntries(responded.map(({ nodeAddress }) => [nodeAddress.name, count]));
  await updateLedger(state, () => ({ delivered: { ...delivered, ...updated } }));
  return unreachable;
}

/** Returns the reason this state directory cannot be used to update the CRLs on older agents, if there is one. */
export async function crlSigningBlocker(state: StateDir): Promise<string | undefined> {
  if ((await localAuthorities(state)).length === 0)
    return 'the state directory has no CA key to sign the revocation list';
  const { records } = await readAuditLog(state);
  const copying: readonly string[] = [loggedActions.stateImport, loggedActions.stateRefresh];
  return records.some(({ action, outcome }) => copying.includes(action) && outcome === 'ok')
    ? 'this state directory was imported or refreshed, so its revocation list may be incomplete and could make a revoked certificate valid again'
    : undefined;
}

function needsNewerAgents(nodes: readonly string[], blocker: string): Failure {
  return new Failure({
    exit: 'refused',
    what: `revocation requires a newer etcd-agent on ${nodes.join(', ')}: ${blocker}`,
    ...refusalAdvice.agentsTooOld(),
  });
}

/**
 * Returns the signed client and peer CRLs, base64-encoded. If one of the two CAs uses an external signer, the other CA
 * signs both CRLs.
 */
async function sign(state: StateDir, revoked: Revocations) {
  const [first, second] = await localAuthorities(state);
  if (first === undefined) return undefined;
  const at = new Date();
  const entries = (serials: readonly string[]) =>
    serials.map((serial) => ({ serial: Buffer.from(serial, 'hex'), at }));
  return {
    etcd: (await createRevocationList(first, entries(revoked.etcd), at)).toString('base64'),
    peer: (await createRevocationList(second ?? first, entries(revoked.peer), at)).toString('base64'),
  };
}

async function localAuthorities(state: StateDir) {
  const both = await Promise.all(
    (['etcd', 'peer'] as const).map((name) => readAuthority(state, name, new Date(), true)),
  );
  return both.filter(({ signer }) => signer === undefined);
}
