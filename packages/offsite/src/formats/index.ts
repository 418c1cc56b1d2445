/** Names, schemas and file formats of off-site backups. This entry point does no I/O and loads no cryptography. */
export { ageRecipientProblem, parseAgeIdentities } from './age-keys.js';
export {
  CredentialProcess,
  type CredentialRenewal,
  credentialProcessError,
  credentialRenewalSchema,
} from './credential-process.js';
export {
  type Credentials,
  type CredentialsFile,
  credentialsSchema,
  parseCredentials,
} from './credentials.js';
export {
  bucketProblem,
  describeDestination,
  endpointProblem,
  prefixProblem,
  proxyProblem,
  type S3Destination,
  s3DestinationSchema,
} from './destination.js';
export {
  logPrefix,
  parseSnapshotName,
  parseStateBackupObjectKey,
  type SnapshotNameParts,
  snapshotName,
  snapshotObjectKeys,
  snapshotsPrefix,
  stateBackupObjectKey,
  stateBackupPrefix,
} from './layout.js';
export { isOffsiteError, OFFSITE_ERROR_KINDS, OffsiteError, type OffsiteErrorKind } from './offsite-error.js';
export {
  destinationLines,
  formatRecoveryFile,
  lastRecoveryText,
  parseRecoveryFile,
  type RecoveryFile,
} from './recovery-file.js';
export { type SnapshotDescription, snapshotDescriptionSchema } from './snapshot-description.js';
export { splitCommandLine } from './split-command-line.js';
