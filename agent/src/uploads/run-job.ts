/** Runs a job in a worker process, so that neither encryption nor an unresponsive bucket can delay the agent. */
import { describeResult, runProgram } from '@etcd-agent/platform';
import { failed, type Job, jobResultSchema, type ResultOf, workerArgument } from './job.js';

/** The worker's own request timeouts normally expire long before these limits. */
const jobMsMax = { check: 90_000, upload: 30 * 60_000, prune: 30 * 60_000 } as const;
/** An upload gets extra time for its size, assuming 100 kB/s. */
const bytesPerMsMin = 100;

/** Never rejects. Aborting `signal` kills the worker. */
export async function runJob<J extends Job>(job: J, signal: AbortSignal): Promise<ResultOf<J>> {
  const transferMs = job.kind === 'upload' ? Math.ceil(job.snapshot.sizeBytes / bytesPerMsMin) : 0;
  // In every distribution, argv[1] is a script that starts the agent. The agent's V8 flags are not passed on.
  const result = await runProgram(process.execPath, [process.argv[1]!, workerArgument], {
    input: JSON.stringify(job),
    timeoutMs: jobMsMax[job.kind] + transferMs,
    signal,
  });
  try {
    return jobResultSchema.parse(JSON.parse(result.stdout)) as ResultOf<J>;
  } catch {
    return failed(
      result.kind === 'timedOut' ? 'timeout' : 'workerFailed',
      describeResult('the upload worker', result),
      'The host may be short of memory, or its connection to the bucket may be too slow.',
    ) as ResultOf<J>;
  }
}
export type RunJob = typeof runJob;
