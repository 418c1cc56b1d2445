/**
 * Moves a running member to a new coordinator, after the previous coordinator's state was lost. Only the agent's
 * identity changes here. The agent keeps running etcd from the previous coordinator's spec until `adopt take`.
 */
import { join } from 'node:path';
import { readCertificate } from '@etcd-agent/pki';
import {
  caGeneration,
  Fault,
  type JoinToken,
  type MemberSpec,
  replaceCoordinatorOption,
} from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../host/agent-host.js';
import { StateFile } from '../host/state/state-file.js';
import type { StoredIdentity } from '../host/state/store.js';
import { effectiveSpec } from '../member/config/effective-spec.js';
import { classifyDataDir } from '../member/data/data-dir.js';
import { isCurrentCertificate } from './current-certificate.js';

type Host = Pick<AgentHost, 'files' | 'paths'>;

/** Root's permission for one agent CA to replace the coordinator that created one cluster. */
const authorizationSchema = z.object({ agentCaSha256: z.string(), bootstrapId: z.uuid() });

/** An unreadable permit counts as none, because the agent must still be able to start etcd. */
const authorizationFile = ({ files, paths }: Host) =>
  new StateFile(files, join(paths.stateDir, 'new-coordinator.json'), {
    schema: authorizationSchema,
    onDamage: 'absent',
    onReadError: 'absent',
  });

export async function authorizeNewCoordinator(host: Host, token: JoinToken, spec: MemberSpec): Promise<void> {
  await authorizationFile(host).save({
    agentCaSha256: token.agentCaSha256,
    bootstrapId: spec.cluster.bootstrapId,
  });
}

/** Throws a Fault if enrolling under `agentCa` would take a member from its coordinator without root's permission. */
export async function refuseOtherCoordinator(host: AgentHost, agentCa: string): Promise<void> {
  const [identity, spec] = await Promise.all([host.store.identity(), effectiveSpec(host)]);
  if (identity === undefined || spec === undefined) return;
  const known = readCertificate(identity.agentCa);
  const offered = readCertificate(agentCa);
  // A renewed CA keeps its key, and a rotated CA has a higher generation. A new state directory has neither.
  if (known.publicKeySha256 === offered.publicKeySha256) return;
  if (caGeneration(offered.subject.CN) > caGeneration(known.subject.CN)) return;
  if ((await readAuthorization(host, spec))?.agentCaSha256 === offered.fingerprint256) return;
  const record = await host.store.dataDirRecord();
  if ((await classifyDataDir(host.files, spec.etcd, { record, spec })).kind !== 'ours') return;
  throw new Fault(
    'refused',
    `this host runs a member of cluster ${identity.cluster}, which belongs to another coordinator`,
    `use the state directory that manages this cluster\nif it is lost and there is no export, install the token with etcd-agent enrol ${replaceCoordinatorOption}; see docs/guides/lost-coordinator.md`,
  );
}

/** Saves a copy of the current identity if `next` belongs to a different agent CA. */
export async function keepPreviousIdentity(host: AgentHost, next: StoredIdentity): Promise<void> {
  const previous = await host.store.identity();
  if (previous === undefined || !hasDifferentCa(previous, next)) return;
  const path = join(host.paths.stateDir, `identity.previous-${previous.tokenId}.json`);
  await host.files.writeAtomic(path, `${JSON.stringify(previous, null, 2)}\n`, { mode: 0o600 });
  // A new coordinator cannot decrypt the previous one's state, and would take it for a colleague's changes.
  const isReplacement =
    (await authorizationFile(host).read())?.agentCaSha256 === readCertificate(next.agentCa).fingerprint256;
  const { stateCopy } = host.paths;
  if (isReplacement && (await host.files.exists(stateCopy)))
    await host.files.move(stateCopy, `${stateCopy}.previous-${previous.tokenId}`);
}

function hasDifferentCa(one: StoredIdentity, other: StoredIdentity): boolean {
  return readCertificate(one.agentCa).publicKeySha256 !== readCertificate(other.agentCa).publicKeySha256;
}

/** Returns true if the agent has a new coordinator, but `spec` still comes from the previous one. */
export async function awaitsCoordinatorTakeover(
  host: Host,
  spec: MemberSpec,
  identity: StoredIdentity,
): Promise<boolean> {
  if ((await readAuthorization(host, spec)) === undefined) return false;
  const own = spec.agents.find(({ name }) => name === spec.node);
  return own !== undefined && !isCurrentCertificate(readCertificate(identity.certificate), own);
}

async function readAuthorization(host: Host, { cluster }: MemberSpec) {
  const authorization = await authorizationFile(host).read();
  return authorization?.bootstrapId === cluster.bootstrapId ? authorization : undefined;
}
