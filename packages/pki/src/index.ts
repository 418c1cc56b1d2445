/**
 * Verifies certificates, and creates PEM certificates from cfssl-style settings. This package does no file or network
 * I/O. It is the only package that uses node-forge.
 */

export {
  type CfsslConfigJson,
  type CsrJson,
  readCfsslConfigJson,
  readCsrJson,
  type SigningProfile,
} from './cfssl/cfssl-json.js';
export {
  commonNameSchema,
  expirySchema,
  hostSchema,
  keyRequestSchema,
  subjectNameSchema,
  usageSchema,
} from './cfssl/cfssl-schemas.js';
export { certificatePem } from './encoding/pem.js';
export {
  type CertificateLifetime,
  classifyExpiry,
  type ExpiryStatus,
  expiryMsMax,
  expiryMsMin,
  expiryUrgentFromMs,
  isDueForRenewal,
  parseExpiry,
} from './fields/expiry.js';
export { hostProblems, parseSanHost, type SanHost } from './fields/hosts.js';
export { generateKey, isLeafKey, isPrivateKey, type KeyRequest, toPkcs8 } from './fields/key.js';
export { type Subject, type SubjectName, subjectProblems } from './fields/subject.js';
export { isKeyUsage, type KeyUsage, knownKeyUsages } from './fields/usages.js';
export { type Authority, createAuthority, crossCertify, renewAuthority } from './issue/authority.js';
export { type CsrPublicKey, createCsr, readCertificateRequest } from './issue/certificate-request.js';
export { type IssueCertificateInput, issueCertificate } from './issue/issue.js';
export {
  createRevocationList,
  revokedSerials,
  serialsOf,
} from './issue/revocation-list.js';
export { PkiError, type PkiErrorCode, type PkiProblem } from './pki-error.js';
export { type AuthorityProblem, authorityProblems, signatureProblem } from './read/authority-problems.js';
export { isCertificateFile, isIntactCaBundle, isIntactChain, isKeyPair } from './read/damage.js';
export { decodeCertificateFile, decodeKeyFile } from './read/file-formats.js';
export {
  type Certificate,
  certificateName,
  certificateSha256,
  coversHost,
  keyMatches,
  readCertificate,
  splitCertificates,
} from './read/read-certificate.js';
export {
  type ChainFault,
  type ChainVerdict,
  chainToRoot,
  isIssuedBy,
  verifyChain,
} from './read/verify-chain.js';
