/** `coordinator playground break NODE`: injects a fault and shows the progress of the repair. */

import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator, setStateFlag } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { type AdminCredentials, probeCluster } from '../../../cluster/members/probe-members.js';
import { type Cluster, openCluster } from '../../../cluster/record/open-cluster.js';
import { memberRows } from '../../../cluster/status/members.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { CliOptions } from '../../definitions/index.js';
import { endpointHealthLine, memberTable } from '../../output/members.js';
import { noPlaygroundAdvice, playgroundStoppedAdvice } from '../advice.js';
import {
  breakNode,
  type FaultTarget,
  faultDescriptions,
  faultRequiresRejoin,
  type PlaygroundFault,
  playgroundFaults,
} from '../break-node.js';
import { findFaultTarget } from '../fault-target.js';
import {
  followHealing,
  latestEventSequence,
  type RepairTimelineEntry,
  timelineEntryText,
} from '../follow-healing.js';
import { trapInterruptSignals } from '../interruption.js';
import { playgroundDir, playgroundPaths, readPlaygroundMarker, runningAgents } from '../layout.js';
import { requireLinux } from '../require-linux.js';

/**
 * Injects the fault and reports the repair's progress on stderr. Throws Failure if the member does not recover in
 * time.
 */
export async function playgroundBreakHandler(
  { terminal }: CommandContext,
  flags: CliOptions<'playground break'>,
): Promise<CommandView> {
  const [fault, ...more] = flags.faults;
  if (fault === undefined || more.length > 0) {
    const given = flags.faults.map((each) => `--${each}`).join(' ');
    throw new Failure({
      exit: 'usage',
      what: fault === undefined ? 'no fault specified' : `${given}: specify only one fault at a time`,
      next: `specify exactly one of ${playgroundFaults.map((each) => `--${each}`).join(', ')}`,
    });
  }
  requireLinux();
  const dir = playgroundDir(flags.dir);
  const cluster = await openPlayground(dir);
  const credentials = await readAdminCredentials(cluster.state);
  const observed = await probeCluster(cluster.nodeAddresses, credentials);
  const victim = await findFaultTarget(flags.node, playgroundPaths(dir), cluster, observed);
  await requireAgent(dir, victim);
  const afterEvent = await latestEventSequence(cluster, victim.nodeAddress);
  const interruption = trapInterruptSignals();
  const timeline: RepairTimelineEntry[] = [];
  const add = (line: RepairTimelineEntry) => {
    timeline.push(line);
    terminal.show(timelineEntryText(line));
  };
  const faultAt = Date.now();
  await breakNode(fault, victim, credentials);
  add({ atMs: 0, node: victim.nodeAddress.name, text: faultDescriptions[fault] });
  if (fault === 'hang') terminal.show(undoText(cluster, victim));
  if (flags.noFollow) return brokenView(fault, victim);
  const healed = await followHealing({
    cluster,
    credentials,
    nodeAddress: victim.nodeAddress,
    afterEvent,
    faultAt,
    previousMemberId: faultRequiresRejoin(fault) ? victim.memberId : undefined,
    // After a `hang` or `remove` fault, the old etcd process may keep running, so do not wait for it to exit. For
    // example, the user might resume the process after `hang`.
    previousEtcd: fault === 'hang' || fault === 'remove' ? undefined : victim.etcd,
    report: add,
    signal: interruption.signal,
    timeoutMs: flags.timeoutMs,
  }).catch((error: unknown) => {
    throw interruption.signal.aborted ? watchInterruptedFailure(victim) : error;
  });
  return healedView(fault, victim, { ...healed, story: timeline }, { cluster, credentials });
}

async function openPlayground(dir: string): Promise<Cluster> {
  const { state } = playgroundPaths(dir);
  setStateFlag(state);
  if ((await readPlaygroundMarker(playgroundPaths(dir))) !== undefined) return openCluster(state);
  throw new Failure({
    exit: 'failed',
    what: `there is no playground in ${dir}`,
    ...noPlaygroundAdvice(),
  });
}

/** Throws Failure if the node's agent is not running, because nothing would repair the injected fault. */
async function requireAgent(dir: string, { nodeAddress }: FaultTarget): Promise<void> {
  const mark = await readPlaygroundMarker(playgroundPaths(dir));
  if (mark !== undefined && (await runningAgents(mark)).has(nodeAddress.name)) return;
  throw new Failure({
    exit: 'failed',
    what: `no fault was injected: the agent on ${nodeAddress.name} is not running and could not repair it`,
    ...playgroundStoppedAdvice({ dir }),
  });
}

function undoText({ topology }: Cluster, { etcd }: FaultTarget): string {
  return `to resume etcd: kill -CONT ${etcd.pid}; otherwise the agent restarts etcd after ${topology.healing.hang} without a response, unless healing is paused`;
}

function brokenView(fault: PlaygroundFault, { nodeAddress, memberId, etcd }: FaultTarget): CommandView {
  return {
    document: {
      kind: 'PlaygroundBreak',
      node: nodeAddress.name,
      fault,
      memberBefore: memberId,
      pid: etcd.pid,
    },
    table: `${nodeAddress.name}: ${faultDescriptions[fault]}`,
    notes: [nextStep(`${coordinator()} events --node ${nodeAddress.name} --follow`)],
  };
}

async function healedView(
  fault: PlaygroundFault,
  { nodeAddress, memberId }: FaultTarget,
  healed: {
    readonly healMs: number;
    readonly memberId: string;
    readonly story: readonly RepairTimelineEntry[];
  },
  { cluster, credentials }: { readonly cluster: Cluster; readonly credentials: AdminCredentials },
): Promise<CommandView> {
  const observed = await probeCluster(cluster.nodeAddresses, credentials);
  const members = memberRows(cluster.nodeAddresses, observed);
  const { healMs, story } = healed;
  return {
    document: {
      kind: 'PlaygroundBreak',
      node: nodeAddress.name,
      fault,
      memberBefore: memberId,
      memberAfter: healed.memberId,
      healMs,
      story,
      members,
    },
    table: [
      memberTable(members),
      '',
      ...observed.endpoints.map(endpointHealthLine),
      '',
      `time to heal  ${(healMs / 1000).toFixed(1)} s`,
    ].join('\n'),
  };
}

function watchInterruptedFailure({ nodeAddress }: FaultTarget): Failure {
  return new Failure({
    exit: 'interrupted',
    what: `no longer watching; the agent on ${nodeAddress.name} continues on its own`,
    next: `to watch progress: ${coordinator()} events --node ${nodeAddress.name} --follow`,
  });
}
