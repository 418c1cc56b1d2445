/** The S3 client, its HTTP transport and age encryption. Programs load this entry point on demand, with `import()`. */
export { ageRecipientOf, generateAgeIdentity } from './age/identity.js';
export { decrypt, encrypt } from './age/streams.js';
export * from './formats/index.js';
export { claimOwnership, foreignOwnerProblem, readOwnership } from './owner.js';
export { type BucketAccess, probeBucket } from './probe.js';
export { Bucket, type BucketOptions } from './s3/bucket.js';
export { type HttpRoute, HttpRouteAgent } from './s3/connection.js';
export { type HttpResponse, readUpTo, sendHttpRequest } from './s3/http-request.js';
export type { StoredObject } from './s3/listing.js';
export {
  deleteSnapshot,
  downloadSnapshot,
  listSnapshots,
  markSnapshotDefective,
  type RemoteSnapshot,
  readSnapshotDescription,
  uploadSnapshot,
} from './snapshots.js';
