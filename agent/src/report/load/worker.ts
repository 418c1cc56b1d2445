/** The load worker: a child process that reads the WAL or the etcd log. The agent's own process never loads this module. */
import { enableOptimizer, serveJob } from '../../host/worker-process.js';
import type { ReadLoadJob, WriteLoadJob } from './job.js';
import { sampleWrites } from './sample-writes.js';
import { summarizeReads } from './summarize-reads.js';

export function runLoadWorker(): Promise<void> {
  enableOptimizer();
  return serveJob((job: WriteLoadJob | ReadLoadJob) =>
    (job.kind === 'writes' ? sampleWrites(job) : summarizeReads(job)).then(
      (load) => ({ load }),
      (error: Error) => ({ error: error.message }),
    ),
  );
}
