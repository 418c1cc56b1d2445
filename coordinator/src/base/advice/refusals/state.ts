/** Advice for problems with the state directory, state exports and the stored cluster record. */

import { coordinator, storedCommand } from '../coordinator.js';
import { runAgain } from '../retry.js';
import { shellWord } from '../shell-word.js';

const importCopy =
  'import a state export into a new directory: coordinator --state NEWDIR state import FILE' as const;

const fromBucket =
  'if you have state backups in S3: coordinator --state NEWDIR state import s3:latest --recovery-file FILE --credentials-file FILE';

const noCopy =
  'if you have no export, adopt the running cluster again: follow docs/recovery.md#the-coordinator-is-lost';

export const stateRefusals = {
  stateForbidden: () => ({ next: 'run the command as the owner of the state directory' }),
  ownDiskFull: ({ path }: { path: string }) => ({
    next: `free up disk space (df ${shellWord(path)}), then ${runAgain}`,
  }),
  ownFileClosed: ({ path }: { path: string }) => ({
    next: `check the owner and permissions (ls -ld ${shellWord(path)}), then ${runAgain}`,
  }),
  unforeseen: () => ({ next: 'run again with COORDINATOR_DEBUG=1 to get a stack trace, and report the bug' }),
  stateMissing: () => ({
    next: `${coordinator()} init -f cluster.yaml, or select an existing state directory with --state DIR (or COORDINATOR_STATE)\nif you have lost the state directory of a running cluster, do not run init; ${importCopy}\n${fromBucket}\n${noCopy}`,
  }),
  undoRebuild: () => ({
    next: 'if the previous hosts come back, do not enrol them: follow docs/recovery.md#undo-a-rebuild',
  }),
  stateLocked: () => ({ next: 'wait for the other command to finish, then try again' }),
  changedMeanwhile: () => ({
    cause: 'the plan you confirmed may be out of date',
    next: 'rerun the command to generate an up-to-date plan',
  }),
  stateDamaged: () => ({
    cause: 'the file was corrupted or modified outside the coordinator',
    next: `restore it from a backup, or ${importCopy}`,
  }),
  stateExists: () => ({
    cause: 'the directory holds the CA keys of an existing cluster, which are never overwritten',
    next: `${coordinator()} apply -f FILE   # applies an edited topology; for another cluster, use --state DIR`,
  }),
  directoryNotEmpty: () => ({ next: 'specify a new or empty directory with --state DIR' }),
  refreshIncomplete: () => ({
    cause: 'an unreachable agent may have a newer cluster configuration',
    next: `${coordinator()} state refresh   # once all agents are reachable`,
  }),
  noKnownAgent: () => ({
    cause:
      'none of the agents recorded in this state directory responded; if nodes were enrolled or the agent CA was rotated after the export, import a newer export',
    next: `${coordinator()} state refresh   # once the agents are reachable; if all their addresses have changed, add -f with the current topology`,
  }),
  stateStale: () => ({
    cause: 'the cluster was changed from another copy of this state directory',
    next: `${coordinator()} state refresh`,
  }),
  finishApply: ({ file }: { file: string }) => ({
    next: `${coordinator()} apply -f ${shellWord(file)}   # rolls back; apply the edited file instead to resume`,
  }),
  requestLimitTooLow: () => ({
    next: `raise or remove etcd.maxRequestBytes in the topology, then: ${coordinator()} apply -f FILE`,
  }),
  stateOlder: () => ({
    next: `use the newer state directory, or ${importCopy}`,
  }),
  otherState: () => ({
    next: `use the state directory that manages this cluster, or ${importCopy}\n${noCopy}`,
  }),
  stateCaOutdated: () => ({
    cause:
      'the CAs were rotated or renewed from another copy of this state directory, and the CA keys cannot be recovered from the agents',
    next: `use the state directory in which the CAs were changed, or an export made after the CA change: coordinator --state NEWDIR state import FILE\n${noCopy}`,
  }),
  ownCertificate: () => ({
    cause:
      'the certificate is corrupt, has expired, or was not issued by the agent CA in this state directory',
    next: `restore the state directory from a backup, or ${importCopy}`,
  }),
  ownCertificateExpired: () => ({ next: `${coordinator()} certs renew` }),
  stateFileUnusable: () => ({ next: `restore the state directory from a backup, or ${importCopy}` }),
  caOutOfTime: () => ({
    next: `${coordinator()} certs renew   # if date -u shows the correct time; otherwise set the clock`,
  }),
  notAnExport: () => ({
    cause: 'this is the wrong file, or it is truncated',
    next: 'on the host that has the state directory: coordinator state export FILE',
  }),
  exportNotOpened: () => ({
    cause: 'the passphrase is wrong, or the file was altered',
    next: 'retry with the passphrase for that export, or export the state directory again',
  }),
  notBootstrapped: () => ({ next: `${coordinator()} bootstrap` }),
  notConfigured: () => ({
    cause: 'the node has not been configured since it was re-enrolled',
    next: `${coordinator()} bootstrap`,
  }),
  restoreUnderWay: ({ command, operation }: { command: string; operation: string }) => ({
    cause: 'the operation was interrupted or is still running; other changes are blocked until it finishes',
    next: `${storedCommand(command)}\n${coordinator()} audit show ${operation}   # shows its progress`,
  }),
  noSuchNode: ({ subcommand, nodes }: { subcommand: string; nodes: readonly string[] }) => ({
    cause: `the cluster's nodes are ${nodes.join(', ')}`,
    next: `${coordinator()} ${subcommand} NODE`,
  }),
};
