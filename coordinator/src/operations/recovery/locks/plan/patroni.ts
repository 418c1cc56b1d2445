/**
 * Decides how Patroni's keys are restored. With an outdated leader key, the previous primary promotes itself and the
 * current one is rewound, which loses committed rows. In a paused Patroni cluster without a leader key, no server changes
 * its role, and only a running primary takes the key. Keys and values are latin1 strings here.
 */
import { formatKey, type KeyEdit, parseJsonObject } from '@etcd-agent/etcd';

/** Each of these names servers that may become the primary. The leader recreates the ones that it needs. */
export const electionKeys = ['leader', 'sync', 'failover', 'failsafe'];
/**
 * These describe PostgreSQL, which a restore does not roll back: its system identifier, WAL position and timelines.
 * Patroni exits if the first is outdated, and needs the others to keep a lagging replica from being promoted.
 */
const databaseKeys = ['initialize', 'status', 'history'];

export interface PatroniCluster {
  /** The printable prefix of its keys, such as `/service/db/`. */
  readonly prefix: string;
  /** The holder of the leader key, or null if there is none or it is unknown. */
  readonly currentLeader: string | null;
  readonly restoredLeader: string | null;
  /** `unlock` only deletes the election keys, because there is no configuration in which to record a pause. */
  readonly mode: 'pause' | 'unlock' | 'exact';
  readonly deletedKeys: readonly string[];
  /** The keys that keep their current value. An outdated `config` can rewind the primary or drop a replication slot. */
  readonly keptKeys: readonly string[];
  /** False if the operator must check the configuration before resuming Patroni. */
  readonly isConfigCurrent: boolean;
  /** The settings in which a kept `config` differs from the restored data. Their values may be secret. */
  readonly differingSettings: readonly string[];
}

export interface PatroniFacts {
  readonly prefixes: readonly string[];
  /** The values of the {@link patroniKeys} that were read through a quorum. */
  readonly current: ReadonlyMap<string, string>;
  readonly restored: ReadonlyMap<string, string>;
  /** The printable prefixes of the clusters whose configuration the previous restore rolled back. */
  readonly rolledBackBefore: readonly string[];
  readonly exact: boolean;
}

export function patroniKeys(prefix: string): string[] {
  return ['config', 'leader', ...databaseKeys].map((name) => prefix + name);
}

export function planPatroniRestore(facts: PatroniFacts): {
  readonly clusters: PatroniCluster[];
  readonly edits: KeyEdit[];
} {
  const plans = facts.prefixes.map((prefix) => planCluster(prefix, facts));
  return { clusters: plans.map(({ cluster }) => cluster), edits: plans.flatMap(({ edits }) => edits) };
}

function planCluster(prefix: string, facts: PatroniFacts): { cluster: PatroniCluster; edits: KeyEdit[] } {
  const current = valuesByName(facts.current, prefix);
  const restored = valuesByName(facts.restored, prefix);
  const unedited: PatroniCluster = {
    prefix: printable(prefix),
    currentLeader: leaderIn(current),
    restoredLeader: leaderIn(restored),
    mode: 'exact',
    deletedKeys: [],
    keptKeys: [],
    isConfigCurrent: false,
    differingSettings: [],
  };
  if (facts.exact) return { cluster: unedited, edits: [] };

  // Until the operator has resumed Patroni, the current keys may be as outdated as the previous restore left them.
  const isUnchecked = facts.rolledBackBefore.includes(unedited.prefix) && settingsIn(current).pause === true;
  const kept = valuesToKeep(current);
  const config =
    kept.get('config') ?? pausedConfig(restored.get('config')) ?? pausedConfig(current.get('config'));
  const written = new Map(kept);
  if (config !== undefined) written.set('config', config);
  // A revived registration would list a dead server as running. Running members register again.
  const members = [...restored.keys()].filter((name) => name.startsWith('members/'));
  const deleted = [...electionKeys.filter((name) => restored.has(name)), ...members];
  const differing = kept.has('config') ? differingPaths(settingsIn(current), settingsIn(restored)) : [];
  return {
    cluster: {
      ...unedited,
      mode: config === undefined ? 'unlock' : 'pause',
      deletedKeys: deleted.map(printable),
      keptKeys: [...kept.keys()],
      isConfigCurrent: kept.has('config') && !isUnchecked,
      differingSettings: differing.filter((path) => path !== 'pause').map(printable),
    },
    edits: [
      ...deleted.map((name): KeyEdit => ({ kind: 'delete', key: bytesOf(prefix + name) })),
      ...[...written].map(
        ([name, value]): KeyEdit => ({ kind: 'put', key: bytesOf(prefix + name), value: bytesOf(value) }),
      ),
    ],
  };
}

function valuesToKeep(current: ReadonlyMap<string, string>): Map<string, string> {
  const kept = new Map<string, string>();
  const config = pausedConfig(current.get('config'));
  if (config !== undefined) kept.set('config', config);
  for (const name of databaseKeys) {
    const value = current.get(name);
    // During a bootstrap, `initialize` is an empty lock, which must not outlive its lease.
    if (value !== undefined && value !== '') kept.set(name, value);
  }
  return kept;
}

/** Appends the setting, because serializing the object again would round large numbers. The last duplicate wins. */
export function pausedConfig(config: string | undefined): string | undefined {
  const settings = parseJsonObject(config ?? '');
  if (config === undefined || settings === undefined || Object.keys(settings).length === 0) return undefined;
  return settings.pause === true ? config : `${config.trimEnd().slice(0, -1)},"pause":true}`;
}

/** Returns dotted paths, as `patronictl edit-config --set` takes them. */
function differingPaths(left: Record<string, unknown>, right: Record<string, unknown>): string[] {
  return Object.keys({ ...left, ...right })
    .sort()
    .flatMap((name) => {
      const one = left[name];
      const other = right[name];
      if (isSection(one) && isSection(other))
        return differingPaths(one, other).map((path) => `${name}.${path}`);
      return JSON.stringify(one) === JSON.stringify(other) ? [] : [name];
    });
}

function isSection(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function valuesByName(values: ReadonlyMap<string, string>, prefix: string): Map<string, string> {
  const entries = [...values].filter(([key]) => key.startsWith(prefix));
  return new Map(entries.map(([key, value]) => [key.slice(prefix.length), value]));
}

function settingsIn(values: ReadonlyMap<string, string>): Record<string, unknown> {
  return parseJsonObject(values.get('config') ?? '') ?? {};
}

function leaderIn(values: ReadonlyMap<string, string>): string | null {
  const leader = values.get('leader');
  return leader === undefined ? null : printable(leader);
}

function printable(text: string): string {
  return formatKey(bytesOf(text));
}

function bytesOf(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}
