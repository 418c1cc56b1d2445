/**
 * The proof that a bootstrap has worked: a linearizable write through every endpoint, the member list equal to the record
 * with the ids that were expected, and every node's etcd.conf on `existing`.
 */
import { connectEtcd, type EtcdAdmin, EtcdError, ownKeyPrefix } from '@etcd-agent/etcd';
import { acceptsConnections, observeUntil, systemClock } from '@etcd-agent/platform';
import type { NodeObservation } from '@etcd-agent/protocol';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import type { PhaseReport } from '../../base/progress.js';
import { type AdminCredentials, type ClusterView, viewThrough } from '../../cluster/core/probe-members.js';
import { nodeFailure } from '../../cluster/link/dial-error.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { assertCluster, assertMembers } from './assert-members.js';

/** One try of one endpoint. An etcd that is electing answers late; a new try is cheap. */
const tryMsMax = 2_000;
/** Between two looks at a port that is not open yet. */
const portMs = 25;
/** Between two tries of an endpoint. */
const retryMs = 50;
/** Between two looks at an etcd.conf that is not flipped yet: each takes CPU of a host on which etcd is starting. */
const confMs = 150;

export interface VerifyOptions {
  readonly nodeAddresses: readonly NodeAddress[];
  readonly links: readonly NodeLink[];
  readonly record: ClusterRecord;
  readonly credentials: AdminCredentials;
  /** How long the cluster may take to become healthy. */
  readonly timeoutMs: number;
  readonly report: PhaseReport;
  /**
   * Whatever its members are, they serve the cluster on record, and it is enough that a quorum does: the others are as they were,
   * for their agents to repair. Left out: they must be those on record, all healthy.
   */
  readonly anyMembers?: true;
  /** Where an alarm refuses writes, it is enough that a quorum tells of it: what to do about it comes after. */
  readonly underAlarm?: true;
  /** The command that goes on from here; left out: the bootstrap. */
  readonly again?: string;
}

interface MemberClient {
  readonly name: string;
  readonly nodeAddress: NodeAddress;
  readonly admin: EtcdAdmin;
}

/**
 * Resolves when everything holds, with the cluster as it was then. Throws Failure: who is not healthy and what its agent
 * says, or what does not match.
 */
export async function verify(options: VerifyOptions): Promise<ClusterView> {
  const { nodeAddresses, links, record, credentials } = options;
  const untilMs = systemClock.monotonicMs() + options.timeoutMs;
  // Agents flip when they see a WAL, which is long before there is a leader: both are waited for at once.
  const flips = Promise.allSettled(links.map((link) => waitFlipped(link, untilMs)));
  const clients = await Promise.all(
    nodeAddresses.map(async (nodeAddress): Promise<MemberClient> => {
      const admin = await connectEtcd({
        endpoint: nodeAddress.clientURL,
        ...credentials,
        deadlineMs: tryMsMax,
      });
      return { name: nodeAddress.name, nodeAddress, admin };
    }),
  );
  try {
    const healthy = await healthyOf(clients, options, untilMs);
    const view = await viewSettled(healthy, Math.max(untilMs, systemClock.monotonicMs() + tryMsMax));
    if (options.anyMembers === true) assertCluster(view, record);
    else assertMembers(view, record);
    for (const flip of await flips) if (flip.status === 'rejected') throw flip.reason;
    return healthy.length === clients.length ? view : await viewThrough(clients);
  } finally {
    for (const { admin } of clients) admin.close();
  }
}

/** Those through which a write goes: all, or where any members will do, a quorum at least, since it takes one to write. */
async function healthyOf(
  clients: readonly MemberClient[],
  { nodeAddresses, links, record, report, timeoutMs, again, anyMembers, underAlarm }: VerifyOptions,
  untilMs: number,
): Promise<readonly MemberClient[]> {
  const pending = new Set(clients.map(({ name }) => name));
  const outcomes = await Promise.allSettled(
    clients.map(async (client) => {
      await waitHealthy(client, record, untilMs, underAlarm === true);
      pending.delete(client.name);
      report.note(pending.size === 0 ? 'all answer' : `waiting for ${[...pending].join(', ')}`);
    }),
  );
  const failed = outcomes.flatMap((outcome, index) =>
    outcome.status === 'rejected'
      ? [{ nodeAddress: nodeAddresses[index]!, reason: outcome.reason as unknown }]
      : [],
  );
  if (failed.length > 0 && (anyMembers !== true || failed.length === clients.length))
    throw await notHealthy(failed, nodeAddresses, links, { timeoutMs, again });
  return clients.filter((_, at) => outcomes[at]!.status === 'fulfilled');
}

