/** Runs jobs in one queue, each in its own Vitest process with its own ports, log and result file. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { setup as removeAbandonedLabs } from '../hosts/lab/leftovers.js';
import { firstPort, portsPerWorker } from '../support/ports.js';
import { repoRoot } from '../support/programs.js';
import { CpuIdleMeter, idleSampleMs } from './idle-meter.js';
import { isHostJob, isSuite, nextJob, type TestJob } from './plan.js';
import type { ResultStore, TestResult } from './result-store.js';

/** Jobs that only compute yield the CPU to those that have timeouts. */
const computeNiceness = 10;
const failureLinesMax = 300;
const stopSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export interface QueueOptions {
  readonly env: NodeJS.ProcessEnv;
  readonly store: ResultStore;
  /** The etcd versions that the setup could not install. Jobs omit them silently, so their passes are not recorded. */
  readonly missing: readonly string[];
  /** Printed after an interruption. */
  readonly continueCommand: string;
  /** Reads the results that Vitest stored under these names. */
  readonly testsOf: (names: string[]) => TestResult[];
  /** Returns the arguments of a Vitest run that stores its results under `name`. */
  readonly vitestArgs: (name: string, args: string[]) => string[];
}

export interface JobResult {
  readonly job: TestJob;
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
  for (;;) {
    const job = nextJob(
      waiting,
      running.map((each) => each.job),
      idle.sample(),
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
    // An interrupted job can exit with code 0.
    if (signalCode !== undefined) continue;
    const { store, testsOf } = options;
    if (options.missing.length === 0)
      store.record(result.job, result.code, testsOf([store.nameOf(result.job)]));
    report(result, store.pathOf(result.job, 'log'), `[${results.length}/${jobs.length}]`);
  }
  for (const signal of stopSignals) process.off(signal, stop);
  if (signalCode === undefined) return results;
  await removeAbandonedLabs();
  console.log(`\nInterrupted. To continue: ${options.continueCommand}`);
  process.exit(signalCode);
}

function start(job: TestJob, running: readonly RunningJob[], options: QueueOptions): RunningJob {
  const { env, store } = options;
  const worker = lowestFree(running.map((each) => each.worker));
  const labSlot = lowestFree(running.filter((each) => isHostJob(each.job)).map((each) => each.labSlot));
  const log = openSync(store.pathOf(job, 'log'), 'w');
  const startedMs = performance.now();
  const child = spawn(process.execPath, nodeArgsOf(job, options), {
    cwd: repoRoot,
    env: {
      ...env,
      NO_COLOR: '1',
      // A second worker would use the next job's ports.
      VITEST_MAX_WORKERS: '1',
      ETCD_AGENT_TEST_COMMAND_LOG: store.pathOf(job, 'commands'),
      ETCD_AGENT_TEST_PORTS: String(firstPort + worker * portsPerWorker),
      ...(isHostJob(job) && { ETCD_AGENT_TEST_SLOT: String(labSlot + 1) }),
    },
    stdio: ['ignore', log, log],
    detached: true,
  });
  closeSync(log);
  if (['lint', 'unit', 'slow', 'compute'].includes(job.project) && child.pid !== undefined)
    setPriority(child.pid, computeNiceness);
  const result = once(child, 'close').then(([code]) => ({
    job,
    code: code ?? 1,
    seconds: Math.round((performance.now() - startedMs) / 1000),
  }));
  return { job, worker, labSlot, child, result };
}

function nodeArgsOf(job: TestJob, { store, vitestArgs }: QueueOptions): string[] {
  if (job.project === 'lint') return [join(repoRoot, 'scripts/lint.mjs')];
  const selection = ['--project', job.project, ...(isSuite(job) ? [] : [job.id])];
  if (job.excludedTag !== undefined) selection.push(`--tagsFilter=!${job.excludedTag}`);
  return [join(repoRoot, 'node_modules/vitest/vitest.mjs'), ...vitestArgs(store.nameOf(job), selection)];
}

function report({ job, code, seconds }: JobResult, log: string, progress: string): void {
  console.log(`${progress} ${code === 0 ? 'passed' : 'FAILED'} ${job.id} (${seconds} s)`);
  if (code === 0) return;
  console.log(readFileSync(log, 'utf8').split('\n').slice(-failureLinesMax).join('\n'));
  console.log(`full log: ${relative(repoRoot, log)}\n`);
}

/** Vitest does not pass a signal on to its workers, which would keep their clusters running. */
function terminateGroup({ pid }: ChildProcess): void {
  try {
    process.kill(-pid!, 'SIGTERM');
  } catch {
    // The job has already exited.
  }
}

function lowestFree(taken: readonly number[]): number {
  let number = 0;
  while (taken.includes(number)) number += 1;
  return number;
}
