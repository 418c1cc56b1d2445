/** Advice for errors in `migrate`. */
import { coordinator, sameCommand } from '../coordinator.js';
import { runAgain, runAgainToResume } from '../retry.js';

const replacing = (...more: string[]) =>
  / --replace( |$)/.test(sameCommand()) ? sameCommand(...more) : sameCommand('--replace', ...more);

export const migrateRefusals = {
  sourceIsTarget: () => ({
    cause: `the endpoints belong to the target; note that ${coordinator()} env sets the ETCDCTL_* variables to the target`,
    next: 'name the old cluster with --endpoints, --cacert, --cert and --key',
  }),
  sourceUnhealthy: () => ({
    next: `check the source with etcdctl endpoint health, repair it or correct the connection options, then ${runAgain}`,
  }),
  sourceDenied: () => ({
    cause:
      'a migration requires the root role; etcd 3.2 ignores the password if the client certificate has a common name',
    next: 'pass --user root with the correct password, or a client certificate whose common name is root',
  }),
  sourcesDiffer: () => ({ next: 'list the members of only one cluster in --endpoints' }),
  sourceAlarm: () => ({ next: 'on the source, fix the cause of the alarm and run: etcdctl alarm disarm' }),
  sourceDiverged: () => ({
    next: 'decide which member has the correct data, and list only that member in --endpoints',
  }),
  sourceLacksRoot: () => ({ next: 'on the source: etcdctl user grant-role root root' }),
  sourceStillWritten: () => ({ next: `stop every application that writes to the source, then ${runAgain}` }),
  targetNotEmpty: (isDryRun = false) => ({
    next: [
      `to see these keys: ${coordinator()} data list`,
      isDryRun
        ? `to test a migration that replaces them: ${replacing('--dry-run')}`
        : `if no application uses them, move them aside and replace them: ${replacing()}`,
    ].join('\n'),
  }),
  /** The data was restored, but it does not match the source. */
  migrationInvalid: () => ({
    cause: 'the target now has the data of the snapshot; do not point applications at it',
    next: `stop every writer, then: ${replacing()}\nor roll back: ${coordinator()} restore undo`,
  }),
  comparisonStopped: () => ({
    next: `${runAgainToResume} the migration`,
  }),
  /** The command is not stored, because it may contain a password. */
  migrationUnfinished: () => ({
    next: 'run the same migrate command again to finish the migration and compare the keys with the source',
  }),
  migrationNotCompared: () => ({
    next: 'run the same migrate command again to compare the keys with the source',
  }),
};
