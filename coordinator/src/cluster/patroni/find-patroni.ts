/** Finds the Patroni clusters in a running etcd. */
import { decodeLatin1, formatKey, parseJsonObject, patroniPrefix } from '@etcd-agent/etcd';
import type { LiveKeyReader } from '../members/live-key-reader.js';
import type { PatroniMember, PatroniSearch, RunningPatroni } from './plan/facts.js';

/** Limits the search on a slow cluster. */
const searchMsMax = 10_000;

/**
 * Every running Patroni registers under a lease, so the leases lead to the clusters in all namespaces. The cost depends on
 * their number, which the reader limits, and not on the size of the database. A failed read is part of the result.
 */
export async function findPatroniClusters(reader: LiveKeyReader): Promise<PatroniSearch> {
  const members = new Map<string, PatroniMember[]>();
  const registrations = await reader.leased((key) => /\/members\/[^/]+$/.test(key), searchMsMax);
  await reader.read(registrations.sort(), (stored) => {
    const key = decodeLatin1(stored.key);
    const value = decodeLatin1(stored.value);
    const prefix = patroniPrefix(key, value);
    if (prefix === undefined) return;
    const { version } = parseJsonObject(value) ?? {};
    const member = {
      name: printable(key.slice(key.lastIndexOf('/') + 1)),
      version: typeof version === 'string' && /^[\w.+-]{1,30}$/.test(version) ? version : null,
    };
    members.set(prefix, [...(members.get(prefix) ?? []), member]);
  });

  const configs = new Map<string, string>();
  await reader.read(
    [...members.keys()].map((prefix) => `${prefix}config`),
    ({ key, value }) => configs.set(decodeLatin1(key), decodeLatin1(value)),
  );
  const clusters = [...members].map(([prefix, running]) => ({
    prefix: printable(prefix),
    members: running,
    ...settingsIn(configs.get(`${prefix}config`) ?? ''),
  }));
  return { clusters, problem: reader.problem ?? null };
}

/** Applies Patroni's defaults. Like Patroni, accepts numbers and booleans as strings. */
function settingsIn(config: string): Omit<RunningPatroni, 'prefix' | 'members'> {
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

function printable(latin1: string): string {
  return formatKey(Buffer.from(latin1, 'latin1'));
}
