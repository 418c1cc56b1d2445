/** `@etcd-agent/etcd`: etcd's rules and file formats, and clients for a single etcd endpoint. */

export type {
  Alarm,
  EtcdAdmin,
  EtcdErrorKind,
  KeyHash,
  LockOutcome,
  Member,
  MemberStatus,
} from './client/admin.js';
export { EtcdError } from './client/admin.js';
export { type AuthSettings, connectAuthClient, type EtcdAuthClient } from './client/auth-client.js';
export { compareRevisions } from './client/compare-revisions.js';
export { cancelDowngrade, connectDowngradeClient, type DowngradeClient } from './client/downgrade-client.js';
export { connectEtcd } from './client/etcd3-admin.js';
export { preloadEtcd3 } from './client/etcd3-client.js';
export { isCertificateReadFailure, isConnectFailure, isTlsFailure } from './client/etcd3-errors.js';
export { connectKeyClient } from './client/etcd3-keys.js';
export { connectForeignEtcd, type ForeignEtcdClient } from './client/foreign-client.js';
export { hashAtRevision } from './client/hash-at-revision.js';
export { clearAuthTokens, formatLogin, type Login, parseLogin } from './client/login-session.js';
export { alarmsInStatus, connectMemberClient, type EtcdReader, healthKey } from './client/member-client.js';
export type { RangePage } from './client/read-range.js';
export type { EtcdConnection } from './client/rpc.js';
export { compareKeyspaces, type KeyspaceSource } from './client/scan/compare-keyspaces.js';
export { compareMembers, type MemberHash } from './client/scan/compare-members.js';
export {
  keyPrefixOf,
  type LargestPrefixes,
  largestPrefixes,
  type PrefixUsage,
  prefixResponseBytesMax,
} from './client/scan/largest-prefixes.js';
export { isHistoryCheckDue, isHistoryUncompacted } from './client/scan/uncompacted-history.js';
export { pageBytesMax, walkKeys } from './client/scan/walk-keys.js';
export { connectSnapshotClient, type SnapshotChunk, type SnapshotClient } from './client/snapshot-client.js';
export { cipherSuiteProblems, cipherSuitesOption, usableCipherSuites } from './config/cipher-suites.js';
export { renderEtcdConf, renderInitialCluster, requiredConfVariables } from './config/conf-render.js';
export type {
  EtcdConfSettings,
  InitialClusterState,
  InitialMember,
  TlsFiles,
} from './config/conf-settings.js';
export {
  checkCompactionSettings,
  checkEtcdConfSettings,
  EtcdConfError,
  electionTimeoutMsMax,
  heartbeatsPerElectionMin,
} from './config/conf-settings.js';
export { type ConfTuning, tuningKeyOf } from './config/conf-tuning.js';
export type { EnvAssignment, EnvFile, EnvLine, EnvProblem } from './config/env-file.js';
export { parseEnvFile, quoteEnvValue, replaceEnvValues } from './config/env-file.js';
export { harmfulSettings, isOptionEnabled, typicalValueBytes } from './config/harmful-settings.js';
export { knownOptions } from './config/known-options.js';
export {
  envVariableOf,
  flagNameOf,
  formatEtcdFlag,
  optionPattern,
  reservedOptionReason,
  reservedVariables,
} from './config/options.js';
export { optionsForVersion } from './config/renamed-options.js';
export { splitUnitCommand } from './config/unit-command.js';
export type { EtcdUnit, UnitStyle } from './config/unit-style.js';
export { classifyUnit, parseUnit } from './config/unit-style.js';
export type { BackendSummary } from './disk/backend.js';
export { isMemberRemoved, readBackend } from './disk/backend.js';
export type { ReadAt } from './disk/bolt.js';
export { allocatedBytes, lastTransaction } from './disk/bolt.js';
export { BoltError } from './disk/bolt-page.js';
export { hasFounded, type Lineage, readLineage } from './disk/lineage.js';
export type { RaftMembers, RaftRole } from './disk/raft-members.js';
export { applyConfChanges, emptyRaftMembers, readSnapMembers } from './disk/raft-members.js';
export {
  changesData,
  isCompaction,
  mayBeClientWrite,
  type RaftRequest,
  type RequestedWrite,
  readRaftRequest,
} from './disk/raft-request.js';
export type { SnapshotChecksumStatus, SnapshotDigestResult } from './disk/snapshot-digest.js';
export { SnapshotDigest } from './disk/snapshot-digest.js';
export { snapshotKeys } from './disk/snapshot-keys.js';
export { type AuthTables, authSettingsOf, readAuthTables, readStoredAuth } from './disk/stored-auth.js';
export { countV2Keys } from './disk/v2-traces.js';
export type { WalMetadata } from './disk/wal.js';
export { isWalSegment, readWalMetadata, walHeadBytes, walSegmentsFrom } from './disk/wal.js';
export { type RaftEntry, WalEntryReader, type WalFiles } from './disk/wal-entries.js';
export { frameHeadBytes, readFrameHead } from './disk/wal-record.js';
export type { RaftPosition, WalPosition, WalTail } from './disk/wal-tail.js';
export { compareRaftPositions, isWalBehind, WalTailReader } from './disk/wal-tail.js';
export { type BoltOverlay, withOverlay } from './edit/append-entries.js';
export { authTablesDiffer, findLostAccess, withAddedUsers, withAuthEnabled } from './edit/edit-auth.js';
export { type EditedSnapshot, editSnapshot, type KeyEdit } from './edit/edit-snapshot.js';
export { extractKeys } from './edit/extract-keys.js';
export { emptyDatabase } from './edit/page-writer.js';
export { countVoters, evaluateHealth, type HealthVerdict, type VoterCounts } from './health.js';
export { readCompaction } from './history/compaction.js';
export {
  type AppendedEntry,
  encodeRaftAppend,
  memberRemovalEntry,
  replayBlocker,
  replayMemberName,
  salvageMemberName,
} from './history/raft-append.js';
export {
  decodeRevisionSamples,
  encodeRevisionSamples,
  type RevisionSample,
  resolveTimeToRevision,
  revisionSamplesAround,
  sampleAgeMsMax,
  type TimeResolution,
} from './history/revision-samples.js';
export {
  decodeSegment,
  encodeSegment,
  isSegmentIntact,
  type LogEntry,
  type LogSegment,
  readSegmentFile,
  segmentBytesMax,
} from './history/segment.js';
export { firstConflict, type LogPart } from './history/segment-conflict.js';
export {
  contiguousSegmentsAfter,
  type IndexRange,
  logExtent,
  mergeRanges,
  parseSegmentName,
  type SegmentName,
  segmentAtTime,
  segmentName,
  segmentNamePrefix,
} from './history/segment-names.js';
export {
  compactedRevision,
  type ScanProgress,
  type StoredChange,
  scanStoredChanges,
  scanStoredRecords,
} from './history/stored-changes.js';
export { readWalRanges } from './history/wal-ranges.js';
export type { ClusterId, MemberId } from './ids.js';
export {
  bootstrapMemberId,
  clusterId,
  clusterIdFromUint64,
  clusterIdOf,
  memberId,
  memberIdFromUint64,
} from './ids.js';
export { checkDatabase, type DatabaseVerdict } from './integrity/check-database.js';
export { type ZeroedRecord, zeroedValueDigest } from './integrity/zeroed-blocks.js';
export {
  formatZeroedKey,
  limitZeroed,
  matchRecords,
  type RecordMatch,
  writeMatcher,
  zeroedRecordId,
  zeroedWarnings,
} from './integrity/zeroed-evidence.js';
export type {
  GuardedPut,
  KeyClient,
  KeyMetadata,
  KeyPage,
  KeyValue,
  LeaseReader,
  StoredKey,
} from './keys/key-client.js';
export { leaseMapKey } from './keys/key-client.js';
export type { KeyRange } from './keys/key-range.js';
export {
  agentKeyPrefix,
  applicationKeyRanges,
  compareKeys,
  isInRange,
  keyAfter,
  prefixRange,
  singleKeyRange,
} from './keys/key-range.js';
export { decodeLatin1, decodeUtf8, formatKey } from './keys/key-text.js';
export * as kubernetes from './kubernetes/index.js';
export { defaultRegistryRoots } from './kubernetes/key-layout.js';
export { type HistogramTotals, type LatencyMetrics, parseLatencyMetrics } from './latency-metrics.js';
export type { ProcessExit } from './logs/classify-exits.js';
export { classifyExits } from './logs/classify-exits.js';
export type { CorruptionCode, ExitCause, OtherExitCause } from './logs/exit-patterns.js';
export { isCorruption } from './logs/exit-patterns.js';
export { failedLogins } from './logs/failed-logins.js';
export { exitMessage } from './logs/log-lines.js';
export {
  type RejectedConnections,
  type RejectionReason,
  rejectedConnections,
} from './logs/rejected-connections.js';
export { type SlowRead, slowReads } from './logs/slow-reads.js';
export {
  findPatroniClusters,
  type PatroniMember,
  type PatroniSearch,
  type RunningPatroni,
} from './patroni/find-patroni.js';
export { type ApplicationFacts, readApplications } from './patroni/read-applications.js';
export {
  fixedPatroniReleases,
  predatesPatroniFixes,
  recommendedPatroniReleases,
  renewalRequiresLogin,
} from './patroni/releases.js';
export { encodeMessage, MalformedDataError, ProtobufMessage } from './protobuf.js';
export { failureTolerance, hasQuorum, quorum } from './quorum.js';
export { type QuorumProbe, type QuorumProgress, type QuorumState, trackQuorum } from './quorum-state.js';
export {
  canBeLockKey,
  controlsPostgres,
  isKubernetesKey,
  isStolonClusterData,
  isStolonKey,
  parseJsonObject,
  patroniPrefix,
  stolonKeyOfKeeper,
} from './review/applications.js';
export { LeasedKeyReader } from './review/leased-key-reader.js';
export {
  leasedKeyBytes,
  leasedKeyBytesMax,
  leasedKeysMax,
  type SnapshotScan,
  type SnapshotScanQuery,
  scanSnapshot,
  valueDigest,
} from './review/scan-snapshot.js';
export * as salvage from './salvage/index.js';
export { possibleWrites } from './salvage/match-base.js';
export { hasWalHole } from './salvage/wal-hole.js';
export { boltFile } from './testing/bolt-writer.js';
export { elfArchitecture, elfHeadBytes } from './versions/elf.js';
export {
  alarmSkipsPermissions,
  dataDiskBytesMin,
  defragBytesNeeded,
  defragDefect,
  defragMsMax,
  effectiveQuota,
  extraTimeoutMsForSize,
  freeInodesMin,
  isDefragPauseNoticeable,
  laggingMembers,
  onlineDefragRisks,
  quotaFullRatio,
  restartDuringAlarmRisk,
  timeoutMsForSize,
  walDiskBytesMin,
} from './versions/space-rules.js';
export { architectureVariables, renderArchitectureConf } from './versions/unsupported-arch.js';
export type {
  EtcdMinor,
  EtcdVersion,
  MinorFeatures,
  VersionFeatures,
  VersionSupport,
} from './versions/versions.js';
export {
  abortsRequestsOnShutdown,
  authFixedIn,
  checkVersionSupport,
  compareVersions,
  describeKnownMinors,
  divergesWithAuth,
  featuresOf,
  isAtLeast,
  isKnownMinor,
  isOlderMinor,
  leaseRevocationFixedIn,
  losesWritesInCrash,
  memberListAccess,
  minorOf,
  minVersionsForUpgrade,
  offersTripleDes,
  parseEtcdVersion,
  recommendedVersion,
  skipsMinor,
} from './versions/versions.js';
