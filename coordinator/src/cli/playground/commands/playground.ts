import { existsSync } from 'node:fs';
import { systemClock } from '@etcd-agent/platform';
import { nextStep, withNextStep } from '../../../base/advice/next-step.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator, setStateFlag } from '../../../base/advice/suggested-commands.js';
import { coordinatorExecutable } from '../../../base/advice/user-shell.js';
import { warning } from '../../../base/advice/warning.js';
import { type CommandContext, silentContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { Progress } from '../../../base/progress.js';
import type { CommandView } from '../../../base/view.js';
import { probeCluster } from '../../../cluster/members/probe-members.js';
import { desiredNodes } from '../../../cluster/record/bootstrapped-record.js';
import { readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { memberRows } from '../../../cluster/status/members.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import { nodesMax } from '../../../store/topology/schema/schema.js';
import { statusHandler } from '../../commands/inspect/status.js';
import type { CliOptions } from '../../definitions/index.js';
import { endpointHealthLine, memberTable } from '../../output/members.js';
import { printView } from '../../output/render.js';
import { noPlaygroundAdvice, playgroundCommand, playgroundStoppedAdvice } from '../advice.js';
import { findTrustedEtcd } from '../etcd-binary.js';
import { abortableProgress, trapInterruptSignals, waitUntilSettled } from '../interruption.js';
import {
  isPlaygroundStoppedSince,
  playgroundDir,
  playgroundPaths,
  readPlaygroundMarker,
  removePlayground,
  runningAgents,
} from '../layout.js';
import { startPlayground, stopPlayground } from '../playground.js';
import { requireLinux } from '../require-linux.js';

/** How often a foreground `playground up` checks whether another command has stopped the playground. */
const stoppedMs = 500;

export async function playgroundUpHandler(
  context: CommandContext,
  flags: CliOptions<'playground up'>,
): Promise<CommandView> {
  const { progress } = context;
  if (flags.nodes < 1 || flags.nodes > nodesMax) {
    throw new Failure({ exit: 'usage', what: `--nodes ${flags.nodes} is not between 1 and ${nodesMax}` });
  }
  requireLinux();
  const dir = playgroundDir(flags.dir);
  setStateFlag(playgroundPaths(dir).state);
  const before = await readPlaygroundMarker(playgroundPaths(dir));
  // Ctrl-C removes the playground only if this run created it. An existing playground keeps its data.
  const keep = before !== undefined;
  const interruption = trapInterruptSignals();
  const etcd = await findTrustedEtcd(flags.etcd, before?.etcd);
  if (before !== undefined && etcd !== before.etcd && flags.etcd === undefined)
    context.terminal.show(
      warning('harmless', `${before.etcd} is gone, so ${etcd} is used; select another with --etcd PATH`),
    );
  if (before !== undefined && etcd !== before.etcd && (await runningAgents(before)).size > 0)
    context.terminal.show(
      `the running agents keep their etcd binary; to use ${etcd}, first run: ${playgroundCommand('down --keep', dir)}`,
    );
  const coming = startUp(dir, abortableProgress(progress, interruption.signal), etcd, flags.nodes);
  const view = await Promise.race([coming, interruption.happened]).catch((error: unknown) => {
    if (!interruption.signal.aborted) throw error;
  });
  if (!view) {
    await waitUntilSettled(coming);
    const leave = before === undefined ? new Set<string>() : new Set((await runningAgents(before)).keys());
    throw await stopPartiallyStarted(dir, progress, { remove: !keep && !flags.detach, leave, coming });
  }
  if (flags.detach) {
    const toleratesFault = view.document.members.length >= 3;
    const more = [...(toleratesFault ? ['break leader --wipe'] : []), 'down'].map(
      (words) => `      ${coordinatorExecutable} playground ${words} --dir ${shellQuote(dir)}`,
    );
    return { ...view, notes: [...view.notes, ...more] };
  }
  const stopHint = keep
    ? 'Press Ctrl-C to stop the playground and keep its data.'
    : 'Press Ctrl-C to stop and remove the playground.';
  printView({ ...view, notes: [...view.notes, stopHint] }, flags.format);
  const marker = await readPlaygroundMarker(playgroundPaths(dir));
  const isStopped = async () =>
    marker === undefined || (await isPlaygroundStoppedSince(playgroundPaths(dir), marker));
  while (!interruption.signal.aborted && !(await isStopped()))
    await systemClock.sleep(stoppedMs, interruption.signal).catch(() => {});
  // Skip the cleanup if another command stopped the playground. A new playground may already be using the directory.
  if (await isStopped())
    return {
      document: undefined,
      table: undefined,
      notes: ['the playground was stopped by another command'],
    };
  const { table, notes = [] } = await playgroundDownHandler(context, { dir, keep });
  // Report the shutdown on stderr rather than stdout. A command may print only one JSON or YAML document, and `up`
  // already printed one at startup.
  return {
    document: undefined,
    table: undefined,
    notes: [...(table === undefined ? [] : [table]), ...notes],
  };
}

async function startUp(dir: string, progress: Progress, etcd: string, nodes: number) {
  const { state } = playgroundPaths(dir);
  const cluster = await startPlayground({ dir, nodes, etcd, progress });
  const desired = desiredNodes(cluster.nodeAddresses, await readClusterRecord(cluster.state));
  const observed = await probeCluster(desired, await readAdminCredentials(cluster.state));
  const members = memberRows(desired, observed);
  return {
    document: { kind: 'Playground', dir, state, members },
    table: [memberTable(members), '', ...observed.endpoints.map(endpointHealthLine)].join('\n'),
    notes: [
      nextStep(`eval "$(${coordinator()} env)"; etcdctl member list`),
      `      ${coordinator()} status`,
      `      ${coordinator()} ui   # a live page for your browser`,
    ],
  };
}

/**
 * Cleans up after `playground up` is interrupted. Stops only the processes that this run started. Returns the error to
 * report.
 */
async function stopPartiallyStarted(
  dir: string,
  progress: Progress,
  options: {
    readonly remove: boolean;
    readonly leave: ReadonlySet<string>;
    readonly coming: Promise<unknown>;
  },
): Promise<Failure> {
  const { remove, leave, coming } = options;
  // If there is no marker file, nothing has been started or written.
  if ((await readPlaygroundMarker(playgroundPaths(dir))) !== undefined)
    await stopPlayground(dir, progress, { remove, leave });
  if (remove) {
    // A slow startup phase may have written more files since the directory was deleted. Give that phase time to finish,
    // then delete the directory again.
    await waitUntilSettled(coming);
    await removePlayground(playgroundPaths(dir));
    return new Failure({ exit: 'interrupted', what: 'interrupted; everything was stopped and removed' });
  }
  return new Failure({
    exit: 'interrupted',
    what: `interrupted; stopped the newly started processes and kept ${dir}`,
    next: `to resume: ${playgroundCommand('up', dir)}\nto remove it: ${playgroundCommand('down', dir)}`,
  });
}

export async function playgroundStatusHandler(
  { progress }: CommandContext,
  flags: CliOptions<'playground status'>,
): Promise<CommandView> {
  requireLinux();
  const dir = playgroundDir(flags.dir);
  const mark = await readPlaygroundMarker(playgroundPaths(dir));
  if (mark === undefined) {
    throw new Failure({
      exit: 'failed',
      what: `there is no playground in ${dir}`,
      ...noPlaygroundAdvice(),
    });
  }
  const agents = await runningAgents(mark);
  const { state } = playgroundPaths(dir);
  setStateFlag(state);
  const view = await statusHandler({ ...silentContext(state), progress }, { verbose: false });
  const dead = mark.nodes.filter(({ name }) => !agents.has(name)).map(({ name }) => name);
  return {
    ...view,
    document: { ...view.document, kind: 'PlaygroundStatus', dir },
    notes: [
      ...(dead.length === 0
        ? []
        : [withNextStep(`agents not running: ${dead.join(', ')}`, playgroundStoppedAdvice({ dir }).next)]),
    ],
  };
}

export async function playgroundDownHandler(
  { progress }: CommandContext,
  flags: CliOptions<'playground down'>,
): Promise<CommandView> {
  requireLinux();
  const dir = playgroundDir(flags.dir);
  const { stopped } = await stopPlayground(dir, progress, { remove: !flags.keep });
  const removed = existsSync(dir) ? `the playground's files from ${dir}` : dir;
  return {
    document: { kind: 'PlaygroundDown', dir, stopped, removed: !flags.keep },
    table: flags.keep
      ? `Stopped ${stopped} nodes and kept their data in ${dir}.`
      : `Stopped ${stopped} nodes and removed ${removed}.`,
    ...(flags.keep ? { notes: [nextStep(playgroundStoppedAdvice({ dir }).next)] } : {}),
  };
}
