/** Describes the effect of a restore on locks, for its plan and its result. */

import { nextStep, type OutputNote } from '../../../../base/advice/next-step.js';
import { warning } from '../../../../base/advice/warning.js';
import {
  listedClustersMax,
  parsePatroniPrefix,
  patronictlCommand,
  patronictlCommands,
  summarizeClusters,
} from '../../../../cluster/patroni/plan/patronictl.js';
import type { LeasedKeyComparison } from './leased-keys.js';
import type { PatroniCluster } from './patroni.js';

export interface LockReport {
  readonly leasedKeys: LeasedKeyComparison;
  readonly patroni: readonly PatroniCluster[];
  /** The printable `clusterdata` keys of Stolon clusters. */
  readonly stolon: readonly string[];
  /** Those that keep their current value. Omitted if there are none. */
  readonly keptStolon?: readonly string[];
}

export const noLockChanges: LockReport = {
  leasedKeys: { kind: 'compared', changed: [], recreated: [], deleted: [] },
  patroni: [],
  stolon: [],
};

const shownKeysMax = 10;

export function formatLockReport({ leasedKeys, patroni, stolon, keptStolon = [] }: LockReport): string[] {
  return [
    ...leasedKeyLines(leasedKeys),
    ...patroniLines(patroni),
    ...stolon.flatMap((key) => stolonLines(key, keptStolon.includes(key))),
  ];
}

export function pausedPatroniPrefixes({ patroni }: LockReport): string[] {
  return patroni.filter(({ mode }) => mode === 'pause').map(({ prefix }) => prefix);
}

/** Returns the prefixes of the Patroni clusters whose configuration is kept and needs no check. */
export function keptPatroniConfigPrefixes({ patroni }: LockReport): string[] {
  return patroni.filter(({ isConfigCurrent }) => isConfigCurrent).map(({ prefix }) => prefix);
}

/**
 * Returns the steps that give each paused cluster the right leader before it is resumed. Patroni's own election ignores
 * stopped servers and, by default, timelines. No step names a server, because every key that does may be outdated.
 */
export function patroniResumeNotes(
  prefixes: readonly string[],
  keptConfig: readonly string[] = [],
): OutputNote[] {
  if (prefixes.length === 0) return [];
  const outdated = prefixes.filter((prefix) => !keptConfig.includes(prefix));
  // An outdated `standby_cluster` takes effect as soon as there is a leader, and only a running server lists its slots.
  const steps = [
    ...settingsSteps(outdated),
    ...leaderSteps(prefixes),
    ...slotSteps(outdated),
    {
      text: 'Resume only when the list shows a leader on the highest timeline (TL); otherwise you can LOSE COMMITTED ROWS.',
      commands: stepCommands('resume', prefixes),
    },
  ];
  return [
    ...pausedLines(prefixes),
    "Follow these steps as postgres on the database hosts. Set PATRONICTL_CONFIG_FILE to Patroni's configuration file, which also has BIN_DIR and DATA_DIR.",
    ...steps.flatMap(({ text, commands }, index) => [`${index + 1}. ${text}`, ...commands.map(nextStep)]),
  ];
}

function pausedLines(prefixes: readonly string[]): string[] {
  if (prefixes.length <= listedClustersMax)
    return prefixes.map(
      (prefix) =>
        `Patroni cluster ${prefix} is paused: it neither fails over nor starts PostgreSQL until you resume it`,
    );
  return [
    `${prefixes.length} Patroni clusters are paused: they neither fail over nor start PostgreSQL until you resume them`,
    `Repeat the steps with each CLUSTER: ${prefixes.join(' ')}`,
  ];
}

interface ResumeStep {
  readonly text: string;
  readonly commands: readonly string[];
}

function settingsSteps(prefixes: readonly string[]): ResumeStep[] {
  if (prefixes.length === 0) return [];
  return [
    {
      text: "Patroni's configuration may be outdated. Repeat every missing change, especially to standby_cluster and synchronous_mode.",
      commands: [
        ...stepCommands('show-config', prefixes),
        ...patronictlCommands(
          'edit-config',
          prefixes,
          '--set SETTING=VALUE   # a promoted cluster needs standby_cluster=null, or it is rewound',
        ),
      ],
    },
  ];
}

function leaderSteps(prefixes: readonly string[]): ResumeStep[] {
  return [
    {
      text: 'Wait until every database host is listed. Start Patroni on a missing host, which may have the newest rows.',
      commands: stepCommands('list', prefixes),
    },
    {
      text: 'If there is no leader, compare the timelines. Start only the stopped members that have the highest one.',
      commands: [
        'BIN_DIR/pg_controldata DATA_DIR | grep -i timeline   # on every host',
        ...stepCommands('restart', prefixes, 'MEMBER --force'),
      ],
    },
    {
      text: 'If there is still no leader, choose the member with the highest LSN on that timeline.',
      commands: [
        "psql -Atc 'select case when pg_is_in_recovery() then pg_last_wal_replay_lsn() else pg_current_wal_lsn() end'   # on each, until it stops rising",
        ...stepCommands('failover', prefixes, '--candidate MEMBER --force'),
      ],
    },
  ];
}

