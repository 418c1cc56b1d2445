export { isBackupOverdue } from './backup-overdue.js';
export { type WaitCause, waitCauses } from './conditions/causes.js';
export type { Condition, PlannedWork } from './conditions/condition.js';
export {
  conditionOf,
  degradesCluster,
  isWaitRule,
  needsOperator,
  nodesWithRepeatedOutages,
  type ProblemType,
  problemTypes,
  type WaitName,
  waitRules,
  webhookPolicy,
} from './conditions/lookup.js';
export {
  type ConditionName,
  conditionClasses,
  conditions,
  type RaisedCondition,
  raisedConditions,
  type WaitRule,
} from './conditions/table.js';
export {
  adviceMarginBytes,
  archiveMinFreeBytes,
  etcdReserveBytes,
  replayMinFreeBytes,
  restoreReserveBytes,
  snapshotReserveBytes,
} from './disk-reserves.js';
export {
  type CallerRole,
  caGeneration,
  callerRole,
  identityFromUris,
  identityUri,
  nameSchema,
} from './enrolment/identity.js';
export { decodeJoinToken, encodeJoinToken, type JoinToken, joinTokenSchema } from './enrolment/join-token.js';
export {
  agentProof,
  coordinatorProof,
  enrolmentKey,
  proofsEqual,
  tlsExporterBytes,
  tlsExporterLabel,
} from './enrolment/proof.js';
export type { DataDamage, DiskBudgetView, WorkingCopyUse } from './methods/disk-methods.js';
export type { Drain, DrainResult } from './methods/drain-methods.js';
export type { KeySelection } from './methods/history-methods.js';
export {
  type ArchiveStatus,
  type CascadeDeleteSummary,
  historyIdOf,
  historyLimits,
  isArchiveDegraded,
  isArchiveUnrestorable,
  type KeyChange,
  type KeyChangeLog,
  type RecoverableRange,
  type ReplayTarget,
} from './methods/history-methods.js';
export {
  loadReportLimits,
  type ReadLoad,
  readLoadSchema,
  type WriteLoad,
  type WriteRanking,
  writeLoadSchema,
} from './methods/load-methods.js';
export {
  type DestroyedNode,
  destroyedNodeSchema,
  destroyMarkSchema,
  logBytesMax,
} from './methods/node-methods.js';
export { type StateVersion, stateCopyBytesMax, stateVersionSchema } from './methods/state-copy-methods.js';
export { type KeptCopy, keptCopySchema, usesWorkingCopies } from './methods/work-methods.js';
export {
  type AgentMethods,
  agentMethods,
  type EnrolmentMethods,
  enrolmentMethods,
  type MembershipReport,
  membershipMethods,
} from './methods.js';
export { endOf } from './outages/member-outages.js';
export { affects, mergeOutages, type Outage } from './outages/merge-outages.js';
export {
  damagedLogText,
  type OutageRow,
  outageCauseText,
  outageEffectText,
  outageEventKind,
  outageRow,
  utcText,
} from './outages/outage-text.js';
export {
  addedResultFields,
  agentLevel,
  isBeforePreviousRelease,
  previousRelease,
} from './previous-release.js';
export {
  type Action,
  type Actions,
  commandAction,
  conditional,
  hostCommand,
  taskAction,
  waitAction,
} from './problems/action.js';
export { type CatalogId, catalogIds, problemCatalog, problemIdOf } from './problems/catalog.js';
export {
  type ClusterContext,
  editTopology,
  erasedJournalHint,
  fixLoggedError,
  freeMemory,
} from './problems/catalog-entry.js';
export { disputeSides } from './problems/data-conflicts.js';
export {
  classifyWaits,
  describeFindings,
  diagnoseMember,
  isFault,
  type MemberFinding,
} from './problems/diagnose-member.js';
export { duringDrain } from './problems/drained.js';
export { unreadableCertificateProblem, wrongPeerUrlProblem } from './problems/probed-problems.js';
export {
  actionTexts,
  type Problem,
  type ProblemParts,
  problemLines,
  problemOf,
  type Severity,
  sortBySeverity,
  type Verdict,
} from './problems/problem.js';
export {
  Fault,
  LinkError,
  replaceCoordinatorOption,
  rpcFaultCodes,
} from './rpc/faults.js';
export {
  agentPortDefault,
  closeCodes,
  linkPaths,
  metricsPaths,
  rpcLimits,
  subprotocols,
} from './rpc/limits.js';
export {
  type MethodTable,
  pemSchema,
  type RpcHandlers,
  type RpcParams,
  type RpcResult,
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
export { type BinaryChunk, fileChunkBytesMax } from './schemas/chunks.js';
export { type DependentUnitView, dependentStartMsMax } from './schemas/host/dependent-units.js';
export {
  type EtcdInstallation,
  type EtcdPackageChoice,
  etcdFileBytesMax,
  type InstalledReleaseFile,
  type InstallResult,
  installedReleaseFileSchema,
} from './schemas/host/etcd-install.js';
export type {
  FirewallPort,
  HostSecurityFacts,
  HostSecurityQuery,
  SelinuxFacts,
  SelinuxLabel,
} from './schemas/host/host-security.js';
export { type PlaintextConnections, plaintextConnectionsMax } from './schemas/host/plaintext.js';
export type {
  EndpointAddress,
  EtcdBinaryState,
  PortState,
  PreflightFacts,
  ProbeResult,
  ProbeTarget,
} from './schemas/host/preflight.js';
export { type DnsLookupResult, type DnsReport, isLocalAddress } from './schemas/host/preflight.js';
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
  type DecisionEvidence,
  dbLoadMsPerByte,
  eventsPageMax,
  type GuardResultView,
  type HealingPause,
  type HealingPolicy,
  type HealStatus,
  hashCheckDbBytesMax,
  healingPauseSchema,
  healingPolicySchema,
  type LastQuorum,
  type PeerView,
  type RaftPositionView,
  type Reachability,
  type RepairView,
  raftPositionSchema,
  type WaitReason,
} from './schemas/member/healing.js';
export {
  formatSlowness,
  highDelayMs,
  type LatencyMeasurements,
  type LeaderTransferClaim,
  type MemberLatency,
  type NodeLatency,
  type SlowCause,
  type SlownessDiagnosis,
  slowCauses,
  sortSlowMembersLast,
} from './schemas/member/latency.js';
export type {
  ConfigFilesView,
  DataDirView,
  EtcdStatusView,
  NodeObservation,
  PendingRestart,
  ServiceStateView,
} from './schemas/member/node-observation.js';
export {
  cleanShutdownDetail,
  type OutageBounds,
  type OutageCause,
  type OutageReport,
  outageCauses,
  outageLengthText,
  outageMsMin,
  outageReportRule,
  outageReportSchema,
  outageReportsMax,
  type RejectedClient,
  rejectedClientsMax,
  rejectionsPeriodMs,
  type StartDelay,
  shiftOutage,
  startDelayDetailMax,
  startDelayKinds,
  startDelaysMax,
} from './schemas/member/outages.js';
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
  type EtcdTuning,
  etcdSettingsSchema,
  etcdTuningSchema,
  type MemberSpec,
  memberSpecSchema,
} from './schemas/spec/member-spec.js';
export {
  bumpRevisionMax,
  type ClusterOperation,
  foreignBootstrapId,
  type OperationView,
  operationSchema,
  type PreviousCluster,
  previousClusterSchema,
  previousClustersMax,
  withoutForeignClusters,
} from './schemas/spec/operation.js';
export type { HostCheckResult, RehearsalResult, RehearsedSettings } from './schemas/spec/rehearsal.js';
export {
  type S3DestinationCheck,
  type S3Settings,
  s3DestinationCheckSchema,
  s3SettingsSchema,
  serializeUploadConfig,
  type UploadConfig,
  type UploadProblem,
  type UploadResult,
  type UploadStatus,
  uploadConfigSchema,
  uploadedSnapshotSchema,
  uploadProblemSchema,
  uploadStatusSchema,
} from './schemas/spec/s3.js';
export {
  clusterFromSnapshotName,
  defaultSnapshotMaxAgeMs,
  describeDefect,
  isFutureTimestamp,
  revisionFromSnapshotName,
  type SnapshotContent,
  type SnapshotDefect,
  type SnapshotPolicy,
  type SnapshotScheduleView,
  type StoredSnapshot,
  snapshotBytesMax,
  snapshotContentSchema,
  snapshotDefectSchema,
  snapshotNameSchema,
  snapshotPolicySchema,
  snapshotsToPrune,
  storedSnapshotSchema,
  storedSnapshotsMax,
  zeroedRecordSchema,
} from './schemas/spec/snapshots.js';
export {
  serializeWebhookConfig,
  type WebhookConfig,
  type WebhookDeliveryProblem,
  type WebhookDeliveryResult,
  type WebhookSettings,
  type WebhookStatus,
  webhookConfigSchema,
  webhookDeliveryResultSchema,
  webhookSecretLengthMax,
  webhookSettingsSchema,
  webhookStatusSchema,
} from './schemas/spec/webhook.js';
export { escapeControlCharacters } from './text/control-characters.js';
export { drainText } from './text/drain-text.js';
export {
  formatGuardReasons,
  formatStepMessage,
  isRefusalMessage,
  keyPrefixListLabel,
  parseStepMessage,
  refusedByGuardsMessage,
  refusedRequestMessage,
  withoutGuardNames,
} from './text/event-messages.js';
export { moveDataAsideCommand } from './text/move-aside.js';
export { comparePackageVersions, isLaterBuild } from './text/package-versions.js';
export { formatBytes, formatDuration } from './text/quantities.js';
export { selinuxFileContextPattern } from './text/selinux-file-context.js';
export { thresholds } from './thresholds.js';
export { timers } from './timers.js';
