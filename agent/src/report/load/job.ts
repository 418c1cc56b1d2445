/** The jobs of the load worker, and the agent's side of running one. */
import { Fault, loadReportLimits } from '@etcd-agent/protocol';
import * as z from 'zod';
import { runInWorker } from '../../host/worker-process.js';

export interface WriteLoadJob {
  readonly kind: 'writes';
  readonly walDir: string;
  readonly sampleMs: number;
  readonly limit: number;
}

export interface ReadLoadJob {
  readonly kind: 'reads';
  readonly log: { readonly unit: string } | { readonly file: string };
  readonly logLevel: string;
  readonly periodMs: number;
  readonly limit: number;
}

/** Each worker takes memory and CPU from a host that may already be overloaded. */
const workersMax = 2;
let workers = 0;

/** Runs the job in a child process, which is killed if `signal` is aborted. Throws a Fault if the job fails. */
export async function runLoadJob<Load>(
  job: WriteLoadJob | ReadLoadJob,
  schema: z.ZodType<Load>,
  signal: AbortSignal,
): Promise<Load> {
  if (workers >= workersMax)
    throw new Fault('busy', `this agent is already running ${workersMax} load reports`);
  workers += 1;
  const result = await runInWorker('load', job, {
    resultSchema: z.union([z.strictObject({ load: schema }), z.strictObject({ error: z.string() })]),
    timeoutMs: loadReportLimits.readMsMax + (job.kind === 'writes' ? job.sampleMs : 0),
    signal,
    // The worker's output may contain keys, so it is not quoted.
    onNoResult: ({ kind }) => ({
      error: kind === 'timedOut' ? 'timed out' : 'the worker returned no result',
    }),
  });
  workers -= 1;
  if ('load' in result) return result.load;
  throw new Fault('failed', `cannot read the ${job.kind === 'writes' ? 'WAL' : 'etcd log'}: ${result.error}`);
}
