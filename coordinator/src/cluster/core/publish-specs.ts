/**
 * Tells the agents of a finished cluster what follows from topology and record now: in a new generation where that differs
 * from what was sent last, in the same one where only some agents have not heard of it yet.
 */
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { Reached } from '../link/connect.js';
import { enrolledNodes } from '../link/node-records.js';
import { type Answers, askAgents, type Silent } from './ask-agents.js';
import { keepRecord } from './cluster-record.js';
import { versionNow } from './etcd-versions.js';
import { wantedNodes } from './finished-record.js';
import type { Cluster } from './open-cluster.js';
import { memberSpecs, specDigests } from './specs.js';

export interface Published {
  /** As it is on disk now. */
  readonly record: ClusterRecord;
  /** Names of the nodes that have this generation now. */
  readonly updated: readonly string[];
  /** Nodes that still act by what they were told before. */
  readonly missed: readonly Silent[];
}

/**
 * `given` may differ from the one on disk: it is written, and synced, before any agent hears of it. It follows the etcd that the
 * members run by now, but for an operation, whose record says what it begins with.
 * `keep` writes the topology, and that first: a run that is cut short finds what it has to send in the digests. Nothing is written where
 * this is refused.
 */
export async function publish(
  cluster: Cluster,
  given: ClusterRecord,
  reached: Reached,
  keep: () => Promise<void> = async () => {},
): Promise<Published> {
  refuseOlderState(given, reached);
  await keep();
  const { state, topology, nodeAddresses } = cluster;
  const wanted = wantedNodes(nodeAddresses, given).map(({ name }) => name);
  const record =
    given.underWay === undefined
      ? { ...given, etcdVersion: await versionNow(reached, wanted, given) }
      : given;
  const certificates = await enrolledNodes(
    state,
    nodeAddresses.map(({ name }) => name),
  );
  // A node that is new in the topology has no agent yet: the bootstrap that enrols it tells all of them.
  const known = nodeAddresses.filter(({ name }) => certificates.has(name) || !isToJoin(name, record));
  const inputs = { topology, nodeAddresses: known, record, certificates };
  const digests = specDigests(inputs);
  const isNew = digests.specsSha256 !== record.specsSha256;
  const next = isNew ? { ...record, ...digests, generation: record.generation + 1 } : record;
  if (isNew) await keepRecord(state, next, 'next');
  const specs = memberSpecs(inputs, next.generation);
  const answers: Answers<unknown> = await askAgents(reached, async (link) => {
    const { name } = link.nodeAddress;
    if (link.hello.generation === 0) throw withoutSpec(name);
    if (link.hello.generation < next.generation)
      await link.call('spec.apply', { spec: specs.find(({ node }) => node === name)! });
  });
  return {
    record: next,
    updated: answers.answered.map(({ nodeAddress }) => nodeAddress.name),
    missed: answers.silent,
  };
}

/** The same where every agent has to hear of it. Returns the record; throws the Failure of the first that did not. */
export async function publishToAll(...order: Parameters<typeof publish>): Promise<ClusterRecord> {
  const { record, missed } = await publish(...order);
  if (missed[0] !== undefined) throw missed[0].failure;
  return record;
}

/** An agent that knows a newer generation was told it by another copy of this state. */
export function refuseOlderState({ generation }: ClusterRecord, { links }: Reached): void {
  const ahead = links.filter(({ hello }) => hello.generation > generation);
  if (ahead.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: `this state is stale: it has generation ${generation}`,
    where: ahead.map(({ nodeAddress, hello }) => `${nodeAddress.name} has generation ${hello.generation}`),
    ...refusals.stateStale(),
  });
}

// Without certificates of its own a node must not be configured: the bootstrap does both.
function withoutSpec(name: string): Failure {
  return new Failure({
    exit: 'failed',
    what: `${name} has no member spec yet`,
    ...refusals.notConfigured(),
  });
}

function isToJoin(name: string, { replaces }: ClusterRecord): boolean {
  return replaces.some(({ node }) => node === name);
}
