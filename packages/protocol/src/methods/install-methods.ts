/** RPC methods for installing etcd. */
import * as z from 'zod';
import { defineMethods } from '../rpc/method-table.js';
import { binaryChunkSchema, bytesReceivedSchema } from '../schemas/chunks.js';
import {
  etcdFileBytesMax,
  etcdInstallationSchema,
  installResultSchema,
} from '../schemas/host/etcd-install.js';
import { sha256Schema } from '../schemas/scalars.js';

/** If set, the uploaded etcd is installed alongside the running one and is activated only by a later `etcd.restart`. */
const forLaterSchema = z.literal(true).optional();

const announcedEtcdFile = z.strictObject({
  sha256: sha256Schema,
  bytes: z.int().min(1).max(etcdFileBytesMax),
  forLater: forLaterSchema,
});

export const installMethods = defineMethods({
  /** Reports which etcd version is installed and which installation methods are available. */
  'install.look': { roles: ['coordinator'], params: z.strictObject({}), result: etcdInstallationSchema },
  /**
   * Starts or resumes the upload of an etcd release. Returns the number of bytes already received; send the next chunk
   * from that offset. Deletes any other uploads that were never installed. Fails if installation is not allowed or
   * there is not enough disk space.
   */
  'install.beginBinary': { roles: ['coordinator'], params: announcedEtcdFile, result: bytesReceivedSchema },
  /** Appends a chunk to the upload and syncs it to disk before responding. A chunk with the wrong offset is ignored. */
  'install.binaryPiece': { roles: ['coordinator'], params: binaryChunkSchema, result: bytesReceivedSchema },
  /** Verifies the uploaded release, then extracts and activates the etcd, etcdctl and etcdutl binaries. Idempotent. */
  'install.file': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, forLater: forLaterSchema }),
    result: installResultSchema,
  },
  /** Installs the distribution's etcd package without starting etcd. Can take minutes. Idempotent. */
  'install.package': { roles: ['coordinator'], params: z.strictObject({}), result: installResultSchema },
});
