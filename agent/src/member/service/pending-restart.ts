/**
 * Detects whether the settings, CA certificates or binary have changed since etcd started. Such changes take effect at
 * the next restart.
 */
import { parseEnvFile } from '@etcd-agent/etcd';
import { fallBackTo, nextStartupConfig, readStartupConfig } from '@etcd-agent/platform';
import type { MemberSpec, NodeObservation } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { firstStartKeys } from '../config/etcd-files.js';
import { isWalMisplaced } from '../data/move-wal.js';
import { etcdUnit } from './etcd-unit.js';

/**
 * Returns the changes that a restart would apply. Returns undefined if there is no record of etcd's last start or if a
 * file cannot be read.
 */
export async function pendingRestart(
  host: AgentHost,
  spec: MemberSpec,
): Promise<NodeObservation['pendingRestart']> {
  const running = await readStartupConfig(host.files, host.paths.startedWith);
  if (running === undefined) return undefined;
  const next = await nextStartupConfig(host.files, await etcdUnit(host, spec)).catch(
    fallBackTo(undefined, host.log, 'cannot read the next startup configuration'),
  );
  if (next === undefined) return undefined;
  const binaryChanged = running.program !== next.program;
  // A deleted binary has no version, but `installedEtcd` would return its last one.
  const etcd = binaryChanged && next.program !== '' ? await host.installedEtcd() : undefined;
  const moves = await isWalMisplaced(host.files, spec.etcd).catch(
    fallBackTo(false, host.log, 'cannot check the WAL location'),
  );
  return {
    settings: [
      ...new Set([...changedSettings(running.settings, next.settings), ...(moves ? ['ETCD_WAL_DIR'] : [])]),
    ],
    trust: running.trust !== next.trust,
    program: binaryChanged,
    ...(etcd === undefined ? {} : { etcd }),
  };
}

/** Returns the names of the environment variables that changed, ignoring any that etcd reads only on its first start. */
export function changedSettings(running: string, next: string): string[] {
  const before = parseEnvFile(running).values;
  const after = parseEnvFile(next).values;
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter((key) => !firstStartKeys.includes(key) && before.get(key) !== after.get(key))
    .sort();
}
