/** Describes how to run etcd on this host, independently of the service manager. */
import { dirname } from 'node:path';
import { type EtcdUnit, fallBackTo, recordStartupConfig } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { bootPermitFile } from '../../host/state/boot-permit.js';
import { workerCommand } from '../../host/worker-process.js';
import { etcdBinaryPath } from '../binary/etcd-binary.js';
import { etcdWalSetting, walParentDirOf } from '../data/wal-links.js';

export async function etcdUnit(host: AgentHost, spec: MemberSpec): Promise<EtcdUnit> {
  const { config, paths } = host;
  // Until the WAL has been moved to a new `walDir`, etcd also needs the old location.
  const home = await walParentDirOf(host.files, spec.etcd.dataDir).catch(
    fallBackTo(undefined, host.log, 'cannot read the WAL link'),
  );
  const walDisks = [...new Set([spec.etcd.walDir, home && dirname(home)])].filter(
    (each) => each !== undefined,
  );
  return {
    binary: await etcdBinaryPath(host),
    environmentFile: paths.etcdConf,
    dataDir: spec.etcd.dataDir,
    ...etcdWalSetting(spec.etcd),
    ...(walDisks.length === 0 ? {} : { walDisks }),
    firstStartPermitFile: paths.firstStartPermit,
    diskVerifiedFile: paths.diskVerified,
    bootPermitFile: bootPermitFile(paths),
    ...(host.services.kind === 'systemd' && { databaseCheckCommand: workerCommand('database') }),
    startedWithFile: paths.startedWith,
    trustFiles: [paths.etcdCa, paths.peerCa],
    ...(config.etcdUser === '' ? {} : { user: config.etcdUser }),
    logFile: paths.etcdLog,
  };
}

/**
 * Regenerates etcd's systemd unit at agent startup, because a different agent version may have written it. If the agent
 * package was uninstalled and reinstalled, this also restores the drop-in conditions that control when etcd may start.
 * A failure is logged but not fatal, because the agent writes the unit again before it starts etcd.
 */
export async function refreshUnit(host: AgentHost): Promise<void> {
  const { services, store, log } = host;
  const spec = await store.spec();
  if (spec === undefined) return;
  try {
    const unit = await etcdUnit(host, spec);
    const { changed } = await services.install(unit);
    if (changed) log.info('updated the etcd unit without restarting etcd');
    await recordOldFormatStartup(host, unit);
  } catch (error) {
    log.warn({ err: error }, 'cannot write the etcd unit');
  }
}

/**
 * Format 1 has no record of the settings that etcd was started with. The current settings can stand in, because its agents
 * restarted etcd after every change.
 */
async function recordOldFormatStartup({ services, files, paths }: AgentHost, unit: EtcdUnit): Promise<void> {
  const state = await services.observe();
  if (state.kind === 'active' && state.startedAt !== undefined && !(await files.exists(paths.startedWith)))
    await recordStartupConfig(files, unit, state.startedAt);
}
