export { ignoreErrors } from './errors/ignore-errors.js';
export { allocatePage, collectGarbage } from './files/buffers.js';
export { FileError, missingAsUndefined } from './files/file-error.js';
export type { FileStatus, Files, Owner, WriteOptions } from './files/files.js';
export { chownAndSyncTree, syncDirectory } from './files/fsync.js';
export {
  appendAt,
  readChunks,
  sha256OfFile,
  switchLink,
  syncFile,
  withFileReader,
} from './files/large-file.js';
export { linuxFiles } from './files/linux-files.js';
export { type FileSystemView, fileSystemOf } from './files/mounts.js';
export { PartialFile } from './files/partial-file.js';
export { modifiedAt } from './files/path-status.js';
export { isSafeLinkTarget, setSymlinkGuard, withSafeEntry, withSafeTarget } from './files/symlink-guard.js';
export { createUnnamedFile } from './files/temporary-file.js';
export { openGrpc } from './grpc/grpc-calls.js';
export { type GrpcCall, grpcStream } from './grpc/grpc-stream.js';
export { GrpcError, grpcStatus, ResponseTooLarge } from './grpc/grpc-wire.js';
export { openReconnectingGrpc } from './grpc/reconnecting-grpc.js';
export { type Accounts, linuxAccounts } from './host/accounts.js';
export { type Clock, observeUntil, systemClock } from './host/clock.js';
export { connectionsTo, establishedSockets, socketsOf, type TcpSocket } from './host/connections.js';
export { firstForbiddenDirectory } from './host/forbidden-directory.js';
export { type HostFacts, hostFacts, localAddresses, memoryFacts } from './host/host-facts.js';
export { diskOperations, hostLoad, volumeSpace } from './host/host-usage.js';
export { cpuWaitMs, ownCpuWaitMs, type Pressure, pressure } from './host/pressure.js';
export {
  ActivityTracker,
  type ProcessActivity,
  processActivity,
  StallWatch,
} from './host/process-progress.js';
export { type Resolution, resolveName } from './host/resolve-name.js';
export { sandboxRestrictionOn } from './host/sandbox-restriction.js';
export { acceptsConnections, freeLoopbackPorts, probeListen } from './host/tcp-ports.js';
export { type LinkChannel, withoutIpv4Prefix } from './link/link-channel.js';
export { DialError, dialLink } from './link/link-client.js';
export {
  type Admission,
  type LinkServer,
  listenLink,
  type RequestHandler,
  type ServerIdentity,
  type UpgradeRequest,
} from './link/link-server.js';
export { createLogger, type Logger, silentLogger } from './log/logger.js';
export { shareableText } from './log/redaction.js';
export { waitingForDisk } from './process/disk-wait.js';
export {
  acquireLock,
  type FileLock,
  LockedError,
  lockHolder,
  type NumberedLock,
} from './process/file-lock.js';
export {
  currentBootId,
  isSameProcess,
  lockableBytes,
  type ProcessIdentity,
  type ProcessLookup,
  processesWithArgument,
  processIdentity,
  signalProcess,
} from './process/processes.js';
export { describeResult, type ProgramResult, plainEnvironment, runProgram } from './process/run-program.js';
export { type RunningProgram, runningPrograms, userName } from './process/running-programs.js';
export {
  agentGraceSeconds,
  agentSilenceSeconds,
  bootFiles,
  bootPermitText,
  type StartVerdict,
  startVerdictText,
} from './services/boot-files.js';
export { conflictingVariables, proxyVariablesIn } from './services/excluded-variables.js';
export {
  type EtcdUnit,
  type ExitCause,
  observationAgeMsMax,
  ServiceError,
  type ServiceManager,
  type ServiceState,
} from './services/service-manager.js';
export { diskVerifiedText, readDiskVerified, startCondition } from './services/start-condition.js';
export { readStartedWith, recordStart, wouldStartWith } from './services/started-with.js';
export { contradictsStopMark, stopFiles } from './services/stop-mark.js';
export type { Throwaway, ThrowawayUnit } from './services/throwaway.js';
export { WalChecksum } from './services/wal-checksum.js';
export {
  dataDirMatchesMark,
  hasWalMark,
  readWalMark,
  type WalMark,
  walChecksumMatches,
} from './services/wal-mark.js';
export { openProcessServices } from './supervisor/services-process.js';
export { supervisedProcess } from './supervisor/supervision-record.js';
export { startThrowawayProcess } from './supervisor/throwaway-process.js';
export { type DependentUnit, type DependentUnits, dependentUnits } from './systemd/dependent-units.js';
export { etcdUnitPaths } from './systemd/install-unit.js';
export {
  type Notify,
  type NotifySettings,
  notifySettings,
  systemdNotify,
} from './systemd/service-notify.js';
export {
  type SystemdOptions,
  type SystemdServiceManager,
  systemdServices,
} from './systemd/services-systemd.js';
export { rebootHost } from './systemd/systemctl.js';
export { removeThrowawayUnit, startThrowawayUnit } from './systemd/throwaway-unit.js';
export {
  type TransientResult,
  type TransientUnit,
  type TransientUnits,
  transientUnits,
} from './systemd/transient-unit.js';
export { renderBaseUnit, renderDropIn, unitFileHead } from './systemd/unit-file.js';
export { recentUnitLines, unitLog } from './systemd/unit-journal.js';
export type { UnitReading } from './systemd/unit-reading.js';
export { reloadSystemd, type UnitSources, unitRelations, unitSources } from './systemd/unit-reading.js';
export { runTemporary, runWhileProgressing } from './temporary/run-temporary.js';
export type { Launcher, Priority, SharedPaths } from './temporary/temporary-program.js';
export { removeAbandonedUnits } from './temporary/temporary-unit.js';
export { opensslRejection, requestRejection, type TlsIdentity, type TlsRole } from './tls/handshake.js';
export { presentChains } from './tls/present-chains.js';
export { handshakeError, probeAnonymous, probeTls } from './tls/probe-tls.js';
