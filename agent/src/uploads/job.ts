/** The messages between the agent and its upload worker. The job arrives on stdin, so no secret appears in `ps`. */
import {
  destinationCheckSchema,
  type UploadConfig,
  uploadedSnapshotSchema,
  uploadProblemSchema,
} from '@etcd-agent/protocol';
import * as z from 'zod';

/** The argument that turns the `etcd-agent` program into the worker. */
export const workerArgument = 'upload-worker';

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
});
export type QueuedSnapshot = z.infer<typeof queuedSnapshotSchema>;

export interface Sender {
  readonly config: UploadConfig;
  readonly cluster: string;
  readonly node: string;
}

export type Job = Sender &
  (
    | { readonly kind: 'check' }
    | { readonly kind: 'upload'; readonly file: string; readonly snapshot: QueuedSnapshot }
    /** `after` is the name of the snapshot that was just uploaded. */
    | { readonly kind: 'prune'; readonly after: string }
  );

export const jobResultSchema = z.discriminatedUnion('kind', [
  ...destinationCheckSchema.options,
  z.strictObject({ kind: z.literal('uploaded'), snapshot: uploadedSnapshotSchema }),
  z.strictObject({ kind: z.literal('pruned'), names: z.array(z.string()) }),
]);
export type JobResult = z.infer<typeof jobResultSchema>;

interface SuccessKinds {
  readonly check: 'writable';
  readonly upload: 'uploaded';
  readonly prune: 'pruned';
}
export type ResultOf<J extends Job> = Extract<JobResult, { kind: SuccessKinds[J['kind']] | 'failed' }>;

export function failed(kind: string, message: string, likelyCause: string) {
  const problem = uploadProblemSchema.parse({
    kind,
    message: message.slice(0, 1_000),
    likelyCause: likelyCause.slice(0, 1_000),
  });
  return { kind: 'failed', problem } as const;
}
