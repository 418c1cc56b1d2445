/** Sends the encrypted state to the agents that lack its current version. */
import { isDeepStrictEqual } from 'node:util';
import { ignoreErrors } from '@etcd-agent/platform';
import { ignoreUnknownMethod, type StateVersion, stateCopyBytesMax } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { connectToAgents, queryAgents } from '../../../cluster/agents/query-agents.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { enrolledNodes } from '../../../cluster/link/node-records.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readIntactStateFiles } from '../../../cluster/state-check/check-state.js';
import { agentCopyStatus } from '../../../cluster/status/backups/state-backup.js';
import { auditFile } from '../../../store/state/audit-files.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { stateDigest } from '../../../store/state/backup-receipt.js';
import { encryptStateFiles } from '../../../store/state/state-encryption.js';
import { isNewerCopy, recordStateVersion, stateVersionsFile } from '../../../store/state/state-versions.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';

export type AgentCopy = { readonly nodeAddress: NodeAddress } & (
  | { readonly kind: 'current' }
  | { readonly kind: 'newer'; readonly path: string }
  | { readonly kind: 'missed'; readonly why: string }
);

interface OutgoingCopy {
  readonly versions: readonly StateVersion[];
  /** Deriving the key is slow, so this happens at most once, when an agent needs the copy. */
  text(): Promise<string>;
}

export const olderAgentText = 'the agent is too old to keep a copy';

/** The full audit log would not fit into a copy. */
const auditCharsMax = 256 * 1024;
const callMsMax = 10_000;

/** Requires `state-versions.json` and a backup key. An agent's failure is returned, not thrown. */
export async function sendStateCopies(cluster: Cluster, discardsNewer = false): Promise<AgentCopy[]> {
  const copy = await cluster.state.whileLocked('coordinator backup state', () => prepareCopy(cluster));
  return distribute(cluster, copy, discardsNewer);
}

/**
 * Updates the copies in the middle of a command that holds the state lock. Problems are ignored, because the backup
 * after the command reports them.
 */
export async function sendInterimCopies(cluster: Cluster): Promise<void> {
  const send = async () => {
    if ((await agentCopyStatus(cluster)) === 'changed')
      await distribute(cluster, await prepareCopy(cluster), false);
  };
  await send().catch(ignoreErrors(Failure));
}

async function distribute(
  cluster: Cluster,
  copy: OutgoingCopy,
  discardsNewer: boolean,
): Promise<AgentCopy[]> {
  const agents = await enrolledAgents(cluster);
  // Each agent is dialed separately, so that a dead host delays no other.
  return Promise.all(
    agents.map(async (nodeAddress): Promise<AgentCopy> => {
      const connections = await connectToAgents(cluster, [nodeAddress], true, 'once');
      const { responded, unreachable } = await queryAgents(connections, (link) =>
        updateCopy(link, copy, discardsNewer).finally(() => link.close()),
      );
      return responded[0]?.value ?? { nodeAddress, kind: 'missed', why: unreachable[0]!.failure.parts.what };
    }),
  );
}

export async function enrolledAgents({ state, nodeAddresses }: Cluster): Promise<NodeAddress[]> {
  const enrolled = await enrolledNodes(
    state,
    nodeAddresses.map(({ name }) => name),
  );
  return nodeAddresses.filter(({ name }) => enrolled.has(name));
}

async function updateCopy(link: NodeLink, copy: OutgoingCopy, discardsNewer: boolean): Promise<AgentCopy> {
  const { nodeAddress } = link;
  const version = copy.versions.at(-1)!;
  const stored = await ignoreUnknownMethod(link.call('stateCopy.describe', {}, callMsMax));
  if (stored === undefined) return { nodeAddress, kind: 'missed', why: olderAgentText };
  if (isDeepStrictEqual(stored.version, version)) return { nodeAddress, kind: 'current' };
  if (stored.version !== null && isNewerCopy(stored.version, copy.versions) && !discardsNewer)
    return { nodeAddress, kind: 'newer', path: stored.path };
  await link.call(
    'stateCopy.write',
    { text: await copy.text(), version, replaces: stored.version },
    callMsMax,
  );
  return { nodeAddress, kind: 'current' };
}

/** The caller must hold the state lock. */
async function prepareCopy({ state, topology }: Cluster): Promise<OutgoingCopy> {
  const files = await readIntactStateFiles(state);
  const versions = await recordStateVersion(state, stateDigest(files));
  const { passphrase } = (await readBackupKey(state))!;
  const content = {
    ...files,
    [stateVersionsFile]: JSON.stringify(versions),
    [auditFile]: newestLines(files[auditFile] ?? ''),
  };
  let encrypted: Promise<string> | undefined;
  const text = () => (encrypted ??= encryptStateFiles(content, topology.name, passphrase).then(checkSize));
  return { versions, text };
}

function newestLines(log: string): string {
  if (log.length <= auditCharsMax) return log;
  return log.slice(log.indexOf('\n', log.length - auditCharsMax) + 1);
}

function checkSize(text: string): string {
  if (text.length <= stateCopyBytesMax) return text;
  throw new Failure({
    exit: 'failed',
    what: `the state has ${text.length} bytes, and an agent keeps at most ${stateCopyBytesMax}; use S3 or ${coordinator()} state export FILE`,
  });
}
