/** Sends the encrypted state to the agents that lack its current version. */
import { ignoreErrors } from '@etcd-agent/platform';
import { Fault, stateCopyBytesMax } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { connectToAgents, type FailedAgent, queryAgents } from '../../../cluster/agents/query-agents.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { enrolledNodes } from '../../../cluster/link/node-records.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readIntactStateFiles } from '../../../cluster/state-check/check-state.js';
import { agentCopyStatus } from '../../../cluster/state-copies/copy-status.js';
import { noteComparedCopies } from '../../../cluster/state-copies/find-newer.js';
import {
  type AgentStateCopy,
  copyCallMsMax,
  readAgentCopy,
} from '../../../cluster/state-copies/read-copy.js';
import { auditFile } from '../../../store/state/audit-files.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { planPush } from '../../../store/state/plan/plan-sync.js';
import { headOf, historyOf, type StateRelation } from '../../../store/state/plan/state-history.js';
import { encryptStateFiles, type StateFiles } from '../../../store/state/state-encryption.js';
import { recordStateVersion } from '../../../store/state/state-versions.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';

export type AgentCopy = { readonly nodeAddress: NodeAddress } & (
  | { readonly kind: 'current' }
  | { readonly kind: 'newer'; readonly holder: string; readonly relation: StateRelation }
  | { readonly kind: 'missed'; readonly why: string; readonly wasRefused?: boolean }
  /** Not updated, because another agent has a newer copy. */
  | { readonly kind: 'withheld' }
);

interface OutgoingCopy {
  readonly files: StateFiles;
  /** Deriving the key is slow, so this happens at most once, when an agent needs the copy. */
  text(): Promise<string>;
}

/** The full audit log would not fit into a copy. */
const auditCharsMax = 256 * 1024;

/**
 * Requires `state-versions.json` and a backup key. An agent's failure is returned, not thrown.
 * @param skipped the nodes that are not contacted
 */
export function sendStateCopies(cluster: Cluster, skipped: readonly string[] = []): Promise<AgentCopy[]> {
  noteComparedCopies();
  const prepare = () => cluster.state.whileLocked('coordinator backup state', () => prepareCopy(cluster));
  return withCopyHolders(cluster, skipped, async (connections) => {
    const copies = await distribute(cluster, connections, prepare);
    // An agent refuses if another command has written in between, and that copy may be newer.
    const hasRaced = copies.some((copy) => copy.kind === 'missed' && copy.wasRefused);
    return hasRaced ? distribute(cluster, connections, prepare) : copies;
  });
}

/**
 * Updates the copies in the middle of a command that holds the state lock. Problems are ignored, because the backup
 * after the command reports them.
 */
export async function sendInterimCopies(cluster: Cluster): Promise<void> {
  const send = async () => {
    if (['off', 'suspended'].includes(await agentCopyStatus(cluster))) return;
    await withCopyHolders(cluster, [], (connections) =>
      distribute(cluster, connections, () => prepareCopy(cluster)),
    );
  };
  await send().catch(ignoreErrors(Failure));
}

/** Returns the copies of the agents that respond. */
export async function readAgentCopies(cluster: Cluster): Promise<AgentStateCopy[]> {
  if (['off', 'suspended'].includes(await agentCopyStatus(cluster))) return [];
  const responses = await withCopyHolders(cluster, [], (connections) =>
    queryAgents(connections, (link) => readAgentCopy(link, cluster.state)),
  );
  return responses.responded.map(({ value }) => value);
}

async function withCopyHolders<T>(
  cluster: Cluster,
  skipped: readonly string[],
  act: (connections: AgentConnections) => Promise<T>,
): Promise<T> {
  const agents = (await enrolledAgents(cluster)).filter(({ name }) => !skipped.includes(name));
  const connections = await connectToAgents(cluster, agents, true, 'once');
  try {
    return await act(connections);
  } finally {
    for (const link of connections.links) link.close();
  }
}

/** Reads the state after the agents' copies, so that a later command in this directory does not look like another's. */
async function distribute(
  { state }: Cluster,
  connections: AgentConnections,
  prepare: () => Promise<OutgoingCopy>,
): Promise<AgentCopy[]> {
  const { responded, unreachable } = await queryAgents(connections, async (link) => ({
    link,
    stored: await readAgentCopy(link, state),
  }));
  const copy = await prepare();
  const { newer } = planPush(
    copy.files,
    responded.map(({ value }) => value.stored),
  );
  const version = headOf(historyOf(copy.files));
  const update = async (link: NodeLink, { holder, label }: AgentStateCopy): Promise<AgentCopy> => {
    const { nodeAddress } = link;
    const relation = newer.find((each) => each.holder === holder)?.relation;
    if (relation !== undefined) return { nodeAddress, kind: 'newer', holder, relation };
    if (label?.digest === version.digest) return { nodeAddress, kind: 'current' };
    if (newer.length > 0) return { nodeAddress, kind: 'withheld' };
    try {
      await link.call(
        'stateCopy.write',
        { text: await copy.text(), version, replaces: label },
        copyCallMsMax,
      );
      return { nodeAddress, kind: 'current' };
    } catch (error) {
      const why = toNodeFailure(nodeAddress, error).parts.what;
      return {
        nodeAddress,
        kind: 'missed',
        why,
        wasRefused: error instanceof Fault && error.kind === 'refused',
      };
    }
  };
  return [
    ...(await Promise.all(responded.map(({ value }) => update(value.link, value.stored)))),
    ...unreachable.map(missedBy),
  ];
}

export async function enrolledAgents({ state, nodeAddresses }: Cluster): Promise<NodeAddress[]> {
  const enrolled = await enrolledNodes(
    state,
    nodeAddresses.map(({ name }) => name),
  );
  return nodeAddresses.filter(({ name }) => enrolled.has(name));
}

function missedBy({ nodeAddress, failure }: FailedAgent): AgentCopy {
  return { nodeAddress, kind: 'missed', why: failure.parts.what };
}

/** The caller must hold the state lock. */
async function prepareCopy({ state, topology }: Cluster): Promise<OutgoingCopy> {
  const files = await recordStateVersion(state, await readIntactStateFiles(state));
  const { passphrase } = (await readBackupKey(state))!;
  const content = { ...files, [auditFile]: newestLines(files[auditFile] ?? '') };
  let encrypted: Promise<string> | undefined;
  const text = () => (encrypted ??= encryptStateFiles(content, topology.name, passphrase).then(checkSize));
  return { files, text };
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
