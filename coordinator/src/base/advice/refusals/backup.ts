/** Advice for the recovery file, state backups and rebuilding a cluster that lost all its hosts. */
import { coordinator } from '../coordinator.js';

export const backupRefusals = {
  noRecoveryFile: () => ({ next: `${coordinator()} backup init --recovery-file FILE` }),
  noBackupDestination: () => ({
    next: `add snapshots.s3 to cluster.yaml, then: ${coordinator()} backup init --recovery-file FILE -f cluster.yaml`,
  }),
  rotateRecoveryFile: () => ({
    next: `${coordinator()} backup init --rotate --recovery-file NEWFILE   # keep the previous file for the existing backups`,
  }),
  recoveryFileInState: () => ({
    cause: 'the file must survive the loss of the state directory',
    next: 'choose another path for --recovery-file',
  }),
  recoveryFileExists: () => ({
    cause: 'it may hold the only key to existing backups, so it is never overwritten',
    next: 'choose another path for --recovery-file',
  }),
  recoveryFileNeeded: () => ({
    next: 'pass the file that backup init wrote with --recovery-file, and S3 credentials with --credentials-file',
  }),
  noStateBackup: () => ({
    cause: 'no state was uploaded, or the destination changed after the recovery file was written',
    next: `use the newest recovery file; if the state directory still exists: ${coordinator()} backup state`,
  }),
  earlierStateBackup: ({ command }: { command: string | undefined }) => ({
    cause: 'the object was damaged or altered, or belongs to another recovery file',
    next: [
      'if a newer recovery file exists, use that one',
      command === undefined
        ? 'otherwise, import an earlier object under state/ in the bucket as s3:NAME'
        : `${command}   # an earlier backup, which may lack later changes`,
    ].join('\n'),
  }),
  allHostsLost: () => ({ next: `${coordinator()} rebuild   # only if every host is permanently lost` }),
  rebuildOfLiving: () => ({
    cause: 'a rebuild discards the hosts, which may have newer data than any snapshot',
    next: `${coordinator()} status\n${coordinator()} recover --dry-run   # if the cluster has no quorum`,
  }),
  restoreRebuilt: ({ hasS3 = true }: { hasS3?: boolean } = {}) => ({
    next: `${coordinator()} restore ${hasS3 ? 's3:latest --recovery-file FILE' : 'FILE'}`,
  }),
};
