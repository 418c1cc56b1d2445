/**
 * A self-contained local demo. It enrols agents, bootstraps a cluster and starts a client that writes continuously. It
 * then kills one member, deletes that member's data and shows the repair. Finally, it verifies that no acknowledged
 * write was lost, undoes an accidental delete and cleans up.
 */

import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { nextStep } from '../../base/advice/next-step.js';
import { coordinatorExecutable } from '../../base/advice/user-shell.js';
import { type CommandContext, silentContext } from '../../base/context.js';
import { type ExitCodeName, Failure } from '../../base/failure.js';
import type { Progress } from '../../base/progress.js';
import type { CommandView } from '../../base/view.js';
import { type AdminCredentials, probeCluster } from '../../cluster/members/probe-members.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import { memberRows } from '../../cluster/status/members.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import type { CliOptions } from '../definitions/index.js';
import { endpointHealthLine, memberTable } from '../output/members.js';
import { createProgressReporter } from '../output/progress.js';
import { printView } from '../output/render.js';
import {
  type BackgroundWriterResult,
  findMissingWrites,
  startBackgroundWriter,
} from './background-writer.js';
import { breakNode, faultDescriptions } from './break-node.js';
import { findTrustedEtcd } from './etcd-binary.js';
import { findFaultTarget } from './fault-target.js';
import {
  followHealing,
  latestEventSequence,
  type RepairTimelineEntry,
  timelineEntryText,
} from './follow-healing.js';
import { abortableProgress, trapInterruptSignals, waitUntilSettled } from './interruption.js';
import { playgroundPaths, removePlayground } from './layout.js';
import { startPlayground, stopPlayground } from './playground.js';
import { requireLinux } from './require-linux.js';
import { demoDeleteAndUndo } from './undo-delete.js';

/** The smallest cluster that keeps its quorum when the demo wipes one member. */
const demoNodesMin = 3;
/** How long the demo client writes to the healthy cluster, both before the fault and after the repair. */
const steadyStateMs = 1_500;
const healMsMax = 60_000;

interface Run {
  readonly cluster: Cluster;
  readonly credentials: AdminCredentials;
  readonly dir: string;
  readonly progress: Progress;
  readonly signal: AbortSignal;
  readonly report: (text: string) => void;
}

/** Runs the demo, prints the final cluster state, cleans up and returns the notes to show at the end. */
export async function runPlaygroundDemo(
  { terminal: { show: report } }: CommandContext,
  { nodes, format, ...flags }: CliOptions<'playground demo'>,
): Promise<CommandView> {
  requireLinux();
  const etcd = await findTrustedEtcd(flags.etcd);
  if (nodes < demoNodesMin) {
    throw new Failure({
      exit: 'usage',
      what: `--nodes ${nodes}: the cluster needs at least ${demoNodesMin} nodes to recover from losing a member`,
    });
  }
  const progress = createProgressReporter('brief');
  const dir = await mkdtemp(join(tmpdir(), 'etcd-demo-'));
  const interruption = trapInterruptSignals();
  const interrupted = interruption.happened.then(() => {
    throw new Failure({ exit: 'interrupted', what: 'interrupted; everything was stopped and removed' });
  });
  interrupted.catch(() => {});
  const { signal } = interruption;
  let exit: ExitCodeName = 'failed';
  const running = show(dir, etcd, nodes, { progress: abortableProgress(progress, signal), signal, report });
  try {
    // On Ctrl-C, the demo may reject with a generic abort error. Replace it with the more informative `interrupted`
    // error.
    const shown = await Promise.race([
      running.catch((error: unknown) => (signal.aborted ? interrupted : Promise.reject(error))),
      interrupted,
    ]);
    printView(shown, format);
    exit = shown.exit ?? 'ok';
  } finally {
    // Give the interrupted demo time to stop before cleaning up. Otherwise it could start a process that the cleanup
    // misses, or write files while the directory is being deleted.
    await waitUntilSettled(running);
    await stopPlayground(dir, progress, { remove: true });
    await waitUntilSettled(running);
    await removePlayground(playgroundPaths(dir));
  }
  return {
    document: undefined,
    table: undefined,
    exit,
    notes: [
      'Everything was stopped and removed. To start a cluster that you can experiment with:',
      nextStep(`${coordinatorExecutable} playground up --detach`),
    ],
  };
}

