/** The S3 client, age encryption and the webhook request. Programs load this entry point on demand, with `import()`. */
export { generateIdentity, recipientOf } from './age/identity.js';
export { decrypt, encrypt } from './age/streams.js';
export * from './formats/index.js';
export { claimOwnership, foreignOwnerProblem, readOwnership } from './owner.js';
export { postJson } from './post-json.js';
export { type BucketAccess, probeBucket } from './probe.js';
export { Bucket, type BucketOptions } from './s3/bucket.js';
export type { StoredObject } from './s3/listing.js';
export {
  deleteSnapshot,
  downloadSnapshot,
  listSnapshots,
  type RemoteSnapshot,
  readDescription,
  uploadSnapshot,
} from './snapshots.js';
