/**
 * Verifies a bootstrap by checking that:
 * - A test write succeeds through every endpoint.
 * - etcd reports the expected members, member IDs and cluster ID.
 * - ETCD_INITIAL_CLUSTER_STATE has changed to `existing` in every node's etcd.conf.
 */

import { agentKeyPrefix } from '@etcd-agent/etcd';
import { observeUntil } from '@etcd-agent/platform';
import type { NodeObservation } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { rerunToResumeAdvice } from '../../base/advice/retry.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import type { PhaseReporter } from '../../base/progress.js';
import { system } from '../../base/system.js';
import { toNodeFailure } from '../../cluster/link/dial-error.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { etcdNetwork } from '../../cluster/members/etcd-network.js';
import { MemberClients, memberEndpoints } from '../../cluster/members/member-clients.js';
import type { AdminCredentials, ClusterView } from '../../cluster/members/probe-members.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { assertClusterId, assertMembers } from './assert-members.js';

/** Timeout for a single request. It is short because a request can stall during an election, and retrying is cheap. */
const tryMsMax = 2_000;
/** How often to check whether etcd is listening on its client port. */
const portMs = 25;
/**
 * How often to check whether the agent has updated etcd.conf. The interval is relatively long because polling competes
 * with etcd for CPU during startup.
 */
const confMs = 150;

export interface VerifyClusterOptions {
  readonly nodeAddresses: readonly NodeAddress[];
  readonly links: readonly NodeLink[];
  readonly record: ClusterRecord;
  readonly credentials: AdminCredentials;
  /** How long to wait for the cluster to become healthy. */
  readonly timeoutMs: number;
  readonly report: PhaseReporter;
  /**
   * If true, check only that the cluster has quorum and the expected cluster ID. The agents repair any unhealthy
   * members later. By default, all expected members must be present and healthy, with no extra members.
   */
  readonly anyMembers?: true;
  /** How many of the expected members may be unhealthy. Defaults to 0. */
  readonly unhealthyMax?: number;
  /**
   * If true, tolerate an alarm that blocks writes. Quorum is then verified by listing the alarms rather than with a
   * test write. The caller must handle the alarm.
   */
  readonly toleratesAlarm?: true;
  /** Set if the caller explains how to resume. Otherwise, a failure suggests `coordinator bootstrap`. */
  readonly omitsResumeAdvice?: true;
}

/**
 * Verifies the cluster and returns its state. Throws Failure if a check fails. The error either describes how the
 * cluster differs from what was expected or lists the unhealthy members with their service status.
 */
export async function verifyCluster(options: VerifyClusterOptions): Promise<ClusterView> {
  const { nodeAddresses, links, record, credentials } = options;
  const untilMs = system.clock.monotonicMs() + options.timeoutMs;
  // Wait for the agents to set the initial cluster state to `existing` in etcd.conf. They do so as soon as a WAL
  // exists, long before a leader is elected, so this wait can overlap with the health checks.
  const flips = Promise.allSettled(links.map((link) => waitForExistingState(link, untilMs)));
  const members = new MemberClients(memberEndpoints(nodeAddresses), credentials, { deadlineMs: tryMsMax });
  try {
    // Create the clients while etcd is still starting.
    await Promise.all(nodeAddresses.map(({ name }) => members.connect(name)));
    const healthy = await writableNodes(members, options, untilMs);
    // A leader election may have started after the test writes completed.
    const view = await members.waitUntilHealthy(
      healthy,
      Math.max(untilMs, system.clock.monotonicMs() + tryMsMax),
    );
    if (options.anyMembers === true) assertClusterId(view, record);
    else assertMembers(view, record);
    for (const flip of await flips) if (flip.status === 'rejected') throw flip.reason;
    if (healthy.length === nodeAddresses.length) return view;
    // Add the unhealthy members to the view. A member that has passed keeps its result, even if an election starts now.
    const { endpoints } = await members.probe();
    return {
      ...view,
      endpoints: endpoints.map((each) => view.endpoints.find(({ name }) => name === each.name) ?? each),
    };
  } finally {
    await members.close();
  }
}

/**
 * Returns the members that accept a test write. By default, throws a Failure if the write fails on any member. If
 * `anyMembers` is set, only one write has to succeed, because that proves that the cluster has quorum.
 */
