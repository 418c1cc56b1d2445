/** Finds the Patroni clusters in a running etcd. */

import { decodeLatin1, formatKey } from '../keys/key-text.js';
import { parseJsonObject, patroniPrefix } from '../review/applications.js';
import type { LeasedKeyReader } from '../review/leased-key-reader.js';

export interface PatroniMember {
  readonly name: string;
  readonly version: string | null;
  /** The addresses or DNS names of its PostgreSQL server and its REST API. */
  readonly hosts: readonly string[];
}

/** A Patroni cluster with at least one running member. */
export interface RunningPatroni {
  /** The printable prefix of its keys, such as `/service/db/`. */
  readonly prefix: string;
  readonly members: readonly PatroniMember[];
  /** The name of the member that holds the leader lock. */
  readonly primary: string | null;
  readonly ttlSeconds: number;
  readonly loopWaitSeconds: number;
  readonly retryTimeoutSeconds: number;
  readonly isPaused: boolean;
  readonly hasFailsafeMode: boolean;
}

export interface PatroniSearch {
  readonly clusters: readonly RunningPatroni[];
  /** The lease of each member's printable key. A restart of Patroni changes it. */
  readonly leases?: ReadonlyMap<string, string>;
  /** Why `clusters` may be incomplete. */
  readonly problem: string | null;
}

/**
 * Every running Patroni registers under a lease, so the leases lead to the clusters in all namespaces. The cost depends on
 * their number, which the reader limits, and not on the size of the database. A failed read is part of the result.
 */
export async function findPatroniClusters(
  reader: LeasedKeyReader,
  searchMsMax = 10_000,
): Promise<PatroniSearch> {
  const members = new Map<string, PatroniMember[]>();
  const leases = new Map<string, string>();
  const registrations = await reader.leased((key) => /\/members\/[^/]+$/.test(key), searchMsMax);
  await reader.read(registrations.sort(), (stored) => {
    const key = decodeLatin1(stored.key);
    const value = decodeLatin1(stored.value);
    const prefix = patroniPrefix(key, value);
    if (prefix === undefined) return;
    const { version, conn_url: connUrl, api_url: apiUrl } = parseJsonObject(value) ?? {};
    const member = {
      name: printable(key.slice(key.lastIndexOf('/') + 1)),
      version: typeof version === 'string' && /^[\w.+-]{1,30}$/.test(version) ? version : null,
      hosts: [...new Set([connUrl, apiUrl].flatMap(hostOf))],
    };
    leases.set(printable(key), stored.lease);
    members.getOrInsert(prefix, []).push(member);
  });

  const values = new Map<string, string>();
  await reader.read(
    [...members.keys()].flatMap((prefix) => [`${prefix}config`, `${prefix}leader`]),
    ({ key, value }) => values.set(decodeLatin1(key), decodeLatin1(value)),
  );
  const clusters = [...members].map(([prefix, running]) => ({
    prefix: printable(prefix),
    members: running,
    primary: printable(values.get(`${prefix}leader`) ?? '') || null,
    ...settingsIn(values.get(`${prefix}config`) ?? ''),
  }));
  return { clusters, leases, problem: reader.problem ?? null };
}

/** Applies Patroni's defaults. Like Patroni, accepts numbers and booleans as strings. */
function settingsIn(config: string): Omit<RunningPatroni, 'prefix' | 'members' | 'primary'> {
  const settings = parseJsonObject(config) ?? {};
  const isOn = (name: string): boolean => /^(true|on|yes|1)$/i.test(String(settings[name]));
  const seconds = (name: string, fallback: number): number => Number(settings[name]) || fallback;
  return {
    ttlSeconds: seconds('ttl', 30),
    loopWaitSeconds: seconds('loop_wait', 10),
    retryTimeoutSeconds: seconds('retry_timeout', 10),
    isPaused: isOn('pause'),
    hasFailsafeMode: isOn('failsafe_mode'),
  };
}

/** Returns nothing unless the URL has a valid address or DNS name, because any client may have written it. */
function hostOf(url: unknown): string[] {
  if (typeof url !== 'string' || !URL.canParse(url)) return [];
  const host = new URL(url).hostname.replace(/^\[|\]$/g, '').toLowerCase();
  return /^[a-z0-9.:-]{1,253}$/.test(host) ? [host] : [];
}

function printable(latin1: string): string {
  return formatKey(Buffer.from(latin1, 'latin1'));
}
