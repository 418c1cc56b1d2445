/**
 * Reports an agent's repair events until its etcd member is healthy. Health is checked directly against etcd: the
 * member must appear in the member list as a voter and must serve a linearizable read.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isSameProcess, type ProcessIdentity } from '@etcd-agent/platform';
import type { HealStatus } from '@etcd-agent/protocol';
import { nextStep } from '../../base/advice/next-step.js';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { readEventsAfter } from '../../cluster/events/read-events.js';
import { connectToNode } from '../../cluster/link/connect-node.js';
import { toNodeFailure } from '../../cluster/link/dial-error.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { findMemberEntry } from '../../cluster/members/plan/member-states.js';
import { type AdminCredentials, probeCluster } from '../../cluster/members/probe-members.js';
import { type Cluster, clusterLinkCredentials } from '../../cluster/record/open-cluster.js';
import { postponedHealingText } from '../../cluster/status/healing-text.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { describeRepairEvent } from './repair-messages.js';

/** The polling interval, kept short because a repair takes only seconds. */
const pollMs = 100;
const readMsMax = 1_000;

/** One entry in the repair timeline. `atMs` is the time elapsed since the fault was injected. */
export interface RepairTimelineEntry {
  readonly atMs: number;
  readonly node: string;
  readonly text: string;
}

export interface FollowHealingOptions {
  readonly cluster: Cluster;
  readonly credentials: AdminCredentials;
  readonly nodeAddress: NodeAddress;
  /** The sequence number of the last event before the fault. Only later events are reported. */
  readonly afterEvent: number;
  /** Time of the fault in Unix milliseconds, on the same clock as event timestamps. */
  readonly faultAt: number;
  /** The member ID before the fault. If set, the node counts as repaired only once it has a different ID. */
  readonly previousMemberId: string | undefined;
  /** The etcd process from before the fault. If set, the node counts as repaired only once that process has exited. */
  readonly previousEtcd: ProcessIdentity | undefined;
  readonly report: (line: RepairTimelineEntry) => void;
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

export interface HealingResult {
  readonly healMs: number;
  readonly memberId: string;
}

/** Returns the sequence number of the agent's latest event. */
export async function latestEventSequence(cluster: Cluster, nodeAddress: NodeAddress): Promise<number> {
  let link: NodeLink | undefined;
  try {
    link = await connect(cluster, nodeAddress);
    return (await link.call('events.read', { after: 0, limit: 1 })).newest;
  } catch (error) {
    throw toNodeFailure(nodeAddress, error);
  } finally {
    link?.close();
  }
}

/**
 * Reports repair progress until the member is healthy. If `timeoutMs` expires first, throws a Failure that includes the
 * agent's last status.
 */
export async function followHealing(options: FollowHealingOptions): Promise<HealingResult> {
  const { cluster, nodeAddress, faultAt, report, signal, timeoutMs } = options;
  const name = nodeAddress.name;
  let after = options.afterEvent;
  let link: NodeLink | undefined;
  let last = 'the agent has not reported a status yet';
  try {
    while (Date.now() - faultAt < timeoutMs) {
      signal.throwIfAborted();
      try {
        link ??= await connect(cluster, nodeAddress);
        const read = await readEventsAfter(link, after);
        after = read.newest;
        for (const event of read.events) {
          const text = describeRepairEvent(event);
          if (text !== undefined) report({ atMs: Date.parse(event.at) - faultAt, node: name, text });
        }
        const status = await link.call('heal.status', {});
        last = lastStatusText(status);
        const memberId = status.repair === null ? await healedMember(options) : undefined;
        if (memberId !== undefined) {
          const healMs = Date.now() - faultAt;
          report({ atMs: healMs, node: name, text: `is a healthy voter: member ${memberId}` });
          return { healMs, memberId };
        }
      } catch (error) {
        // Keep retrying. The agent may be down only briefly, and it resumes the repair when it comes back.
        last = (error as Error).message;
        link?.close();
        link = undefined;
      }
      await sleep(pollMs);
    }
  } finally {
    link?.close();
  }
  throw new Failure({
    exit: 'failed',
    what: `${name} is not healthy ${Math.round(timeoutMs / 1000)} s after the fault; its agent will keep trying`,
    cause: last,
    ...refusalAdvice.memberUnhealthy({ node: name }),
  });
}

/** Returns the node's member ID if the member has recovered, is a voter and can serve reads. */
async function healedMember({
  cluster,
  credentials,
  nodeAddress,
  previousMemberId,
  previousEtcd,
}: FollowHealingOptions): Promise<string | undefined> {
  if (previousEtcd !== undefined && (await isSameProcess(previousEtcd))) return undefined;
  const { endpoints, members } = await probeCluster(cluster.nodeAddresses, credentials, readMsMax);
  const entry = findMemberEntry(nodeAddress, members ?? []);
  const isWell = endpoints.some(({ name, health }) => name === nodeAddress.name && health.kind === 'healthy');
  if (!isWell || entry === undefined || entry.role !== 'voter' || entry.id === previousMemberId)
    return undefined;
  return entry.id;
}

function lastStatusText({ waiting, next, repair }: HealStatus): string {
  const words = [
    ...(repair === null ? [] : [`the repair is at stage ${repair.stage}`]),
    ...(next === null ? [] : [nextStep(`${next.step}, because ${next.why}`)]),
    ...waiting.map(postponedHealingText),
  ];
  return words.join('; ') || 'the agent has no action planned';
}

async function connect(cluster: Cluster, nodeAddress: NodeAddress): Promise<NodeLink> {
  const { state, topology } = cluster;
  return connectToNode(nodeAddress, {
    state,
    cluster: topology.name,
    credentials: await clusterLinkCredentials(cluster),
    mayEnrol: false,
    reconnect: 'once',
  });
}

/** Formats a line such as `   2.1 s  etcd1  stopped etcd`. */
export function timelineEntryText({ atMs, node, text }: RepairTimelineEntry): string {
  return `${(atMs / 1000).toFixed(1).padStart(6)} s  ${node}  ${text}`;
}
