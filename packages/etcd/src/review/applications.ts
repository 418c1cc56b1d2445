/** Recognizes the keys of the applications that a restore can harm. Keys and values are latin1 strings here. */

import { agentKeyPrefix } from '../keys/key-range.js';
import { decodeLatin1 } from '../keys/key-text.js';
import { defaultRegistryPrefixes, isEventKey } from '../kubernetes/key-layout.js';

/** Whether {@link patroniPrefix} can recognize this key even though it has no lease. */
export function isPatroniInitializeKey(key: string): boolean {
  return key.endsWith('/initialize');
}

/** Recognizes a Patroni cluster in any namespace by PostgreSQL's system identifier, or by a member's registration. */
export function patroniPrefix(key: string, value: string): string | undefined {
  if (isPatroniInitializeKey(key) && /^\d{18,20}$/.test(value)) return key.slice(0, -'initialize'.length);
  const prefix = /^(.*\/)members\/[^/]+$/s.exec(key)?.[1];
  if (prefix === undefined) return undefined;
  const member = parseJsonObject(value);
  return member !== undefined && 'api_url' in member && 'conn_url' in member ? prefix : undefined;
}

/** Kubernetes events have leases only to expire, and would bury every lock. Our own locks are not reported. */
export function canBeLockKey(key: string): boolean {
  return !key.startsWith(agentKeyPrefix) && !isEventKey(key);
}

/** Whether a review needs the value of a Patroni key. `name` is the key without its cluster's prefix. */
export function isReviewedPatroniKey(name: string): boolean {
  return /^(config|leader|sync|failover|failsafe|members\/[^/]+)$/.test(name);
}

export function isStolonKey(key: string): boolean {
  return key.endsWith('/clusterdata');
}

/** Stolon records its primary in this value, which has no lease. */
export function isStolonClusterData(key: string, value: string): boolean {
  const data = isStolonKey(key) ? parseJsonObject(value) : undefined;
  return data !== undefined && 'formatVersion' in data && 'keepers' in data;
}

/** Returns the `clusterdata` key that belongs to the leased registration of a Stolon keeper. */
export function stolonKeyOfKeeper(key: string): string | undefined {
  const prefix = /^(.*\/)keepers\/info\/[^/]+$/s.exec(key)?.[1];
  return prefix === undefined ? undefined : `${prefix}clusterdata`;
}

/** For each Patroni key that has no lease and affects a server's role, the fields that identify its value. */
const patroniFields = new Map([
  ['config', ['ttl', 'loop_wait', 'retry_timeout', 'postgresql', 'standby_cluster', 'synchronous_mode']],
  ['sync', ['sync_standby']],
  ['failover', ['leader', 'member']],
  ['status', ['optime']],
]);

/** Whether a key, seen without the rest of its cluster, appears to control PostgreSQL through Patroni or Stolon. */
export function controlsPostgres(key: string, value: Uint8Array): boolean {
  if (isStolonKey(key)) return isStolonClusterData(key, decodeLatin1(value));
  if (isPatroniInitializeKey(key)) return patroniPrefix(key, decodeLatin1(value)) !== undefined;
  if (key.endsWith('/history')) return /^\[\s*\[\s*\d+\s*,/.test(decodeLatin1(value));
  if (key.endsWith('/failsafe')) return /^\{.*"https?:\/\//s.test(decodeLatin1(value));
  const fields = patroniFields.get(key.slice(key.lastIndexOf('/') + 1));
  if (fields === undefined) return false;
  const object = parseJsonObject(decodeLatin1(value)) ?? {};
  return fields.some((field) => field in object);
}

/** Also matches below a custom prefix, such as `/tenant/registry/`. */
export function isKubernetesKey(key: string): boolean {
  return defaultRegistryPrefixes.some((prefix) => key.includes(prefix));
}

export function parseJsonObject(text: string): Record<string, unknown> | undefined {
  if (!text.trimStart().startsWith('{')) return undefined;
  try {
    return JSON.parse(text) as Record<string, unknown>;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