function slotSteps(prefixes: readonly string[]): ResumeStep[] {
  if (prefixes.length === 0) return [];
  return [
    {
      text: "Add each replication slot that the configuration lacks, except the members' own. Patroni drops unknown slots.",
      commands: [
        "psql -Atc 'select slot_name, database, plugin from pg_replication_slots'   # on the leader",
        ...patronictlCommands(
          'edit-config',
          prefixes,
          "--set 'slots.SLOT={database: DATABASE, plugin: PLUGIN}'   # or {type: physical}",
        ),
      ],
    },
  ];
}

/** Each step needs a decision for each cluster, so many clusters get a placeholder instead of a loop. */
function stepCommands(command: string, prefixes: readonly string[], options = ''): string[] {
  if (prefixes.length <= listedClustersMax) return patronictlCommands(command, prefixes, options);
  const namespaces = new Set(prefixes.map((prefix) => parsePatroniPrefix(prefix).namespace));
  const [namespace] = namespaces.size === 1 ? namespaces : ['/NAMESPACE/'];
  return [patronictlCommand(command, `${namespace}CLUSTER/`, options)];
}

function leasedKeyLines(keys: LeasedKeyComparison): string[] {
  if (keys.kind === 'unknown')
    return [
      warning('unknown', `cannot compare the leased keys, so a lock may change its holder: ${keys.reason}`),
      ...keyList('leased keys that may change', keys.keys),
    ];
  const lines = [
    ...keyList('leased keys that get their previous value', keys.changed),
    ...keyList('leased keys that are recreated', keys.recreated),
    ...keyList('leased keys that are deleted', keys.deleted),
  ];
  if (lines.length === 0) return [];
  // Most leased keys are registrations, and nothing in etcd distinguishes them from locks.
  return [
    warning('unknown', 'leased keys change; if an application uses one as a lock, its holder changes'),
    ...lines,
  ];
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

/** Summarizes many clusters by their outcome, so that the warnings stay visible. */
function patroniLines(clusters: readonly PatroniCluster[]): string[] {
  if (clusters.length <= listedClustersMax)
    return clusters.flatMap((cluster) => [titleOf(cluster), ...outcomeLines(cluster, [cluster])]);
  const groups = new Map<string, [PatroniCluster, ...PatroniCluster[]]>();
  for (const cluster of clusters) {
    const outcome = `${cluster.mode} ${cluster.keptKeys.includes('config')}`;
    const group = groups.get(outcome);
    if (group === undefined) groups.set(outcome, [cluster]);
    else group.push(cluster);
  }
  return [
    `${clusters.length} Patroni clusters are affected; --dry-run -o json lists their leaders, keys and settings`,
    ...[...groups.values()].flatMap((group) => [
      `each of ${summarizeClusters(group.map(({ prefix }) => prefix))}`,
      ...outcomeLines({ ...group[0], deletedKeys: [], differingSettings: [] }, group),
    ]),
  ];
}

function titleOf({ prefix, currentLeader, restoredLeader }: PatroniCluster): string {
  return `Patroni cluster ${prefix} (leader now: ${currentLeader ?? 'unknown'}; in the restored data: ${restoredLeader ?? 'none'})`;
}

/** Describes `cluster`, which represents `group`. */
function outcomeLines(cluster: PatroniCluster, group: readonly PatroniCluster[]): string[] {
  const { mode, deletedKeys } = cluster;
  const without = deletedKeys.length === 0 ? '' : `, without these keys: ${deletedKeys.join(', ')}`;
  const pause = (clusters: readonly PatroniCluster[]): string[] =>
    patronictlCommands(
      'pause --wait',
      clusters.map(({ prefix }) => prefix),
    );
  switch (mode) {
    case 'pause':
      return [
        `  will be restored paused${without}`,
        ...configLines(cluster),
        '  no replica is promoted, and a running primary takes the leader key; --exact turns this off',
        ...pause(group.filter(({ currentLeader }) => currentLeader !== null)).map(
          (command) => `  to keep the primary writable while etcd is stopped, first run: ${command}`,
        ),
      ];
    case 'unlock':
      return [
        `  will be restored unpaused${without}`,
        ...pause(group).map(
          (command) =>
            `  ${warning('emergency', `it has no valid config key, so the restore cannot pause it; first run: ${command}`)}`,
        ),
      ];
    case 'exact':
      return [
        `  ${warning('requested', 'its keys are restored exactly, which can promote a replica and LOSE COMMITTED ROWS')}`,
      ];
  }
}

function configLines({ keptKeys, differingSettings }: PatroniCluster): string[] {
  if (!keptKeys.includes('config'))
    return [
      `  ${warning('emergency', 'its current configuration is unknown, so the restored one applies; check it before you resume Patroni')}`,
      "  to compare them, first copy patroni.dynamic.json from the primary's data directory; Patroni will overwrite it",
    ];
  return [
    `  PostgreSQL is not rolled back, so these keys keep their current values: ${keptKeys.join(', ')}`,
    ...keyList('settings that differ in the restored data, and are not restored', differingSettings),
  ];
}

function stolonLines(key: string, isKept: boolean): string[] {
  if (isKept)
    return [
      `Stolon's ${key} names the primary, so it keeps its current value; Stolon must be stopped during the restore`,
    ];
  return [
    warning(
      'emergency',
      `Stolon's ${key} names the primary; rolling it back can promote a standby and LOSE COMMITTED ROWS`,
    ),
    "  stop Stolon's sentinels, keepers and proxies first, and start them only when that key names the last primary",
  ];
}
