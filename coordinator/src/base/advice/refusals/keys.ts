/** Advice for errors in `coordinator data`. */
import { coordinator, sameCommand } from '../coordinator.js';
import { shellWord } from '../shell-word.js';

/** Returns the `data restore` command without options. A leading dash is escaped so that the prefix is not parsed as an option. */
export function restoreCommand(prefix: string): string {
  return `${coordinator()} data restore ${prefix === '' ? '--all' : shellWord(prefix.replace(/^-/, '\\x2d'))}`;
}

export const keyRefusals = {
  strayBackslash: () => ({
    cause: 'bytes must be escaped as \\xNN and a literal backslash as \\\\, as in the output of data list',
    next: `enter the key exactly as printed by ${coordinator()} data list --keys`,
  }),
  noSuchKey: () => ({ next: `${coordinator()} data list PREFIX --keys` }),
  notToBeDeleted: () => ({ next: `${coordinator()} data list; ${coordinator()} data delete PREFIX...` }),
  deletionCutShort: ({ command }: { command: string }) => ({
    next: `${command}   # deletes the remaining keys`,
  }),
  keysWrittenMeanwhile: ({ command }: { command: string }) => ({
    next: `stop the clients that write these keys, then: ${command}`,
  }),
  restoreUsage: ({ keys = 'PREFIX' }: { keys?: string } = {}) => ({
    next: `${coordinator()} data restore ${keys} --from FILE\n${coordinator()} data restore ${keys} --revision N`,
  }),
  revisionCompacted: ({
    prefix,
    retention,
  }: {
    prefix: string;
    retention?: number | 'auto' | undefined;
  }) => ({
    cause: `etcd discards its history up to the compacted revision${retention === undefined ? '' : `; when the database is near its quota, the agents ${retention === 'auto' ? 'compact it' : `keep only the last ${retention} revisions`} (maintenance.emergencyRetention)`}`,
    next: `${coordinator()} snapshot list   # find a snapshot that has the keys\n${restoreCommand(prefix)} --from FILE`,
  }),
  revisionInFuture: ({ prefix }: { prefix: string }) => ({
    next: `${restoreCommand(prefix)} --revision N --dry-run   # N is a revision before the keys were deleted or changed`,
  }),
  noKeysInSource: ({ command }: { command: string | undefined }) => ({
    cause: 'the prefix is misspelled, or the keys did not exist at that time; wildcards are not supported',
    next: [
      ...(command === undefined ? [] : [`${command}   # shows the keys under a shorter prefix`]),
      'if the prefix is correct, use a snapshot or revision from after the keys were written and before they were deleted',
    ].join('\n'),
  }),
  comparisonOutdated: () => ({ next: `${sameCommand()}   # compares again and restores the remaining keys` }),
  restoreStoppedByAlarm: () => ({
    cause: 'an alarm is active, so etcd is rejecting writes',
    next: [
      `${coordinator()} alarm list`,
      `for NOSPACE: ${coordinator()} quota set SIZE; ${coordinator()} alarm disarm NOSPACE   # compacting instead would discard the history that --revision reads`,
      `then: ${sameCommand()}`,
    ].join('\n'),
  }),
  valuesTooLarge: () => ({
    next: `raise etcd.maxRequestBytes in the topology, then: ${coordinator()} apply -f FILE; ${sameCommand()}`,
  }),
};
