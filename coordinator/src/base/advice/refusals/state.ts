/** Refusals about the coordinator's own state directory, its exports, and the record of the cluster in it. */
import { runAgain } from '../again.js';
import { coordinator, storedCommand } from '../coordinator.js';
import { shellWord } from '../shell-word.js';

const importCopy =
  'bring a copy back into a new directory: coordinator --state NEWDIR state import FILE' as const;

const noCopy = 'if no such copy exists: follow docs/recovery.md#the-coordinator-is-lost';

export const stateRefusals = {
  stateForbidden: () => ({ next: 'run as the user who made it' }),
  ownDiskFull: ({ path }: { path: string }) => ({
    next: `make room (df ${shellWord(path)}), then ${runAgain}`,
  }),
  ownFileClosed: ({ path }: { path: string }) => ({
    next: `look at its owner and mode (ls -ld ${shellWord(path)}), then ${runAgain}`,
  }),
  unforeseen: () => ({ next: 'run again with COORDINATOR_DEBUG=1 for the stack, and report it' }),
  stateMissing: () => ({
    next: `${coordinator()} init -f cluster.yaml, or --state DIR (or COORDINATOR_STATE) where it is\nif the state of a running cluster is lost, do not run init; ${importCopy}\n${noCopy}`,
  }),
  stateLocked: () => ({ next: 'wait until it has ended, then run this again' }),
  changedMeanwhile: () => ({
    cause: 'what was asked about may be wrong by now',
    next: 'run this again: it plans from what is there now',
  }),
  stateDamaged: () => ({
    cause: 'it is not what the coordinator wrote',
    next: `restore it from a backup, or ${importCopy}`,
  }),
  stateExists: () => ({
    cause: 'its CA keys are the root of that cluster; they are never overwritten',
    next: `${coordinator()} apply -f FILE   # for an edited topology; --state DIR is for another cluster`,
  }),
  directoryNotEmpty: () => ({ next: 'name an empty or new directory with --state DIR' }),
  refreshIncomplete: () => ({
    cause: 'an agent that did not answer may hold a newer generation',
    next: `${coordinator()} state refresh   # when all agents answer`,
  }),
  noKnownAgent: () => ({
    cause:
      'no agent that this state knows answered; if nodes were enrolled or the agent CA was rotated after the export, import again from a newer one',
    next: `${coordinator()} state refresh   # when the agents answer; if all have moved, add -f with the current topology`,
  }),
  stateStale: () => ({
    cause: 'the cluster was changed from another copy of this state',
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
    next: `use the state directory that it belongs to, or ${importCopy}\n${noCopy}`,
  }),
  stateCaOutdated: () => ({
    cause:
      'the CAs were rotated or renewed from another copy of this state, and the agents do not hold CA keys',
    next: `use that state directory, or an export made after the CA change: coordinator --state NEWDIR state import FILE\n${noCopy}`,
  }),
  ownCertificate: () => ({
    cause: 'it is damaged, expired, or of another state than the agent CA',
    next: `restore the state dir from a backup, or ${importCopy}`,
  }),
  ownCertificateExpired: () => ({ next: `${coordinator()} certs renew` }),
  stateFileUnusable: () => ({ next: `restore the state dir from a backup, or ${importCopy}` }),
  caOutOfTime: () => ({
    next: `${coordinator()} certs renew   # if date -u shows the correct time; otherwise set the clock`,
  }),
  notAnExport: () => ({
    cause: 'another file, or cut short',
    next: 'on the host that has the state: coordinator state export FILE',
  }),
  exportNotOpened: () => ({
    cause: 'the passphrase is wrong, or the file was altered',
    next: 'run this again with the passphrase of that export; or export the state once more',
  }),
  notBootstrapped: () => ({ next: `${coordinator()} bootstrap` }),
  notConfigured: () => ({
    cause: 'it was enrolled anew and not configured since',
    next: `${coordinator()} bootstrap`,
  }),
  restoreUnderWay: ({ command, operation }: { command: string; operation: string }) => ({
    cause: 'it was interrupted, or is still under way; until it has ended nothing else is changed',
    next: `${storedCommand(command)}\n${coordinator()} audit show ${operation}   # how far it came`,
  }),
  noSuchNode: ({ subcommand, nodes }: { subcommand: string; nodes: readonly string[] }) => ({
    cause: `its nodes are ${nodes.join(', ')}`,
    next: `${coordinator()} ${subcommand} NODE`,
  }),
};
