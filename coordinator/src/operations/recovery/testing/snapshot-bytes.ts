/** The smallest snapshot that the coordinator can read. */
import { createHash } from 'node:crypto';
import { gunzipSync } from 'node:zlib';

/** Written by `boltFile` in the etcd package: empty `key` and `meta` buckets, and cluster version 3.5.0. */
const compressed = [
  'H4sIAAAAAAACA+3cwUoCYRAA4G3VRJDw1i28CxKI9A5d6tRdZKGoNHQ9+AYS9Go9QO+w7xDLzioG4qWDwvddZgd+dmFuM8z+',
  'SVJpRix+ukVaPvSqvJHsSyNeRryI+HX9MPjsPG4SAAAA4GQd6v9bR/r/On/+ztc3xUdXJQEAAOB09ZQAAAAAAAAAAM5Wvfef',
  'bv/kr3YBrmL3f/q2WubZ4ilbLF/ms9FwPLxVNAAAADgzrW3/X930V04Byg6/HXOAMr+LewD7kd/H3KC/mw80/7z2NVsf+mJ9',
  'Y8B7lk+OnQEAAAD+wy+Yx/jhAGAAAA==',
];
const database = gunzipSync(Buffer.from(compressed.join(''), 'base64'));

export const snapshotBytes: Buffer = withChecksum(database);

/** The checksum is valid, but the buckets are out of order. */
export const damagedSnapshotBytes: Buffer = withChecksum(
  Buffer.from(database.toString('latin1').replace(/cluster(?!Version)/, 'kluster'), 'latin1'),
);

function withChecksum(bytes: Buffer): Buffer {
  return Buffer.concat([bytes, createHash('sha256').update(bytes).digest()]);
}
