export { fallBackTo, ignoreErrors } from './errors/ignore-errors.js';
export { allocatePage, collectGarbage, trackGarbageBytes } from './files/buffers.js';
export { FileError, missingAsUndefined, oldestPendingPath } from './files/file-error.js';
export type { FileOwner, FileStatus, Files, WriteOptions } from './files/files.js';
export { chownAndSyncTree, syncDirectory } from './files/fsync.js';
export {
  DirectoryUnavailableError,
  type FileGate,
  gatedCall,
  gatedFiles as linuxFiles,
  gatedWork,
  setFileGate,
} from './files/gate/file-gate.js';
export {
  appendAt,
  readChunks,
  replaceSymlink,
  sha256OfFile,
  syncFile,
  withFileReader,
} from './files/large-file.js';
export { isOnLocalDisk } from './files/local-disk.js';
export {
  type FileSystemInfo,
  fileSystemOf,
  isWithinDirectory,
  type Mount,
  mayBeSameFileSystem,
  mountAt,
  mountPointIn,
  readMounts,
  unmountedInFstab,
} from './files/mounts.js';
export { isOwnPath } from './files/ownership/own-paths.js';
export { PartialFile } from './files/partial-file.js';
export { modifiedAt, nearestExistingPath } from './files/path-status.js';
export {
  isSafeLinkTarget,
  setSymlinkGuard,
  withSymlinkSafeEntry,
  withSymlinkSafeTarget,
} from './files/symlink-guard.js';
export {
  createUnnamedFile,
  openForReading,
  type ReadableFile,
  statFile,
  statFileSync,
  streamFile,
  type UnnamedFile,
} from './files/unnamed-file.js';
export { openGrpcClient } from './grpc/grpc-client.js';
export { type GrpcCall, grpcStream } from './grpc/grpc-stream.js';
export { GrpcError, grpcStatus } from './grpc/grpc-wire.js';
export { openReconnectingGrpc } from './grpc/reconnecting-grpc.js';
export { type Accounts, linuxAccounts } from './host/accounts.js';
export { type Clock, observeUntil, systemClock } from './host/clock.js';
export { connectionsTo, establishedSockets, socketsOf, type TcpSocket } from './host/connections.js';
export { firstForbiddenDirectory } from './host/forbidden-directory.js';
export { type HostFacts, hostFacts, localAddresses, memoryFacts } from './host/host-facts.js';
export { diskOperations, hostLoad, volumeSpace } from './host/host-usage.js';
export { cpuWaitMs, ownCpuWaitMs, type ResourcePressure, readResourcePressure } from './host/pressure.js';
export { type DirectoryProbe, probeDirectory } from './host/probe-directory.js';
export {
  ActivityTracker,
  type ProcessActivity,
  processActivity,
  processUsage,
  StallWatchdog,
} from './host/process-progress.js';
export { type DnsResolution, resolveName } from './host/resolve-name.js';
export { sandboxRestrictionOn } from './host/sandbox-restriction.js';
export { acceptsConnections, freeLoopbackPorts, probeListen } from './host/tcp-ports.js';
export { type LinkChannel, withoutIpv4Prefix } from './link/link-channel.js';
export { DialError, dialLink } from './link/link-client.js';
export {
  type LinkAdmission,
  type LinkServer,
  listenLink,
  type RequestHandler,
  type ServerIdentity,
  type UpgradeRequest,
} from './link/link-server.js';
export { journalPrefix } from './log/journal-priority.js';
export { createLogger, type Logger, silentLogger } from './log/logger.js';
export { redactForSharing } from './log/redaction.js';
export { blockedThreads, completedWrites, findTaskInDiskWait } from './process/disk-wait.js';
export {
  acquireLock,
  DamagedLockError,
  type FileLock,
  LockedError,
  type LockHolder,
  lockHolder,
  type NumberedLock,
} from './process/file-lock.js';
export {
  currentBootId,
  isSameProcess,
  memlockLimitBytes,
  type ProcessIdentity,
  type ProcessLookup,
  processesWithArgument,
  processIdentity,
  signalProcess,
} from './process/processes.js';
export {
  describeProgramResult,
  lastOutputLines,
  minimalEnvironment,
  type ProgramResult,
  type RunOptions,
  runProgram,
} from './process/run-program.js';
export { type RunningProgram, runningPrograms, userName } from './process/running-programs.js';
export { spawnChild } from './process/spawn-child.js';
export {
  agentGraceSeconds,
  agentUnresponsiveSeconds,
  bootFilePaths,
  bootPermitText,
  type StartVerdict,
  startVerdictText,
} from './services/boot-files.js';
export {
  damageOverrideFile,
  databaseCheckKillSeconds,
  databaseCheckPaths,
  databaseCheckSeconds,
} from './services/database-check.js';
export { conflictingVariables, proxyVariablesIn } from './services/excluded-variables.js';
export { type ServiceExit, serviceExitsMax } from './services/exit-log.js';
export {
  type EtcdUnit,
  type ExitCause,
  observationAgeMsMax,
  ServiceError,
  type ServiceManager,
  type ServiceState,
} from './services/service-manager.js';
export { diskVerifiedText, readDiskVerified, startCondition } from './services/start-condition.js';
export { nextStartupConfig, readStartupConfig, recordStartupConfig } from './services/startup-config.js';
export { contradictsStopMark, readStopMark, stopMarkPaths } from './services/stop-mark.js';
export { WalChecksum } from './services/wal-checksum.js';
export {
  dataDirMatchesMark,
  hasWalMark,
  readWalMark,
  type WalMark,
  walChecksumMatches,
} from './services/wal-mark.js';
export { openProcessServices } from './supervisor/services-process.js';
export { findSupervisedProcess } from './supervisor/supervision-record.js';
export { type DependentUnit, type DependentUnits, dependentUnits } from './systemd/dependent-units.js';
export { readInheritedSettings } from './systemd/inherited-settings.js';
export { etcdUnitPaths } from './systemd/install-unit.js';
export {
  type NotifyDelivery,
  type NotifyMessage,
  type NotifySettings,
  notifySettings,
  type ServiceNotifier,
  systemdNotify,
} from './systemd/service-notify.js';
export {
  type SystemdOptions,
  type SystemdServiceManager,
  systemdServices,
} from './systemd/services-systemd.js';
export { rebootHost } from './systemd/systemctl.js';
export {
  type TransientUnit,
  type TransientUnitResult,
  type TransientUnits,
  transientUnits,
} from './systemd/transient-unit.js';
export type { LoadedUnitConfig } from './systemd/unit-config.js';
export { reloadSystemd, type UnitSources, unitRelations, unitSources } from './systemd/unit-config.js';
export { renderBaseUnit, renderDropIn, renderUnitScript, unitFileHeader } from './systemd/unit-file.js';
export { readUnitLog, recentUnitFailures, recentUnitLines } from './systemd/unit-journal.js';
export { isInputCopied } from './temporary/grant-path-access.js';
export {
  firstChangeableEntry,
  mayRunAsRoot,
  nobodyUser,
  selinuxBinariesDirectory,
  sharedBinariesDirectory,
} from './temporary/root-trust.js';
export { runTemporaryProgram, runVersionQuery, runWithStallTimeout } from './temporary/run-temporary.js';
export type {
  LaunchedProgram,
  LauncherConfig,
  ProcessPriority,
  SharedPaths,
} from './temporary/temporary-program.js';
export { removeAbandonedUnits } from './temporary/temporary-unit.js';
export { startChainTestServer } from './tls/chain-test-server.js';
export {
  mutualTlsRequestError,
  opensslHandshakeError,
  type TlsIdentity,
  type TlsRole,
} from './tls/handshake.js';
export { handshakeError, probeAnonymousTls, probeTls } from './tls/probe-tls.js';
