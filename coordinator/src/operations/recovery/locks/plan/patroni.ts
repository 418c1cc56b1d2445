/**
 * Decides how Patroni's keys are restored. With an outdated leader key, the previous primary promotes itself and the
 * current one is rewound, which loses committed rows. In a paused Patroni cluster without a leader key, no server changes
 * its role, and only a running primary takes the key. Keys and values are latin1 strings here.
 */
import { formatKey, type KeyEdit } from '@etcd-agent/etcd';
import { shellQuote } from '../../../../base/advice/shell-quote.js';

/** Each of these names servers that may become the primary. The leader recreates the ones that it needs. */
const electionKeys = ['leader', 'sync', 'failover', 'failsafe'];

export interface PatroniCluster {
  /** The printable prefix of its keys, such as `/service/db/`. */
  readonly prefix: string;
  /** The holder of the leader key, or null if there is none or it is unknown. */
  readonly currentLeader: string | null;
  readonly restoredLeader: string | null;
  /** `unlock` only deletes the election keys, because there is no configuration in which to record a pause. */
  readonly mode: 'pause' | 'unlock' | 'exact';
  readonly deletedKeys: readonly string[];
}

export interface PatroniFacts {
  readonly prefixes: readonly string[];
  /** The values of the {@link patroniKeys}. */
  readonly current: ReadonlyMap<string, string>;
  readonly restored: ReadonlyMap<string, string>;
  readonly exact: boolean;
}

/** Whether {@link patroniPrefix} can recognize this key even though it has no lease. */
export function isPatroniInitializeKey(key: string): boolean {
  return key.endsWith('/initialize');
}

/** Recognizes a Patroni cluster in any namespace by PostgreSQL's system identifier, or by a member's registration. */
export function patroniPrefix(key: string, value: string): string | undefined {
  if (isPatroniInitializeKey(key) && /^\d{18,20}$/.test(value)) return key.slice(0, -'initialize'.length);
  const prefix = /^(.*\/)members\/[^/]+$/s.exec(key)?.[1];
  if (prefix === undefined) return undefined;
  const member = parseObject(value);
  return member !== undefined && 'api_url' in member && 'conn_url' in member ? prefix : undefined;
}

export function patroniKeys(prefix: string): string[] {
  return ['config', ...electionKeys].map((name) => prefix + name);
}

export function planPatroniRestore({ prefixes, current, restored, exact }: PatroniFacts): {
  readonly clusters: PatroniCluster[];
  readonly edits: KeyEdit[];
} {
  const clusters: PatroniCluster[] = [];
  const edits: KeyEdit[] = [];
  for (const prefix of prefixes) {
    const configKey = `${prefix}config`;
    // A Patroni cluster that is newer than the snapshot loses its leader key too, so it also needs the pause.
    const config = pausedConfig(restored.get(configKey)) ?? pausedConfig(current.get(configKey));
    const mode = exact ? 'exact' : config === undefined ? 'unlock' : 'pause';
    const deletedKeys = exact ? [] : electionKeys.filter((name) => restored.has(prefix + name));
    for (const name of deletedKeys) edits.push({ kind: 'delete', key: bytesOf(prefix + name) });
    if (!exact && config !== undefined)
      edits.push({ kind: 'put', key: bytesOf(configKey), value: bytesOf(config) });
    clusters.push({
      prefix: formatKey(bytesOf(prefix)),
      currentLeader: leaderIn(current, prefix),
      restoredLeader: leaderIn(restored, prefix),
      mode,
      deletedKeys,
    });
  }
  return { clusters, edits };
}

/** Returns a patronictl command for the cluster at `prefix`. With Citus, the prefix ends with a group number. */
export function patronictlCommand(command: string, prefix: string): string {
  const parts = prefix.split('/').filter((part) => part !== '');
  const group = parts.length > 2 && /^\d+$/.test(parts.at(-1)!) ? ['--group', parts.pop()!] : [];
  return ['patronictl', command, ...group, ...parts.slice(-1).map(shellQuote)].join(' ');
}

/** Appends the setting, because serializing the object again would round large numbers. The last duplicate wins. */
function pausedConfig(config: string | undefined): string | undefined {
  const settings = parseObject(config ?? '');
  if (config === undefined || settings === undefined || Object.keys(settings).length === 0) return undefined;
  return settings.pause === true ? config : `${config.trimEnd().slice(0, -1)},"pause":true}`;
}

function leaderIn(values: ReadonlyMap<string, string>, prefix: string): string | null {
  const leader = values.get(`${prefix}leader`);
  return leader === undefined ? null : formatKey(bytesOf(leader));
}

function parseObject(text: string): Record<string, unknown> | undefined {
  if (!text.trimStart().startsWith('{')) return undefined;
  try {
    return JSON.parse(text) as Record<string, unknown>;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

function bytesOf(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}
