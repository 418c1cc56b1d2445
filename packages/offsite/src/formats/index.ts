/** Names, schemas and file formats of off-site backups. This entry point does no I/O and loads no cryptography. */
export { parseIdentities, recipientProblem } from './age-keys.js';
export { commandWords } from './command-words.js';
export {
  CredentialProcess,
  credentialProcessError,
  type Renewal,
  renewalSchema,
} from './credential-process.js';
export {
  type Credentials,
  type CredentialsFile,
  credentialsSchema,
  parseCredentials,
} from './credentials.js';
export { type SnapshotDescription, snapshotDescriptionSchema } from './description.js';
export {
  bucketProblem,
  type Destination,
  describeDestination,
  destinationSchema,
  endpointProblem,
  prefixProblem,
  proxyProblem,
} from './destination.js';
export {
  logPrefix,
  parseSnapshotName,
  parseStateKey,
  type SnapshotNameParts,
  snapshotKeys,
  snapshotName,
  snapshotsPrefix,
  stateKey,
  statePrefix,
} from './layout.js';
export { isOffsiteError, OFFSITE_ERROR_KINDS, OffsiteError, type OffsiteErrorKind } from './offsite-error.js';
export { formatRecoveryFile, lastRecoveryText, parseRecoveryFile, type Recovery } from './recovery-file.js';
