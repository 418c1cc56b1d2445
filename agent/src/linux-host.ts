/**
 * The Linux implementation of `AgentHost`. It locks the state directory first, because two agents sharing that
 * directory would each start etcd.
 */

import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { cancelDowngrade, connectEtcd, readApplications } from '@etcd-agent/etcd';
import {
  cpuWaitMs,
  createLogger,
  currentBootId,
  dependentUnits,
  etcdUnitPaths,
  type Files,
  fileSystemOf,
  gatedWork,
  hostFacts,
  type Logger,
  linuxAccounts,
  linuxFiles,
  localAddresses,
  type NumberedLock,
  openGrpcClient,
  openProcessServices,
  openReconnectingGrpc,
  ownCpuWaitMs,
  processActivity,
  readResourcePressure,
  recentUnitFailures,
  resolveName,
  type ServiceManager,
  systemClock,
  systemdServices,
} from '@etcd-agent/platform';
import { checkRunningDatabase } from './backup/damage/check-running-database.js';
import type { AgentHost, SystemInfo } from './host/agent-host.js';
import { type AgentConfig, agentPaths } from './host/config.js';
import { guardSymlinks } from './host/guard-symlinks.js';
import { ownFailureReader } from './host/own-failures.js';
import { lockAgent } from './host/state/agent-lock.js';
import { HealStore } from './host/state/heal-store.js';
import { ensureReservedSpace } from './host/state/reserved-space.js';
import { AgentStore } from './host/state/store.js';
import { finishUnenrolment } from './host/state/unenrol.js';
import { installedVersionReader } from './member/binary/etcd-binary.js';
import { scanLargestPrefixes } from './member/data/largest-prefixes.js';
import { linuxDatabaseFile } from './member/data/replace-database.js';
import { DependentTracker } from './member/dependents/dependent-tracker.js';
import { MetricsConnection } from './member/metrics-connection.js';
import { withSelinuxLabels } from './member/selinux/label-directories.js';
import { crashRestartBlocker } from './member/service/crash-restart.js';
import { withPlannedStops } from './member/service/planned-stops.js';
import { ManagedFiles } from './report/rewrites/managed-files.js';
import { openPeerLinks } from './rpc/peer-links.js';

export interface LinuxHost extends AgentHost {
  readonly lock: NumberedLock;
  readonly managed: ManagedFiles;
}

/** Locks the state directory and creates the Linux host adapters. Throws LockedError if another agent holds the lock. */
export async function openLinuxHost(config: AgentConfig): Promise<LinuxHost> {
  const paths = agentPaths(config);
  guardSymlinks({
    etcdUser: config.etcdUser,
    trustedDirectories: [config.stateDir, config.runDir, paths.timelineDir],
  });
  const store = new AgentStore(linuxFiles, paths);
  await store.prepare();
  const { lock, spent } = await lockAgent(paths);
  if (await finishUnenrolment({ files: linuxFiles, paths })) await store.prepare();
  const log = await createLogger({ name: 'etcd-agent', level: config.logLevel });
  if (spent || !(await ensureReservedSpace(linuxFiles, paths.reserve)))
    log.warn(
      { path: paths.stateDir },
      'the disk containing the state directory is full, nearly full or read-only; free up disk space',
    );
  // Delete any leftover first-start permit, the marker file that allows etcd to start with an empty data directory.
  // Only the agent process that wrote the permit may use it.
  await linuxFiles.remove(paths.firstStartPermit);
  const kind = config.serviceManager === 'auto' ? detect() : config.serviceManager;
  if (kind === 'systemd') await ensureReservedSpace(linuxFiles, paths.runReserve);
  const managed = await ManagedFiles.open(
    { files: linuxFiles, paths, clock: systemClock, log },
    kind === 'systemd' ? etcdUnitPaths : { dropIns: [] },
    lock.number,
  );
  const dependents =
    kind === 'systemd'
      ? await DependentTracker.open({ files: linuxFiles, paths, clock: systemClock, log }, dependentUnits())
      : undefined;
  const manager = await openServices(kind, config, managed.files, log);
  const services = dependents?.wrap(manager) ?? manager;
  const partialHost = { config, paths, services, accounts: linuxAccounts, files: managed.files };
  return {
    ...linuxSystemPorts(),
    ...partialHost,
    dependents,
    ownFailures:
      kind === 'systemd' ? ownFailureReader({ clock: systemClock, log }, recentUnitFailures) : undefined,
    installedEtcd: installedVersionReader(partialHost),
    clock: systemClock,
    store,
    heal: new HealStore(linuxFiles, paths),
    log,
    lock,
    managed,
    keepsForeignCopy: (path) => managed.lastWritten(path) !== undefined,
  };
}

/** Returns the host adapters that do not depend on the agent's configuration or state. */
export function linuxSystemPorts(): Pick<
  AgentHost,
  | 'chance'
  | 'machine'
  | 'peers'
  | 'database'
  | 'connectEtcd'
  | 'connectMaintenance'
  | 'readLatencyMetrics'
  | 'largestPrefixes'
  | 'readApplications'
  | 'cancelDowngrade'
> {
  const metrics = new MetricsConnection();
  return {
    chance: { uuid: () => randomUUID(), fraction: () => Math.random() },
    machine: linuxMachine,
    peers: openPeerLinks(),
    database: { ...linuxDatabaseFile, check: checkThroughGate, checkRunning: checkRunningDatabase },
    connectEtcd: (connection) => connectEtcd(connection, openReconnectingGrpc),
    connectMaintenance: connectEtcd,
    readLatencyMetrics: (connection) => metrics.readLatencyMetrics(connection),
    largestPrefixes: scanLargestPrefixes,
    readApplications: (connection, oldest, searchMsMax) =>
      readApplications(connection, oldest, openGrpcClient, searchMsMax),
    cancelDowngrade: (connection) => cancelDowngrade(connection, openGrpcClient),
  };
}

const checkThroughGate: AgentHost['database']['check'] = (path) =>
  gatedWork(path, () => linuxDatabaseFile.check(path)).catch(({ message }: Error) => ({
    kind: 'unknown',
    reason: message,
  }));

const linuxMachine: SystemInfo = {
  bootId: currentBootId,
  addresses: () => localAddresses().map(({ address }) => address),
  resolve: resolveName,
  fileSystemOf,
  pressure: readResourcePressure,
  cpuWaitMs,
  ownCpuWaitMs,
  processActivity,
  facts: hostFacts,
};

async function openServices(
  kind: ServiceManager['kind'],
  config: AgentConfig,
  files: Files,
  log: Logger,
): Promise<ServiceManager> {
  const paths = agentPaths(config);
  const markers = { diskVerifiedFile: paths.diskVerified, firstStartPermitFile: paths.firstStartPermit };
  return withPlannedStops(
    kind === 'systemd'
      ? withSelinuxLabels(systemdServices({ files, markers }), { files, paths, log })
      : await openProcessServices({
          stateFile: paths.processState,
          restartBlocker: crashRestartBlocker,
          logger: log.child({ part: 'supervisor' }),
        }),
    linuxFiles,
    paths.plannedStop,
  );
}

// Detects systemd with the check documented in sd_booted(3).
function detect(): 'systemd' | 'process' {
  return existsSync('/run/systemd/system') ? 'systemd' : 'process';
}
