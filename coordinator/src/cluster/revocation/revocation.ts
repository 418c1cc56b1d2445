/**
 * Syncs the list of revoked certificates between the state directory and the agents. Entries are merged in both
 * directions and never removed.
 */
import type { Revocations } from '@etcd-agent/protocol';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import { revokeAbandonedCrossCertificates } from '../../store/ca/ledger/abandoned.js';
import { addRevocations, readLedger } from '../../store/ca/ledger/ledger.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { type FailedAgent, queryAgents } from '../agents/query-agents.js';
import type { NodeLink } from '../link/dial-node.js';
import { isNodeInLedger, recordInstalledCertificates, revokeRemovedNodeCertificates } from './node-ledger.js';

/**
 * Syncs the CRLs with the agents and returns the agents that could not be updated. Writes nothing if the CRLs already
 * match. The nodes in `starting` are about to start etcd. They receive the CRLs even if nothing has been revoked,
 * because etcd checks for revocation only if a CRL file was configured at startup.
 */
export async function syncRevocations(
  state: StateDir,
  links: readonly NodeLink[],
  starting: readonly string[] = [],
): Promise<readonly FailedAgent[]> {
  const isStarting = ({ nodeAddress }: NodeLink) => starting.includes(nodeAddress.name);
  // Skip nodes that are not configured yet, because bootstrap will send them the revocation lists.
  const members = links.filter((link) => link.hello.generation > 0 || isStarting(link));
  await revokeRemovedNodeCertificates(state);
  await revokeAbandonedCrossCertificates(state);
  const { revoked, agents, silent } = await learnRevocations(state, members);
  await recordOldFormatCertificates(
    state,
    agents.map(({ link }) => link),
  );
  const behind = agents
    .filter(({ link, lists }) => lacksAny(lists, revoked) || (lists === null && isStarting(link)))
    .map(({ link }) => link);
  const sent = await queryAgents({ links: behind, failures: silent }, (link) =>
    link.call('pki.revoke', revoked),
  );
  return sent.unreachable;
}

/**
 * Formats 1 to 3 had no ledger. Reads the missing certificates from the nodes now, because that is no longer possible
 * once a host has failed permanently.
 */
async function recordOldFormatCertificates(state: StateDir, links: readonly NodeLink[]): Promise<void> {
  const ledger = await readLedger(state);
  const unrecorded = links.filter(({ nodeAddress }) => !isNodeInLedger(ledger, nodeAddress.name));
  await recordInstalledCertificates(state, unrecorded);
}

/** Merges the agents' revocations into the state directory. In the result, `lists` is null if an agent has none. */
async function learnRevocations(state: StateDir, links: readonly NodeLink[]) {
  const { responded, unreachable } = await queryAgents({ links, failures: [] }, async (link) => ({
    link,
    lists: (await link.call('pki.revocations', {})).lists,
  }));
  const agents = responded.map(({ value }) => value);
  return {
    revoked: await addRevocations(state, ...agents.flatMap(({ lists }) => lists ?? [])),
    agents,
    silent: unreachable,
  };
}

/** Like `syncRevocations`, but also reports members that need a restart because they started without CRLs. */
export async function enforceRevocations(
  state: StateDir,
  links: readonly NodeLink[],
): Promise<readonly FailedAgent[]> {
  const failures = await syncRevocations(state, links);
  const updated = links.filter(
    (link) => !failures.some(({ nodeAddress }) => nodeAddress === link.nodeAddress),
  );
  const { unreachable } = await queryAgents({ links: updated, failures }, async (link) => {
    if (await runsWithoutCrls(link))
      throw new Failure({
        exit: 'degraded',
        what: 'etcd started without a revocation list and needs a restart',
        next: `${coordinator()} restart --pending`,
      });
  });
  return unreachable;
}

/** Returns true if the agent has revocation lists that etcd will load only at its next start. */
export async function runsWithoutCrls(link: NodeLink): Promise<boolean> {
  const { pendingRestart } = await link.call('node.observe', { etcd: 'leave' });
  return pendingRestart?.settings.includes('ETCD_CLIENT_CRL_FILE') === true;
}

export function lacksAny(lists: Revocations | null, revoked: Revocations): boolean {
  return (['etcd', 'peer'] as const).some((name) => {
    const present = new Set(lists?.[name]);
    return revoked[name].some((serial) => !present.has(serial));
  });
}