async function show(
  dir: string,
  etcd: string,
  nodes: number,
  io: Pick<Run, 'progress' | 'signal' | 'report'>,
): Promise<CommandView> {
  const { progress, signal } = io;
  const cluster = await startPlayground({ dir, nodes, etcd, progress });
  const credentials = await readAdminCredentials(cluster.state);
  const run: Run = { cluster, credentials, dir, ...io };
  const writer = await progress.phase('Start a client that writes unique keys continuously', () =>
    startBackgroundWriter(cluster.nodeAddresses, credentials, signal),
  );
  let written: BackgroundWriterResult | undefined;
  try {
    const repair = await breakAndFollow(run, () => writer.count());
    await sleep(steadyStateMs);
    written = await writer.stop();
    return await summary(run, repair, written);
  } finally {
    if (written === undefined) await writer.stop();
  }
}

type Repair = Awaited<ReturnType<typeof breakAndFollow>>;

async function breakAndFollow({ cluster, credentials, dir, signal, report }: Run, writes: () => number) {
  await sleep(steadyStateMs);
  const at = playgroundPaths(dir);
  const victim = await findFaultTarget(
    'follower',
    at,
    cluster,
    await probeCluster(cluster.nodeAddresses, credentials),
  );
  const { nodeAddress, memberId } = victim;
  const afterEvent = await latestEventSequence(cluster, nodeAddress);
  const timeline: RepairTimelineEntry[] = [];
  const add = (line: RepairTimelineEntry) => {
    timeline.push(line);
    report(timelineEntryText(line));
  };
  report(`${writes()} writes so far. Now wiping ${nodeAddress.name}, a follower:`);
  signal.throwIfAborted();
  const faultAt = Date.now();
  await breakNode('wipe', victim, credentials);
  add({ atMs: 0, node: nodeAddress.name, text: faultDescriptions.wipe });
  const healed = await followHealing({
    cluster,
    credentials,
    nodeAddress,
    afterEvent,
    faultAt,
    previousMemberId: memberId,
    previousEtcd: victim.etcd,
    report: add,
    signal,
    timeoutMs: healMsMax,
  });
  return { nodeAddress, memberBefore: memberId, story: timeline, ...healed };
}

async function summary(
  { cluster, credentials, dir, progress, signal, report }: Run,
  repair: Repair,
  written: BackgroundWriterResult,
): Promise<CommandView> {
  const { nodeAddresses } = cluster;
  const { nodeAddress, memberBefore, memberId, healMs, story } = repair;
  const { acknowledged, refused, longestStallMs } = written;
  const missing = await progress.phase(`Read back all acknowledged writes from ${nodeAddress.name}`, () =>
    findMissingWrites(acknowledged, nodeAddress, credentials),
  );
  const quietContext = silentContext(playgroundPaths(dir).state);
  const context = { ...quietContext, progress: abortableProgress(quietContext.progress, signal) };
  const undo = await demoDeleteAndUndo(context, nodeAddress, credentials, report);
  const observed = await probeCluster(nodeAddresses, credentials);
  const members = memberRows(nodeAddresses, observed);
  const found = acknowledged.size - missing.length;
  return {
    document: {
      kind: 'Demo',
      members,
      health: observed.endpoints.map(({ endpoint, health }) => ({ endpoint, ...health })),
      fault: { node: nodeAddress.name, kind: 'wipe', memberBefore, memberAfter: memberId },
      story,
      healMs,
      undo,
      writes: {
        acknowledged: acknowledged.size,
        found,
        missing: missing.slice(0, 20),
        refused,
        longestStallMs: Math.round(longestStallMs),
      },
    },
    table: [
      memberTable(members),
      '',
      ...observed.endpoints.map(endpointHealthLine),
      '',
      `time to heal         ${(healMs / 1000).toFixed(1)} s: ${nodeAddress.name}, member ${memberBefore} -> ${memberId}`,
      `acknowledged writes  ${acknowledged.size}, verified ${found}, missing ${missing.length}`,
      `longest write stall  ${Math.round(longestStallMs)} ms`,
      `deleted keys         ${undo.deleted}, restored ${undo.restored}`,
    ].join('\n'),
    exit: missing.length === 0 && undo.restored === undo.deleted ? 'ok' : 'failed',
  };
}
