/** Describes the effect of a restore on locks, for its plan and its result. */
import { nextStep, type OutputNote } from '../../../../base/advice/next-step.js';
import type { LeasedKeyComparison } from './leased-keys.js';
import { type PatroniCluster, patronictlCommand } from './patroni.js';

export interface LockReport {
  readonly leasedKeys: LeasedKeyComparison;
  readonly patroni: readonly PatroniCluster[];
}

export const noLockChanges: LockReport = {
  leasedKeys: { kind: 'compared', changed: [], recreated: [], deleted: [] },
  patroni: [],
};

const shownKeysMax = 10;

export function formatLockReport({ leasedKeys, patroni }: LockReport): string[] {
  return [...leasedKeyLines(leasedKeys), ...patroni.flatMap(patroniLines)];
}

export function pausedPatroniPrefixes({ patroni }: LockReport): string[] {
  return patroni.filter(({ mode }) => mode === 'pause').map(({ prefix }) => prefix);
}

export function patroniResumeNotes(prefixes: readonly string[]): OutputNote[] {
  return prefixes.flatMap((prefix) => [
    `Patroni cluster ${prefix} is paused: it neither fails over nor elects a primary until you resume it`,
    nextStep(
      `${patronictlCommand('list', prefix)}   # on a database host; wait until the last primary is listed as running\n${patronictlCommand('resume', prefix)}`,
    ),
  ]);
}

function leasedKeyLines(keys: LeasedKeyComparison): string[] {
  if (keys.kind === 'unknown')
    return [
      `warning: cannot compare the leased keys, so a lock may change its holder: ${keys.reason}`,
      ...keyList('leased keys that may change', keys.keys),
    ];
  const lines = [
    ...keyList('leased keys that get their previous value', keys.changed),
    ...keyList('leased keys that are recreated', keys.recreated),
    ...keyList('leased keys that are deleted', keys.deleted),
  ];
  if (lines.length === 0) return [];
  return ['warning: leased keys change; if an application uses one as a lock, its holder changes', ...lines];
}

function keyList(title: string, keys: readonly string[]): string[] {
  if (keys.length === 0) return [];
  const omitted = keys.length - shownKeysMax;
  return [
    `  ${title}:`,
    ...keys.slice(0, shownKeysMax).map((key) => `    ${key}`),
    ...(omitted > 0 ? [`    and ${omitted} more; --dry-run -o json lists them`] : []),
  ];
}

function patroniLines(cluster: PatroniCluster): string[] {
  const { prefix, currentLeader, restoredLeader, mode, deletedKeys } = cluster;
  const title = `Patroni cluster ${prefix} (leader now: ${currentLeader ?? 'unknown'}; in the restored data: ${restoredLeader ?? 'none'})`;
  const without = deletedKeys.length === 0 ? '' : `, without these keys: ${deletedKeys.join(', ')}`;
  const pause = patronictlCommand('pause --wait', prefix);
  switch (mode) {
    case 'pause':
      return [
        title,
        `  will be restored paused${without}`,
        '  no replica is promoted, and a running primary takes the leader key; --exact turns this off',
        ...(currentLeader === null
          ? []
          : [`  to keep the primary writable while etcd is stopped, first run: ${pause}`]),
      ];
    case 'unlock':
      return [
        title,
        `  will be restored unpaused${without}`,
        `  warning: it has no valid config key, so the restore cannot pause it; first run: ${pause}`,
      ];
    case 'exact':
      return [
        title,
        '  warning: its keys are restored exactly, which can promote a replica and LOSE COMMITTED ROWS',
      ];
  }
}
