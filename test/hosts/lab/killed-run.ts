/**
 * Simulates a test run that gets SIGKILL, for example from the OOM killer. The run is a separate process that loads the
 * same test file, where it only opens a lab and waits.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { whileFrozen } from './cgroups.js';
import { openLab } from './lab.js';
import { labProcesses, leakedResources } from './leaked-resources.js';
import { checkoutDir, currentSlot, labNamespace, slotEnvVariable } from './paths.js';

/** Set in the run that is to be killed. */
const killedRunVariable = 'ETCD_AGENT_TEST_KILLED_RUN';
const bootingMarker = 'killed run: boots';
const runningMarker = 'killed run: at work';

export interface KilledRun {
  /** The resources that the run left behind. */
  readonly left: readonly string[];
  readonly pids: readonly number[];
}

export const isKilledRun = process.env[killedRunVariable] !== undefined;

/**
 * Opens a lab with running hosts, freezes one, and starts a program on their network. Returns only if the lab cannot be
 * opened.
 */
export async function runUntilKilled(): Promise<void> {
  const parent = process.ppid;
  // Exits if the parent that should kill this run has died.
  setInterval(() => process.ppid === parent || process.exit(1), 500).unref();
  const opening = await openLab(() => process.stderr.write(`${bootingMarker}\n`), {
    names: ['etcd0', 'etcd1'],
  });
  if (opening.kind === 'unable') return;
  spawn('ip', ['netns', 'exec', labNamespace, 'sleep', '600'], { stdio: 'ignore', detached: true });
  await whileFrozen('etcd0', async () => {
    process.stderr.write(`${runningMarker}\n`);
    await new Promise(() => {});
  });
}

/**
 * Starts a run and kills it, either as soon as a host process exists or once the lab is fully running. Returns
 * undefined if the run exits first.
 */
export async function startAndKillRun(
  file: string,
  when: 'booting' | 'atWork',
): Promise<KilledRun | undefined> {
  const words = [
    join(checkoutDir, 'node_modules', 'vitest', 'vitest.mjs'),
    'run',
    '--project',
    'hosts',
    file,
  ];
  // A separate process group lets its workers be killed with it. It does not outlive this process.
  const run = spawn('setpriv', ['--pdeathsig', 'KILL', process.execPath, ...words], {
    cwd: checkoutDir,
    env: { ...process.env, [killedRunVariable]: 'yes', [slotEnvVariable]: String(currentSlot.number) },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  const exited = new Promise<void>((resolve) => {
    run.once('error', () => resolve());
    run.once('close', () => resolve());
  });
  let printed = '';
  for (const stream of [run.stdout, run.stderr])
    stream.setEncoding('utf8').on('data', (text) => (printed += text));
  while (!hasExited(run)) {
    const isTime =
      when === 'booting'
        ? printed.includes(bootingMarker) && labProcesses().length > 0
        : printed.includes(runningMarker);
    if (isTime) {
      const pids = labProcesses().map(({ pid }) => pid);
      process.kill(-run.pid!, 'SIGKILL');
      await exited;
      return { left: await leakedResources(), pids };
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  return undefined;
}

function hasExited(run: ChildProcess): boolean {
  return run.pid === undefined || run.exitCode !== null || run.signalCode !== null;
}
