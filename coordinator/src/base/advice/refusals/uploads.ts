/** Advice for snapshot uploads to S3-compatible storage. */
import { coordinator } from '../coordinator.js';
import { shellWord } from '../shell-word.js';

export const uploadRefusals = {
  namedFileUnusable: () => ({
    next: 'correct the file or its path on this host, then run the same command again',
  }),
  noUploadRecipient: ({ file }: { file: string }) => ({
    next: `${coordinator()} backup init --recovery-file recovery.txt -f ${shellWord(file)}`,
  }),
  destinationUnusable: () => ({
    next: 'correct snapshots.s3, the credentials file or the bucket, then run the same command again',
  }),
  uploadsNotConfigured: () => ({
    next: `add snapshots.s3 to the topology, then run ${coordinator()} apply -f FILE`,
  }),
  sendUploadConfig: ({ file }: { file: string }) => ({
    next: `${coordinator()} apply -f ${shellWord(file)}   # sends the S3 credentials to the agents`,
  }),
  correctCredentials: ({ file }: { file: string }) => ({
    next: `correct ${file}, then run ${coordinator()} apply -f FILE`,
  }),
  uploadNow: () => ({
    next: `${coordinator()} snapshot upload   # takes and uploads a snapshot now`,
  }),
};
