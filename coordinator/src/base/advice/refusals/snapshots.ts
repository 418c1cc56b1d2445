/** Advice for failed snapshots and invalid snapshot files. */
import { coordinator } from '../coordinator.js';
import { runAgain } from '../retry.js';
import type { AdviceContext } from '../row.js';
import { shellWord } from '../shell-word.js';

export const snapshotRefusals = {
  noSuchSnapshot: () => ({ next: `${coordinator()} snapshot list` }),
  snapshotIsDirectory: ({ directory }: { directory: string }) => ({
    next: `ls -lt ${shellWord(directory)}   # choose one of these files`,
  }),
  snapshotDamaged: () => ({
    next: `use another copy or a different snapshot: ${coordinator()} snapshot list`,
  }),
  previousSnapshot: ({ command }: { command: string }) => ({
    next: `${command}   # uses the previous snapshot`,
  }),
  snapshotByName: ({ command, fixes }: { command: string; fixes: readonly string[] }) => ({
    next: [...fixes, `${command}   # uses this snapshot anyway`].join('\n'),
  }),
  latestPredatesRestore: ({ command }: { command: string }) => ({
    cause:
      'no snapshot of the current data exists there yet; agents with a schedule take one as soon as they can',
    next: `${coordinator()} snapshot list   # choose a snapshot by name\n${command}   # uses this snapshot anyway`,
  }),
  latestInBucket: ({ command, fixes }: { command: string; fixes: readonly string[] }) => ({
    next: [`${command}   # uses the bucket instead`, ...fixes].join('\n'),
  }),
  decryptionKeyNeeded: () => ({
    cause: 'the state directory does not contain the private key',
    next: `${runAgain} with --recovery-file FILE, where FILE is the recovery file or an age identity file`,
  }),
  otherRecoveryFile: () => ({
    next: `${runAgain} with another --recovery-file; age-keygen -y FILE prints the public key of a file`,
  }),
  readCredentialsNeeded: () => ({
    next: `${runAgain} with --credentials-file FILE, for credentials that allow s3:ListBucket and s3:GetObject`,
  }),
  bucketUnreadable: () => ({ next: `once the bucket is available, ${runAgain}` }),
  otherSnapshotUnderWay: ({ canTakeBack }: { canTakeBack: boolean }) => ({
    cause: 'a restore must finish with the snapshot that it started with',
    next: `${coordinator()} restore --resume   # finishes with the original snapshot${canTakeBack ? `\nto roll back instead: ${coordinator()} restore undo` : ''}`,
  }),
  snapshotTooNew: ({ theirs, ours }: { theirs: string; ours: string }) => ({
    cause: 'etcd cannot reliably read data written by a newer version',
    next: `use a snapshot from etcd ${ours} or older, or install etcd ${theirs} on the hosts`,
  }),
  snapshotsOverdue: () => ({
    next: `${coordinator()} snapshot list   # shows the state of each agent's snapshot schedule`,
  }),
  snapshotsNotScheduled: () => ({
    next: `add "snapshots: { every: 6h }" to the topology, then run ${coordinator()} apply -f FILE`,
  }),
  noFetchDirectory: () => ({
    next: 'check the path and that its file system is mounted; if both are correct, create the directory',
  }),
  noSnapshotFetched: ({ directory }: { directory: string }) => ({
    next: `${coordinator()} snapshot save ${shellWord(directory)} --verify`,
  }),
  snapshotNotSent: () => ({
    next: `${coordinator()} status; then run the same command again, or choose another member with --from NODE`,
  }),
  snapshotCutShort: () => ({
    next: 'run the same command again; if the error persists, choose another member with --from NODE',
  }),
  diskFullHere: ({ directory }: { directory: string }) => ({
    next: `free up disk space (df ${directory}), or save the file to another disk`,
  }),
  onlyOutOfTouch: ({ node }: AdviceContext) => ({
    next: [
      `${coordinator()} status`,
      `to save one member's data anyway: ${coordinator()} snapshot save --from ${node}`,
    ].join('\n'),
  }),
};
