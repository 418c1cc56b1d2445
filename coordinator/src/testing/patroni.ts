/** The facts about Patroni clusters and their etcd, for testing the known conflicts. */
import { parseEtcdVersion, type RunningPatroni } from '@etcd-agent/etcd';
import type { EtcdSetup } from '../cluster/patroni/plan/facts.js';

/** A cluster with Patroni's default timeouts and `failsafe_mode`, and with one member for each version. */
export function patroniOf(
  versions: readonly string[],
  changes: Partial<RunningPatroni> = {},
): RunningPatroni {
  return {
    prefix: '/service/db/',
    members: versions.map((version, at) => ({ name: `pg${at}`, version, hosts: [] })),
    primary: null,
    ttlSeconds: 30,
    loopWaitSeconds: 10,
    retryTimeoutSeconds: 10,
    isPaused: false,
    hasFailsafeMode: true,
    ...changes,
  };
}

/** A cluster with the settings of `coordinator template`. */
export function etcdOf(version: string, changes: Partial<EtcdSetup> = {}): EtcdSetup {
  return {
    versions: [parseEtcdVersion(version)!],
    mayBePackaged: false,
    authentication: 'unused',
    gatewayHasIdentity: true,
    electionTimeoutMs: 2_500,
    memberCount: 3,
    usesJwt: false,
    ...changes,
  };
}

export function patroniRegistration(version: string, host = 'pg'): string {
  return JSON.stringify({
    conn_url: `postgres://${host}/postgres`,
    api_url: `http://${host}/patroni`,
    version,
  });
}
