/** Runs upload jobs in a worker process, so that neither encryption nor an unresponsive bucket can delay the agent. */

import { describeProgramResult } from '@etcd-agent/platform';
import { s3DestinationCheckSchema, uploadedSnapshotSchema, uploadProblemSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { runInWorker } from '../../host/worker-process.js';
import type { UploadWorkerConfig } from './credentials.js';

/** The worker's own request timeouts normally expire long before these limits. */
const jobMsMax = { check: 90_000, mark: 90_000, upload: 30 * 60_000, prune: 30 * 60_000 } as const;
/** An upload gets extra time for its size, assuming 100 kB/s. */
const bytesPerMsMin = 100;

/** A verified snapshot and the cluster that it was taken from. A later restore changes the IDs in the spec. */
export const queuedSnapshotSchema = z.strictObject({
  name: z.string(),
  takenAt: z.string(),
  revision: z.string(),
  keys: z.int(),
  sha256: z.string(),
  sizeBytes: z.int(),
  etcdVersion: z.string(),
  incarnationId: z.string(),
  clusterId: z.string(),
  logIndex: z.int().optional(),
});
export type QueuedSnapshot = z.infer<typeof queuedSnapshotSchema>;

export interface UploadSource {
  readonly config: UploadWorkerConfig;
  readonly cluster: string;
  readonly node: string;
}

export type UploadJob = UploadSource &
  (
    | { readonly kind: 'check'; readonly log?: true | undefined }
    | { readonly kind: 'upload'; readonly file: string; readonly snapshot: QueuedSnapshot }
    | { readonly kind: 'mark'; readonly takenAt: string; readonly revision: number; readonly reason: string }
    /** `after` is the name of the snapshot that was just uploaded. For `cleanTimes`, see `SnapshotMarks`. */
    | { readonly kind: 'prune'; readonly after: string; readonly cleanTimes?: readonly string[] }
  );

const jobResultSchema = z.discriminatedUnion('kind', [
  ...s3DestinationCheckSchema.options,
  z.strictObject({ kind: z.literal('uploaded'), snapshot: uploadedSnapshotSchema }),
  z.strictObject({ kind: z.literal('marked') }),
  z.strictObject({ kind: z.literal('pruned'), names: z.array(z.string()) }),
]);
export type UploadJobResult = z.infer<typeof jobResultSchema>;

interface SuccessKinds {
  readonly check: 'writable';
  readonly upload: 'uploaded';
  readonly mark: 'marked';
  readonly prune: 'pruned';
}
type ResultOf<J extends UploadJob> = Extract<UploadJobResult, { kind: SuccessKinds[J['kind']] | 'failed' }>;

/** Never rejects. Aborting `signal` kills the worker. */
export async function runUploadJob<J extends UploadJob>(job: J, signal: AbortSignal): Promise<ResultOf<J>> {
  const transferMs = job.kind === 'upload' ? Math.ceil(job.snapshot.sizeBytes / bytesPerMsMin) : 0;
  const result = await runInWorker<UploadJobResult>('upload', job, {
    resultSchema: jobResultSchema,
    timeoutMs: jobMsMax[job.kind] + transferMs,
    signal,
    onNoResult: (exit) =>
      failedJobResult(
        exit.kind === 'timedOut' ? 'timeout' : 'workerFailed',
        describeProgramResult('the upload worker', exit),
        'The host may be short of memory, or its connection to the bucket may be too slow.',
      ),
  });
  return result as ResultOf<J>;
}
export type RunUploadJob = typeof runUploadJob;

export function failedJobResult(kind: string, message: string, likelyCause: string) {
  const problem = uploadProblemSchema.parse({
    kind,
    message: message.slice(0, 1_000),
    likelyCause: likelyCause.slice(0, 1_000),
  });
  return { kind: 'failed', problem } as const;
}
