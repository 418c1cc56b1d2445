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
export { cancelDowngrade, connectDowngrade, type DowngradeClient } from './client/downgrade-client.js';
export { connectEtcd } from './client/etcd3-admin.js';
export { preloadEtcd3 } from './client/etcd3-client.js';
export { isConnectFailure } from './client/etcd3-errors.js';
export { connectKeys } from './client/etcd3-keys.js';
export { connectForeign, type ForeignClient } from './client/foreign-client.js';
export { hashAt } from './client/hash-at.js';
export { forgetTokens, type Login, loginText, parseLogin } from './client/login-session.js';
export { connectReader, type EtcdReader, healthKey } from './client/member-reader.js';
export type { RangePage } from './client/read-range.js';
export type { EtcdConnection } from './client/rpc.js';
export {
  type LargestPrefixes,
  largestPrefixes,
  type PrefixUsage,
  prefixAnswerBytesMax,
  prefixOf,
} from './client/scan/largest-prefixes.js';
export { pageBytesMax, walkKeys } from './client/scan/walk-keys.js';
export { connectSnapshots, type SnapshotChunk, type SnapshotClient } from './client/snapshot-client.js';
export { cipherSuiteProblems, cipherSuitesOption, usableSuites } from './config/cipher-suites.js';
export { renderEtcdConf, renderInitialCluster, requiredConfVariables } from './config/conf-render.js';
export type {
  EtcdConfSettings,
  InitialClusterState,
  InitialMember,
  TlsFiles,
} from './config/conf-settings.js';
export {
  checkCompaction,
  checkSettings,
  EtcdConfError,
  electionTimeoutMsMax,
  heartbeatsPerElectionMin,
} from './config/conf-settings.js';
export { type ConfTuning, tuningKeyOf } from './config/conf-tuning.js';
export type { EnvAssignment, EnvFile, EnvLine, EnvProblem } from './config/env-file.js';
export { parseEnvFile, quoteEnvValue, replaceValues } from './config/env-file.js';
export { harmfulSettings, isOptionEnabled, typicalValueBytes } from './config/harmful-settings.js';
export { knownOptions } from './config/known-options.js';
export {
  flagNameOf,
  flagOf,
  optionPattern,
  reservedVariables,
  variableOf,
  whyReserved,
} from './config/options.js';
export { optionsFor } from './config/renamed-options.js';
export type { EtcdUnit, UnitStyle } from './config/unit-style.js';
export { classifyUnit, parseUnit } from './config/unit-style.js';
export { commandWords } from './config/unit-words.js';
export type { Backend } from './disk/backend.js';
export { isRemovedIn, readBackend } from './disk/backend.js';
export type { ReadAt } from './disk/bolt.js';
export { allocatedBytes, BoltError, checkPages, lastTransaction } from './disk/bolt.js';
export { databaseDamage } from './disk/database-damage.js';
export type { RaftMembers, RaftRole } from './disk/raft-members.js';
export { membersAfter, noMembers, readSnapMembers } from './disk/raft-members.js';
export {
  changesData,
  isCompaction,
  type RaftRequest,
  type RequestedWrite,
  readRaftRequest,
} from './disk/raft-request.js';
export type { SnapshotChecksum, SnapshotSum } from './disk/snapshot-digest.js';
export { SnapshotDigest } from './disk/snapshot-digest.js';
export { snapshotKeys } from './disk/snapshot-keys.js';
export { readStoredAuth } from './disk/stored-auth.js';
export { countV2Keys } from './disk/v2-traces.js';
export type { WalMetadata } from './disk/wal.js';
export { isWalSegment, readWalMetadata, segmentsFrom, walHeadBytes } from './disk/wal.js';
export { type RaftEntry, WalEntryReader, type WalFiles } from './disk/wal-entries.js';
export { frameHeadBytes, readFrameHead } from './disk/wal-record.js';
export type { RaftPosition, WalPosition, WalTail } from './disk/wal-tail.js';
export { comparePositions, isBehind, WalTailReader } from './disk/wal-tail.js';
export { type Overlay, withOverlay } from './edit/append-entries.js';
export { type EditedSnapshot, editSnapshot, type KeyEdit } from './edit/edit-snapshot.js';
export { extractKeys } from './edit/extract-keys.js';
export { countVoters, type Verdict, type VoterCounts, verdictOf } from './health.js';
export { readCompaction } from './history/compaction.js';
export {
  type AppendedEntry,
  encodeAppend,
  removalEntry,
  replayMemberName,
  replayObjection,
} from './history/raft-append.js';
export {
  decodeSamples,
  earlyMsMax,
  encodeSamples,
  type RevisionSample,
  resolveTime,
  samplesAround,
  type TimeResolution,
} from './history/samples.js';
export {
  decodeSegment,
  encodeSegment,
  isSegmentIntact,
  type LogEntry,
  type Segment,
  segmentBytesMax,
} from './history/segment.js';
export {
  type IndexRange,
  logExtent,
  mergeRanges,
  parseSegmentName,
  type SegmentName,
  segmentAtTime,
  segmentName,
  segmentNamePrefix,
  unbrokenAfter,
} from './history/segment-names.js';
export {
  compactedRevision,
  type StoredChange,
  scanStoredChanges,
  scanStoredRecords,
} from './history/stored-changes.js';
export type { ClusterId, MemberId } from './ids.js';
export {
  bootstrapMemberId,
  clusterId,
  clusterIdFromUint64,
  clusterIdOf,
  memberId,
  memberIdFromUint64,
} from './ids.js';
export type {
  GuardedPut,
  KeyClient,
  KeyMetadata,
  KeyPage,
  KeyValue,
  LeaseReader,
  StoredKey,
} from './keys/key-client.js';
export { leasedKey } from './keys/key-client.js';
export type { KeyRange } from './keys/key-range.js';
export {
  applicationKeyRanges,
  compareKeys,
  isInRange,
  keyAfter,
  ownKeyPrefix,
  prefixRange,
} from './keys/key-range.js';
export { keyText, latin1, utf8 } from './keys/key-text.js';
export * as kubernetes from './kubernetes/index.js';
export type { ProcessExit } from './logs/classify-exits.js';
export { classifyExits } from './logs/classify-exits.js';
export type { CorruptionCode, ExitCause, OtherExitCause } from './logs/exit-patterns.js';
export { describeExitCause, isCorruption } from './logs/exit-patterns.js';
export { exitMessage } from './logs/log-lines.js';
export { type SlowRead, slowReads } from './logs/slow-reads.js';
export { encodeMessage, Malformed } from './protobuf.js';
export { hasQuorum, quorum, tolerates } from './quorum.js';
export { type QuorumProbe, type QuorumState, type QuorumTrack, trackQuorum } from './quorum-state.js';
export { boltFile } from './testing/bolt-writer.js';
export { elfArchitecture, elfHeadBytes } from './versions/elf.js';
export {
  alarmSkipsPermissions,
  dataDiskBytesMin,
  defragBytesNeeded,
  defragDefect,
  defragMsMax,
  effectiveQuota,
  fullRatio,
  isPauseNoticeable,
  lagging,
  onlineDefragRisks,
  restartDuringAlarmRisk,
  walDiskBytesMin,
  workMsFor,
  workMsMax,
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
  authFixedIn,
  checkVersionSupport,
  compareVersions,
  divergesWithAuth,
  featuresOf,
  isAtLeast,
  isOlderMinor,
  minorOf,
  parseEtcdVersion,
  skipsMinor,
  upgradeFloors,
} from './versions/versions.js';
export { parseVitals, type Timing, type Vitals } from './vitals.js';