async function writableNodes(
  members: MemberClients,
  {
    nodeAddresses,
    links,
    record,
    report,
    timeoutMs,
    omitsResumeAdvice,
    anyMembers,
    unhealthyMax = 0,
    toleratesAlarm,
  }: VerifyClusterOptions,
  untilMs: number,
): Promise<string[]> {
  const names = nodeAddresses.map(({ name }) => name);
  const pending = new Set(names);
  const outcomes = await Promise.allSettled(
    nodeAddresses.map(async (nodeAddress) => {
      const { name } = nodeAddress;
      await waitForPort(nodeAddress, untilMs);
      const key = `${agentKeyPrefix}bootstrap/${record.bootstrapId}/${name}`;
      await members.waitUntilWritable(name, key, untilMs, toleratesAlarm);
      pending.delete(name);
      report.note(
        pending.size === 0 ? 'all members are responding' : `waiting for ${[...pending].join(', ')}`,
      );
    }),
  );
  const failed = outcomes.flatMap((outcome, index) =>
    outcome.status === 'rejected'
      ? [{ nodeAddress: nodeAddresses[index]!, reason: outcome.reason as unknown }]
      : [],
  );
  if (failed.length > (anyMembers === true ? Math.max(0, names.length - 1) : unhealthyMax))
    throw await notHealthy(failed, nodeAddresses, links, { timeoutMs, omitsResumeAdvice });
  return names.filter((name) => !pending.has(name));
}

// Poll the port directly to avoid gRPC's reconnect backoff.
async function waitForPort({ address, clientPort, name }: NodeAddress, untilMs: number): Promise<void> {
  const listens = await observeUntil(
    () => etcdNetwork.acceptsConnections(address, clientPort, tryMsMax),
    (response) => response,
    { clock: system.clock, everyMs: portMs, untilMs },
  );
  if (!listens) throw new Error(`etcd on ${name} is not listening on ${address} port ${clientPort}`);
}

async function waitForExistingState(link: NodeLink, untilMs: number): Promise<void> {
  const hasFlipped = ({ conf }: NodeObservation) =>
    conf.kind === 'present' && conf.initialClusterState === 'existing';
  const observed = await observeUntil(() => link.call('node.observe', { etcd: 'leave' }), hasFlipped, {
    clock: system.clock,
    everyMs: confMs,
    untilMs,
  });
  if (hasFlipped(observed)) return;
  throw new Failure({
    exit: 'failed',
    what: `${link.nodeAddress.name} has not switched the initial cluster state in etcd.conf to "existing"`,
    cause: observed.conf.kind === 'unreadable' ? observed.conf.why : 'the agent found no WAL',
    ...refusalAdvice.agentFails({ node: link.nodeAddress.name }),
  });
}

async function notHealthy(
  failed: readonly { readonly nodeAddress: NodeAddress; readonly reason: unknown }[],
  nodeAddresses: readonly NodeAddress[],
  links: readonly NodeLink[],
  { timeoutMs, omitsResumeAdvice }: { timeoutMs: number; omitsResumeAdvice: true | undefined },
): Promise<Failure> {
  const resume = omitsResumeAdvice ? '' : `; then ${rerunToResumeAdvice}`;
  const where = await Promise.all(
    failed.map(async ({ nodeAddress, reason }) => {
      const link = links.find((each) => each.nodeAddress === nodeAddress);
      const observed = await link?.call('node.observe', {}).then(
        ({ service }) =>
          `the agent reports that etcd is ${service.kind}${service.detail === undefined ? '' : `, ${service.detail}`}`,
        (error: unknown) => toNodeFailure(nodeAddress, error).parts.what,
      );
      return `${nodeAddress.name}: ${(reason as Error).message}${observed === undefined ? '' : `; ${observed}`}`;
    }),
  );
  return new Failure({
    exit: failed.length >= nodeAddresses.length / 2 ? 'noQuorum' : 'degraded',
    what: `${failed.length} of ${nodeAddresses.length} members did not become healthy within ${timeoutMs / 1000} s`,
    where,
    cause: 'see the etcd log for details',
    next: `${coordinator()} explain ${failed[0]!.nodeAddress.name}, and check the etcd log on that node${resume}`,
  });
}
