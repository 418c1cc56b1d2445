/** Runs jobs in one queue, each in its own Vitest process with its own ports, log and result file. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { setup as removeAbandonedLabs } from '../hosts/lab/leftovers.js';
import { firstPort, portsPerWorker } from '../support/ports.js';
import { repoRoot } from '../support/programs.js';
import { CpuIdleMeter, idleSampleMs } from './idle-meter.js';
import { isHostJob, nextJob, type TestJob } from './plan.js';

/** Jobs that only compute yield the CPU to those that have timeouts. */
const computeNiceness = 10;
const failureLinesMax = 300;
const stopSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
const logs = join(repoRoot, '.cache', 'vitest');

export interface QueueOptions {
  readonly env: NodeJS.ProcessEnv;
  /** The time limit, counted from the start of this process. */
  readonly minutes: number | undefined;
  /** Returns the arguments of a Vitest run that stores its results under `name`. */
  readonly vitestArgs: (name: string, args: string[]) => string[];
}

export interface JobResult {
  readonly job: TestJob;
  readonly name: string;
  readonly code: number;
  readonly seconds: number;
}

interface RunningJob {
  readonly job: TestJob;
  /** Selects the port range, from 0. */
  readonly worker: number;
  /** Selects the lab of a host job, from 0. */
  readonly labSlot: number;
  readonly child: ChildProcess;
  readonly result: Promise<JobResult>;
}

/**
 * Prints a line for each job when it finishes. After a signal, stops the running jobs and exits.
 * @returns the results of the jobs that ran
 */
export async function runJobs(jobs: readonly TestJob[], options: QueueOptions): Promise<JobResult[]> {
  mkdirSync(logs, { recursive: true });
  const waiting = [...jobs];
  const running: RunningJob[] = [];
  const results: JobResult[] = [];
  let signalCode: number | undefined;
  const stop = (signal: NodeJS.Signals): void => {
    signalCode = 128 + constants.signals[signal];
    waiting.length = 0;
    for (const { child } of running) terminateGroup(child);
  };
  for (const signal of stopSignals) process.on(signal, stop);
  const idle = new CpuIdleMeter();
  const limitSeconds = (options.minutes ?? Number.POSITIVE_INFINITY) * 60;
  for (;;) {
    const job = nextJob(
      waiting,
      running.map((each) => each.job),
      {
        idleCores: idle.sample(),
        secondsLeft: limitSeconds - process.uptime(),
        slowdown: slowdownOf(results),
      },
    );
    if (job !== undefined) {
      waiting.splice(waiting.indexOf(job), 1);
      running.push(start(job, running, options));
      continue;
    }
    if (running.length === 0) break;
    const finished = await Promise.race([
      ...running.map((each) => each.result.then(() => each)),
      sleep(idleSampleMs, undefined, { ref: false }),
    ]);
    if (finished === undefined) continue;
    running.splice(running.indexOf(finished), 1);
    const result = await finished.result;
    results.push(result);
    if (signalCode === undefined) report(result, `[${results.length}/${jobs.length}]`);
  }
  for (const signal of stopSignals) process.off(signal, stop);
  if (signalCode === undefined) return results;
  await removeAbandonedLabs();
  process.exit(signalCode);
}

function start(job: TestJob, running: readonly RunningJob[], { env, vitestArgs }: QueueOptions): RunningJob {
  const worker = lowestFree(running.map((each) => each.worker));
  const labSlot = lowestFree(running.filter((each) => isHostJob(each.job)).map((each) => each.labSlot));
  const name = job.file.replace(/\.test\.\w+$/, '').replaceAll('/', '-');
  const log = openSync(logOf(name), 'w');
  rmSync(commandLogOf(name), { force: true });
  const args = vitestArgs(name, ['--project', job.project, job.file]);
  const startedMs = performance.now();
  const child = spawn(process.execPath, [join(repoRoot, 'node_modules/vitest/vitest.mjs'), ...args], {
    cwd: repoRoot,
    env: {
      ...env,
      NO_COLOR: '1',
      ETCD_AGENT_TEST_COMMAND_LOG: commandLogOf(name),
      ETCD_AGENT_TEST_PORTS: String(firstPort + worker * portsPerWorker),
      ...(isHostJob(job) && { ETCD_AGENT_TEST_SLOT: String(labSlot + 1) }),
    },
    stdio: ['ignore', log, log],
    detached: true,
  });
  closeSync(log);
  if (['unit', 'simulated'].includes(job.project) && child.pid !== undefined)
    setPriority(child.pid, computeNiceness);
  const result = once(child, 'close').then(([code]) => ({
    job,
    name,
    code: code ?? 1,
    seconds: Math.round((performance.now() - startedMs) / 1000),
  }));
  return { job, worker, labSlot, child, result };
}

function report({ job: { file }, name, code, seconds }: JobResult, progress: string): void {
  console.log(`${progress} ${code === 0 ? 'passed' : 'FAILED'} ${file} (${seconds} s)`);
  if (code === 0) return;
  console.log(readFileSync(logOf(name), 'utf8').split('\n').slice(-failureLinesMax).join('\n'));
  console.log(`full log: ${relative(repoRoot, logOf(name))}\n`);
}

/** Vitest does not pass a signal on to its workers, which would keep their clusters running. */
function terminateGroup({ pid }: ChildProcess): void {
  try {
    process.kill(-pid!, 'SIGTERM');
  } catch {
    // The job has already exited.
  }
}

function slowdownOf(results: readonly JobResult[]): number {
  const measured = results.reduce((sum, { seconds }) => sum + seconds, 0);
  const listed = results.reduce((sum, { job }) => sum + job.seconds, 0);
  return listed === 0 ? 1 : measured / listed;
}

export function commandLogOf(name: string): string {
  return join(logs, `${name}.commands`);
}

function logOf(name: string): string {
  return join(logs, `${name}.log`);
}

function lowestFree(taken: readonly number[]): number {
  let number = 0;
  while (taken.includes(number)) number += 1;
  return number;
}
