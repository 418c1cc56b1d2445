export { isBackupOverdue, snapshotGracePeriods } from './backup-overdue.js';
export { archiveFloorBytes, etcdReserveBytes, replayFloorBytes, snapshotReserveBytes } from './disk-needs.js';
export {
  type CallerRole,
  caGeneration,
  callerRole,
  identityOf,
  identityUri,
  nameSchema,
} from './enrolment/identity.js';
export { decodeToken, encodeToken, type JoinToken, joinTokenSchema } from './enrolment/join-token.js';
export {
  agentProof,
  coordinatorProof,
  enrolmentKey,
  exporterBytes,
  exporterLabel,
  proofsEqual,
} from './enrolment/proof.js';
export type { DiskBudgetView } from './methods/disk-methods.js';
export {
  type ArchiveStatus,
  type CascadeSummary,
  historyLimits,
  historyOf,
  isArchiveDegraded,
  isArchiveUnrestorable,
  type KeyChange,
  type KeyLog,
  type Recoverable,
  type ReplayTarget,
} from './methods/history-methods.js';
export {
  loadLimits,
  type ReadLoad,
  readLoadSchema,
  type WriteLoad,
  type WriteRanking,
  writeLoadSchema,
} from './methods/load-methods.js';
export { logBytesMax } from './methods/node-methods.js';
export {
  type AgentMethods,
  agentMethods,
  type EnrolmentMethods,
  enrolmentMethods,
} from './methods.js';
export { Fault, faultCodes, ignoreUnknownMethod, LinkError, replaceCoordinatorOption } from './rpc/faults.js';
export { agentPortDefault, closeCodes, limits, linkPaths, metricsPaths, subprotocols } from './rpc/limits.js';
export {
  type Handlers,
  type MethodTable,
  type Params,
  pemSchema,
  type ResultOf,
} from './rpc/method-table.js';
export { type RpcClient, rpcClient, serveRpc } from './rpc/rpc.js';
export {
  type CertificateUse,
  caNames,
  certificateUse,
  clientCertificateName,
  currentCertificateName,
  type Revocations,
  revocationsSchema,
  serialSchema,
} from './schemas/certificates.js';
export { type DependentView, dependentStartMsMax } from './schemas/host/dependent-units.js';
export {
  type EtcdInstallation,
  etcdFileBytesMax,
  type InstalledFile,
  type InstallResult,
  installedFileSchema,
  type PackageChoice,
} from './schemas/host/etcd-install.js';
export type {
  FirewallPort,
  SecurityFacts,
  SecurityQuery,
  SelinuxFacts,
  SelinuxLabel,
} from './schemas/host/host-security.js';
export { connectionsMax, type PlaintextConnections } from './schemas/host/plaintext.js';
export type {
  EndpointAddress,
  EtcdProgram,
  PortState,
  PreflightFacts,
  ProbeResult,
  ProbeTarget,
} from './schemas/host/preflight.js';
export { type DnsReport, isLocalAddress, type NameLookup } from './schemas/host/preflight.js';
export { type RewrittenFile, rewrittenSettingsMax } from './schemas/host/rewritten-files.js';
export {
  type DiskReport,
  type ReportedMember,
  reportedMembersMax,
  reportedQuarantinesMax,
} from './schemas/member/disk-report.js';
export {
  type AgentEvent,
  agentEventSchema,
  comparedBytesMax,
  type Evidence,
  eventsPageMax,
  type GuardView,
  type HealingPolicy,
  type HealStatus,
  healingPolicySchema,
  loadMsPerByte,
  type Pause,
  type PeerView,
  type Position,
  pauseSchema,
  positionSchema,
  type Reachability,
  type RepairView,
  type Waiting,
} from './schemas/member/healing.js';
export {
  highDelayMs,
  type LatencyFigures,
  type MemberLatency,
  type NodeLatency,
  type SlowCause,
  type Slowness,
  slowCauses,
  slowLast,
  slownessText,
  type TransferClaim,
} from './schemas/member/latency.js';
export { needsPerson } from './schemas/member/needs-person.js';
export type {
  DataDirView,
  EtcdView,
  FilesView,
  NodeObservation,
  PendingRestart,
  ServiceStateView,
} from './schemas/member/node-observation.js';
export {
  type WaitCause,
  type WaitName,
  type WaitRule,
  waitCauses,
  waitRules,
} from './schemas/member/waits.js';
export { type BinaryPiece, type Piece, pieceBytesMax } from './schemas/pieces.js';
export {
  hexIdSchema,
  instantSchema,
  pathSchema,
  portSchema,
  sha256Schema,
  uint64Schema,
} from './schemas/scalars.js';
export type {
  AdoptionStatus,
  ExistingCertificate,
  ExistingMember,
  ExistingTls,
  HostInspection,
  RunningEtcd,
  TakeoverCheck,
} from './schemas/spec/adoption.js';
export {
  type MaintenancePolicy,
  type MaintenanceWindow,
  maintenancePolicySchema,
  timeOfDayPattern,
  weekdays,
} from './schemas/spec/maintenance-policy.js';
export {
  etcdSettingsSchema,
  type MemberSpec,
  memberSpecSchema,
  type Tuning,
  tuningSchema,
} from './schemas/spec/member-spec.js';
export {
  bumpRevisionMax,
  type ClusterOperation,
  type OperationView,
  operationSchema,
  type PreviousCluster,
  previousClusterSchema,
  previousClustersMax,
} from './schemas/spec/operation.js';
export type { HostCheck, RehearsalResult, RehearsedSettings } from './schemas/spec/rehearsal.js';
export {
  type DestinationCheck,
  destinationCheckSchema,
  type S3Settings,
  s3SettingsSchema,
  type UploadConfig,
  type UploadedSnapshot,
  type UploadProblem,
  type UploadResult,
  type UploadStatus,
  uploadConfigSchema,
  uploadConfigText,
  uploadedSnapshotSchema,
  uploadProblemSchema,
  uploadStatusSchema,
} from './schemas/spec/s3.js';
export {
  isFromFuture,
  type SnapshotContent,
  type SnapshotPolicy,
  type SnapshotScheduleView,
  type StoredSnapshot,
  snapshotBytesMax,
  snapshotCluster,
  snapshotContentSchema,
  snapshotNameSchema,
  snapshotPolicySchema,
  snapshotsToPrune,
  storedSnapshotSchema,
  storedSnapshotsMax,
} from './schemas/spec/snapshots.js';
export {
  type DeliveryProblem,
  type DeliveryResult,
  deliveryResultSchema,
  type WebhookConfig,
  type WebhookSettings,
  type WebhookStatus,
  webhookConfigSchema,
  webhookConfigText,
  webhookSecretLengthMax,
  webhookSettingsSchema,
  webhookStatusSchema,
} from './schemas/spec/webhook.js';
export {
  formatGuardReasons,
  isRefusalMessage,
  parseStepMessage,
  prefixListIntro,
  refusedByGuardsMessage,
  refusedRequestMessage,
  stepMessage,
  withoutGuardNames,
} from './text/event-messages.js';
export { fileContextPattern } from './text/file-context.js';
export { sizeText, timeText } from './text/quantities.js';
export { timers } from './timers.js';
