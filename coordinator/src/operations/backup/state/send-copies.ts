/** Sends the encrypted state to the agents that lack its current version. */
import { isDeepStrictEqual } from 'node:util';
import { ignoreErrors } from '@etcd-agent/platform';
import {
  type AgentMethods,
  ignoreUnknownMethod,
  type RpcResult,
  type StateVersion,
  stateCopyBytesMax,
} from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { connectToAgents, type FailedAgent, queryAgents } from '../../../cluster/agents/query-agents.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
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
  /** Not updated, because another agent has a newer copy. */
  | { readonly kind: 'withheld' }
);

interface OutgoingCopy {
  readonly versions: readonly StateVersion[];
  /** Deriving the key is slow, so this happens at most once, when an agent needs the copy. */
  text(): Promise<string>;
}

interface DescribedAgent {
  readonly link: NodeLink;
  /** Undefined for an older agent. */
  readonly stored: RpcResult<AgentMethods, 'stateCopy.describe'> | undefined;
}

export const olderAgentText = 'the agent is too old to keep a copy';

/** The full audit log would not fit into a copy. */
const auditCharsMax = 256 * 1024;
const callMsMax = 10_000;

export interface CopyOptions {
  /** The nodes whose newer copies the operator has given up. */
  readonly discarded?: readonly string[];
  /** The nodes that are not contacted. */
  readonly skipped?: readonly string[];
}

/** Requires `state-versions.json` and a backup key. An agent's failure is returned, not thrown. */
export async function sendStateCopies(cluster: Cluster, options: CopyOptions = {}): Promise<AgentCopy[]> {
  const copy = await cluster.state.whileLocked('coordinator backup state', () => prepareCopy(cluster));
  return distribute(cluster, copy, options);
}

/**
 * Updates the copies in the middle of a command that holds the state lock. Problems are ignored, because the backup
 * after the command reports them.
 */
export async function sendInterimCopies(cluster: Cluster): Promise<void> {
  const send = async () => {
    if ((await agentCopyStatus(cluster)) === 'changed')
      await distribute(cluster, await prepareCopy(cluster), {});
  };
  await send().catch(ignoreErrors(Failure));
}

async function distribute(
  cluster: Cluster,
  copy: OutgoingCopy,
  { discarded = [], skipped = [] }: CopyOptions,
): Promise<AgentCopy[]> {
  const agents = (await enrolledAgents(cluster)).filter(({ name }) => !skipped.includes(name));
  const connections = await connectToAgents(cluster, agents, true, 'once');
  try {
    const { responded, unreachable } = await queryAgents(connections, async (link) => ({
      link,
      stored: await ignoreUnknownMethod(link.call('stateCopy.describe', {}, callMsMax)),
    }));
    const version = copy.versions.at(-1)!;
    const isNewer = ({ link, stored }: DescribedAgent) =>
      stored !== undefined &&
      stored.version !== null &&
      isNewerCopy(stored.version, copy.versions) &&
      !discarded.includes(link.nodeAddress.name);
    // An outdated state must not spread, or the agents would hold two histories that each look newer than the other.
    const isOutdated = responded.some(({ value }) => isNewer(value));
    const update = async ({ link, stored }: DescribedAgent): Promise<AgentCopy> => {
      const { nodeAddress } = link;
      if (stored === undefined) return { nodeAddress, kind: 'missed', why: olderAgentText };
      if (isNewer({ link, stored })) return { nodeAddress, kind: 'newer', path: stored.path };
      if (isDeepStrictEqual(stored.version, version)) return { nodeAddress, kind: 'current' };
      return isOutdated ? { nodeAddress, kind: 'withheld' } : writeCopy(link, copy, stored.version);
    };
    return [
      ...(await Promise.all(responded.map(({ value }) => update(value)))),
      ...unreachable.map(missedBy),
    ];
  } finally {
    for (const link of connections.links) link.close();
  }
}

export async function enrolledAgents({ state, nodeAddresses }: Cluster): Promise<NodeAddress[]> {
  const enrolled = await enrolledNodes(
    state,
    nodeAddresses.map(({ name }) => name),
  );
  return nodeAddresses.filter(({ name }) => enrolled.has(name));
}

async function writeCopy(
  link: NodeLink,
  copy: OutgoingCopy,
  replaces: StateVersion | null,
): Promise<AgentCopy> {
  const { nodeAddress } = link;
  try {
    await link.call(
      'stateCopy.write',
      { text: await copy.text(), version: copy.versions.at(-1)!, replaces },
      callMsMax,
    );
    return { nodeAddress, kind: 'current' };
  } catch (error) {
    return missedBy({ nodeAddress, failure: toNodeFailure(nodeAddress, error) });
  }
}

function missedBy({ nodeAddress, failure }: FailedAgent): AgentCopy {
  return { nodeAddress, kind: 'missed', why: failure.parts.what };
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