async function waitHealthy(
  { name, nodeAddress, admin }: MemberClient,
  record: ClusterRecord,
  untilMs: number,
  underAlarm: boolean,
): Promise<void> {
  await waitPort(nodeAddress, untilMs);
  const key = `${ownKeyPrefix}bootstrap/${record.bootstrapId}/${name}`;
  const prove = () =>
    proveWrite(admin, key, name).catch(async (error: unknown) => {
      if (!underAlarm || !(error instanceof EtcdError) || error.kind !== 'alarmed') throw error;
      await admin.alarms();
    });
  const failure = await observeUntil(
    () => retryableFailureOf(prove),
    (error) => error === undefined,
    { clock: systemClock, everyMs: retryMs, untilMs },
  );
  if (failure !== undefined) throw failure;
}

/** Undefined where it succeeds. Rejects with an error that no second call can mend. */
async function retryableFailureOf(call: () => Promise<void>): Promise<EtcdError | undefined> {
  try {
    await call();
    return undefined;
  } catch (error) {
    if (error instanceof EtcdError && error.retryable) return error;
    throw error;
  }
}

/** A write of its own through this endpoint, read back and deleted. */
async function proveWrite(admin: EtcdAdmin, key: string, name: string): Promise<void> {
  await admin.put(key, name);
  const read = await admin.get(key);
  if (read.kind !== 'found' || read.value !== name)
    throw new Error(`wrote a key through ${name} and did not read it back`);
  await admin.delete(key);
}

// gRPC waits longer and longer between its dials; a bare look at the port does not.
async function waitPort({ address, clientPort, name }: NodeAddress, untilMs: number): Promise<void> {
  const listens = await observeUntil(
    () => acceptsConnections(address, clientPort, tryMsMax),
    (answer) => answer,
    { clock: systemClock, everyMs: portMs, untilMs },
  );
  if (!listens) throw new Error(`etcd of ${name} does not listen on ${address} port ${clientPort}`);
}

// A leader may change between a member's last write and this look.
async function viewSettled(clients: readonly MemberClient[], untilMs: number): Promise<ClusterView> {
  return observeUntil(
    () => viewThrough(clients),
    ({ members, endpoints }) =>
      members !== undefined &&
      endpoints.every(({ health, status }) => health.kind === 'healthy' && status !== undefined),
    { clock: systemClock, everyMs: retryMs, untilMs },
  );
}

async function waitFlipped(link: NodeLink, untilMs: number): Promise<void> {
  const hasFlipped = ({ conf }: NodeObservation) =>
    conf.kind === 'present' && conf.initialClusterState === 'existing';
  const observed = await observeUntil(() => link.call('node.observe', { etcd: 'leave' }), hasFlipped, {
    clock: systemClock,
    everyMs: confMs,
    untilMs,
  });
  if (hasFlipped(observed)) return;
  throw new Failure({
    exit: 'failed',
    what: `${link.nodeAddress.name} has not changed its etcd.conf to existing`,
    cause: observed.conf.kind === 'unreadable' ? observed.conf.why : 'its agent does not see a WAL',
    ...refusals.agentFails({ node: link.nodeAddress.name }),
  });
}

async function notHealthy(
  failed: readonly { readonly nodeAddress: NodeAddress; readonly reason: unknown }[],
  nodeAddresses: readonly NodeAddress[],
  links: readonly NodeLink[],
  { timeoutMs, again = `${coordinator()} bootstrap` }: { timeoutMs: number; again: string | undefined },
): Promise<Failure> {
  const where = await Promise.all(
    failed.map(async ({ nodeAddress, reason }) => {
      const link = links.find((each) => each.nodeAddress === nodeAddress);
      const seen = await link?.call('node.observe', {}).then(
        ({ service }) =>
          `its agent says: etcd is ${service.kind}${service.detail === undefined ? '' : `, ${service.detail}`}`,
        (error: unknown) => nodeFailure(nodeAddress, error).parts.what,
      );
      return `${nodeAddress.name}: ${(reason as Error).message}${seen === undefined ? '' : `; ${seen}`}`;
    }),
  );
  return new Failure({
    exit: failed.length >= nodeAddresses.length / 2 ? 'noQuorum' : 'degraded',
    what: `${failed.length} of ${nodeAddresses.length} members did not become healthy within ${timeoutMs / 1000} s`,
    where,
    ...refusals.notHealthyInTime({ node: failed[0]!.nodeAddress.name, command: again }),
  });
}
