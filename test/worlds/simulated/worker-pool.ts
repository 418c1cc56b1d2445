/** Runs jobs on a pool of child processes and reports each result as it arrives. */
import { execFileSync, fork } from 'node:child_process';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { SimulationJob, SimulationJobResult } from './seed-worker.js';

export interface WorkerPoolOptions {
  /** The number of concurrent child processes. */
  readonly workers: number;
  readonly onResult: (result: SimulationJobResult) => void;
  /** Checked before each job. No new job starts once it returns true. */
  readonly enough?: () => boolean;
}

/**
 * A job that takes longer is considered hung. The limit is generous because jobs share the CPU at the lowest priority.
 */
const jobMsMax = 900_000;

export async function runJobsInWorkers(
  jobs: Iterable<SimulationJob>,
  { workers, onResult, enough }: WorkerPoolOptions,
): Promise<void> {
  const queue = jobs[Symbol.iterator]();
  await Promise.all(
    Array.from({ length: workers }, async () => {
      let worker: Worker | undefined;
      try {
        while (enough?.() !== true) {
          const next = queue.next();
          if (next.done === true) return;
          if (worker?.connected !== true || worker.killed) worker = startWorker();
          onResult(await runOn(worker, next.value));
        }
      } finally {
        worker?.kill('SIGKILL');
      }
    }),
  );
}

type Worker = ReturnType<typeof fork>;

/**
 * A run's allocations live as long as the run, and the agents discard many buffers, each of which brings a full
 * collection closer. These options make collections rarer and save about 15% of the CPU time.
 */
const heapOptions = [
  '--max-semi-space-size=64',
  '--initial-old-space-size=256',
  '--external-memory-accounted-in-global-limit',
];

function startWorker(): Worker {
  // Uses the Node runtime bundled with the packages if available, as the agents on a host do.
  const execPath = process.env.ETCD_AGENT_TEST_RUNTIME ?? process.execPath;
  const known = execFileSync(execPath, ['--v8-options'], { encoding: 'utf8' });
  const execArgv = heapOptions.filter((option) => known.includes(`  ${option.split('=')[0]} `));
  return fork(workerFile(), { stdio: ['ignore', 'inherit', 'inherit', 'ipc'], execPath, execArgv });
}

/** The worker is next to this file in compiled code, and in dist when running from source. */
function workerFile(): string {
  const sibling = resolve(import.meta.dirname, 'seed-worker.js');
  return existsSync(sibling)
    ? sibling
    : resolve(import.meta.dirname, '../../dist/worlds/simulated/seed-worker.js');
}

function runOn(worker: Worker, job: SimulationJob): Promise<SimulationJobResult> {
  return new Promise((resolve) => {
    const failed = (why: string) => {
      worker.kill('SIGKILL');
      finish({ job, failures: [why], log: '', wallMs: jobMsMax, simulatedMs: 0, acts: 0 });
    };
    const late = setTimeout(() => failed(`the job did not finish within ${jobMsMax / 1000} s`), jobMsMax);
    const onExit = () => failed('the worker process exited');
    const finish = (result: SimulationJobResult) => {
      clearTimeout(late);
      worker.off('message', finish);
      worker.off('exit', onExit);
      resolve(result);
    };
    worker.on('message', finish);
    worker.on('exit', onExit);
    worker.send(job);
  });
}
