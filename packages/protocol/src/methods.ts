/**
 * The agent's RPC methods, with their parameters, results and allowed roles. There is no method for running arbitrary
 * commands, and none may be added.
 */
import * as z from 'zod';
import { nameSchema } from './enrolment/identity.js';
import { defineMethods, pemSchema } from './rpc/method-table.js';
import { adoptionStatusSchema, takeoverCheckSchema } from './schemas/adoption.js';
import { diskReportSchema, reportedMemberSchema } from './schemas/disk-report.js';
import { dnsReportSchema } from './schemas/dns.js';
import { etcdFileBytesMax, etcdInstallationSchema, installResultSchema } from './schemas/etcd-install.js';
import { existingMemberSchema, existingTlsSchema } from './schemas/existing-tls.js';
import {
  agentEventSchema,
  eventsPageMax,
  guardViewSchema,
  healStatusSchema,
  pauseSchema,
  peerViewSchema,
} from './schemas/healing.js';
import { securityFactsSchema, securityQuerySchema } from './schemas/host-security.js';
import { hexIdSchema, instantSchema, sha256Schema } from './schemas/ids.js';
import { etcdOptionsSchema, memberSpecSchema } from './schemas/member-spec.js';
import { dataDirSchema, nodeObservationSchema } from './schemas/node-observation.js';
import { operationViewSchema } from './schemas/operation.js';
import { pieceSchema, receivedSchema } from './schemas/pieces.js';
import { plaintextConnectionsSchema } from './schemas/plaintext.js';
import {
  preflightBeginSchema,
  preflightFactsSchema,
  probeNonce,
  probeResultSchema,
  probeTargetSchema,
  walDirectoriesSchema,
  walFactsSchema,
} from './schemas/preflight.js';
import { hostCheckSchema, rehearsalResultSchema, rehearsedSettingsSchema } from './schemas/rehearsal.js';
import { revocationsSchema } from './schemas/revocations.js';
import { rewrittenFileSchema } from './schemas/rewritten-files.js';
import { hostInspectionSchema } from './schemas/running-etcd.js';
import {
  destinationCheckSchema,
  uploadConfigSchema,
  uploadResultSchema,
  uploadStatusSchema,
} from './schemas/s3.js';
import {
  snapshotBytesMax,
  snapshotScheduleSchema,
  storedSnapshotSchema,
  storedSnapshotsMax,
} from './schemas/stored-snapshots.js';
import { deliveryResultSchema, webhookConfigSchema, webhookStatusSchema } from './schemas/webhook.js';

/**
 * Maximum grace period that `defrag.announce` accepts. This is long enough to defragment an 8 GB database on a slow
 * disk.
 */
const announceMsMax = 2 * 60 * 60 * 1_000;

/** Selects an etcd binary: the SHA-256 of an installed file, or `package` for the distribution's etcd. */
const etcdChoiceSchema = z.union([sha256Schema, z.literal('package')]);
/** If set, the uploaded etcd is installed alongside the running one and is activated only by a later `etcd.restart`. */
const forLaterSchema = z.literal(true).optional();

/** `name:password` and a newline. */
const etcdLoginSchema = z.strictObject({
  login: z
    .string()
    .regex(/^[\w-]{1,64}:[!-~]{16,72}\n$/)
    .nullable(),
});

const namePart = z.string().max(128).optional();
const nodeCertificatesSchema = z.strictObject({
  etcdCa: pemSchema,
  etcd: pemSchema,
  peerCa: pemSchema,
  peer: pemSchema,
  client: pemSchema.optional(),
});

const runningMemberSchema = z.strictObject({ memberId: hexIdSchema, version: z.string().max(64) });

const namedSchema = z.strictObject({
  subject: z.strictObject({
    CN: z.string().max(256),
    names: z
      .array(z.strictObject({ C: namePart, ST: namePart, L: namePart, O: namePart, OU: namePart }))
      .max(16)
      .readonly(),
  }),
  hosts: z.array(z.string().max(253)).max(64).readonly(),
});

const keyRequest = z.discriminatedUnion('algo', [
  z.strictObject({
    algo: z.literal('rsa'),
    size: z.union([z.literal(2048), z.literal(3072), z.literal(4096)]),
  }),
  z.strictObject({ algo: z.literal('ecdsa'), size: z.union([z.literal(256), z.literal(384)]) }),
]);

/** Maximum bytes of log text per response. After JSON escaping, the response can be several times this size. */
export const logBytesMax = 512 * 1024;

export const agentMethods = defineMethods({
  /**
   * Returns the agent's identity, version and spec generation. This is the coordinator's first call on every
   * connection. Receiving the call proves that enrolment succeeded, so the agent also invalidates its join token.
   */
  'agent.hello': {
    roles: ['coordinator'],
    params: z.strictObject({ coordinatorVersion: z.string() }),
    result: z.strictObject({
      cluster: nameSchema,
      node: nameSchema,
      version: z.string(),
      /** The agent's wall-clock time when it responded. */
      now: instantSchema,
      /** The highest spec generation that the agent has received, or 0 if no spec has been applied. */
      generation: z.int().min(0),
    }),
  },
  /** Returns the agent's feature level, which increases whenever a release adds a capability that the coordinator needs. */
  'agent.level': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ level: z.int().min(3) }),
  },

  /**
   * Returns the caller's source IP address as seen by this host. etcd checks this address against the SANs in the
   * caller's peer certificate.
   */
  'peer.whoami': {
    roles: ['coordinator', 'peer'],
    params: z.strictObject({}),
    result: z.strictObject({ node: nameSchema, sourceAddress: z.string() }),
  },
  /** Returns the host's current state. Pass `etcd: 'leave'` to skip querying etcd, which makes the call faster. */
  'node.observe': {
    roles: ['coordinator'],
    params: z.strictObject({ etcd: z.enum(['ask', 'leave']).optional() }),
    result: nodeObservationSchema,
  },
  /**
   * Returns host facts and opens temporary listeners on etcd's client and peer ports. The listeners stay open until the
   * coordinator calls `preflight.end` or disconnects.
   */
  'preflight.begin': { roles: ['coordinator'], params: preflightBeginSchema, result: preflightFactsSchema },
  'preflight.probe': {
    roles: ['coordinator'],
    params: z.strictObject({ nonce: probeNonce, targets: z.array(probeTargetSchema).max(64) }),
    result: z.strictObject({ results: z.array(probeResultSchema).max(64) }),
  },
  /** Resolves DNS names on this host. */
  'dns.resolve': {
    roles: ['coordinator'],
    params: z.strictObject({ names: z.array(z.string().regex(/^[a-z0-9.-]{1,253}$/)).max(64) }),
    result: dnsReportSchema,
  },
  /** Checks a proposed `walDir`. Leaves nothing on the disk. */
  'preflight.wal': {
    roles: ['coordinator'],
    params: walDirectoriesSchema,
    result: walFactsSchema,
  },
  /** Describes the etcd processes on the host, including those that the agent does not manage. Changes nothing. */
  'adopt.inspect': { roles: ['coordinator'], params: z.strictObject({}), result: hostInspectionSchema },
  'adopt.status': { roles: ['coordinator'], params: z.strictObject({}), result: adoptionStatusSchema },
  /** Checks whether the agent could take over this running member. Changes nothing. */
  'adopt.check': { roles: ['coordinator'], params: runningMemberSchema, result: takeoverCheckSchema },
  /** Selects an etcd binary of the running version, copying it into the agent's directory if necessary. Idempotent. */
  'adopt.prepare': { roles: ['coordinator'], params: runningMemberSchema, result: z.strictObject({}) },
  /**
   * Backs up the member's launcher and configuration, and restarts the member with this spec. Returns once it serves
   * requests. On failure, the agent restores the backup, even if the caller has disconnected.
   */
  'adopt.take': {
    roles: ['coordinator'],
    params: z.strictObject({ spec: memberSpecSchema, certificates: nodeCertificatesSchema }),
    result: z.strictObject({}),
  },
  /** Restores the backup of `adopt.take`, starts the previous launcher and deletes the spec. Idempotent. */
  'adopt.undo': { roles: ['coordinator'], params: z.strictObject({}), result: z.strictObject({}) },
  /** Makes `adopt.take` permanent, and returns the directory that keeps the backup. Idempotent. */
  'adopt.finish': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ backups: z.string() }),
  },
  /** Inspects SELinux, fapolicyd, firewalld and FIPS mode. Changes nothing. */
  'preflight.security': { roles: ['coordinator'], params: securityQuerySchema, result: securityFactsSchema },
  'preflight.end': { roles: ['coordinator'], params: z.strictObject({}), result: z.strictObject({}) },
  /**
   * Checks whether the proposed etcd settings would work on this host. Also opens listeners on any new addresses so
   * that peers can test connectivity. `preflight.end` closes the listeners.
   */
  'rehearsal.checkHost': {
    roles: ['coordinator'],
    params: z.strictObject({ settings: rehearsedSettingsSchema, nonce: probeNonce }),
    result: hostCheckSchema,
  },
  /** Tests the settings by starting a temporary etcd with them. `program` defaults to the installed etcd. */
  'rehearsal.run': {
    roles: ['coordinator'],
    params: z.strictObject({ settings: rehearsedSettingsSchema, program: etcdChoiceSchema.optional() }),
    result: rehearsalResultSchema,
  },
  /** Reports which etcd version is installed and which installation methods are available. */
  'install.look': { roles: ['coordinator'], params: z.strictObject({}), result: etcdInstallationSchema },
  /**
   * Starts or resumes the upload of an etcd release. Returns the number of bytes already received; send the next chunk
   * from that offset. Deletes any other uploads that were never installed. Fails if installation is not allowed or
   * there is not enough disk space.
   */
  'install.begin': {
    roles: ['coordinator'],
    params: z.strictObject({
      sha256: sha256Schema,
      bytes: z.int().min(1).max(etcdFileBytesMax),
      forLater: forLaterSchema,
    }),
    result: receivedSchema,
  },
  /** Appends a chunk to the upload and syncs it to disk before responding. A chunk with the wrong offset is ignored. */
  'install.piece': { roles: ['coordinator'], params: pieceSchema, result: receivedSchema },
  /** Verifies the uploaded release, then extracts and activates the etcd, etcdctl and etcdutl binaries. Idempotent. */
  'install.file': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, forLater: forLaterSchema }),
    result: installResultSchema,
  },
  /** Installs the distribution's etcd package without starting etcd. Can take minutes. Idempotent. */
  'install.package': { roles: ['coordinator'], params: z.strictObject({}), result: installResultSchema },
  /** Lists the snapshots stored on this host, oldest first. */
  'snapshot.list': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({
      directory: z.string(),
      freeBytes: z.int().min(0),
      snapshots: z.array(storedSnapshotSchema).max(storedSnapshotsMax),
      schedule: snapshotScheduleSchema.nullable(),
    }),
  },
  /**
   * Starts or resumes a snapshot upload (see `install.begin`). If the host already has the snapshot, `received` equals
   * the snapshot's size.
   */
  'snapshot.begin': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, bytes: z.int().min(1).max(snapshotBytesMax) }),
    result: receivedSchema,
  },
  'snapshot.piece': { roles: ['coordinator'], params: pieceSchema, result: receivedSchema },
  /**
   * Verifies a snapshot's SHA-256 hash and its embedded checksum. A newly uploaded snapshot is then added to the host's
   * stored snapshots. If `trial` is set, also runs a test restore in a temporary directory and reads the data back
   * through etcd. The test takes minutes for a large snapshot. Idempotent.
   */
  'snapshot.verify': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, trial: z.boolean() }),
    result: storedSnapshotSchema,
  },
  /**
   * Like `snapshot.verify`, but runs the test restore with a different etcd binary. The binary must already be
   * installed.
   */
  'snapshot.verifyWith': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, program: etcdChoiceSchema }),
    result: storedSnapshotSchema,
  },
  /**
   * Copies this node's database file and stores it as a snapshot, for use when etcd is not responding. Fails with
   * `busy` while etcd is still writing to the file.
   */
  'snapshot.ofDatabase': { roles: ['coordinator'], params: z.strictObject({}), result: storedSnapshotSchema },
  /**
   * Creates a snapshot from the data directory that was quarantined by the given restore or undo operation. The agent
   * starts etcd on a copy of the directory so that the snapshot includes every WAL entry; the original is not modified.
   * Takes minutes for a large database.
   */
  'snapshot.ofOperation': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: storedSnapshotSchema,
  },
  /** Reads a chunk of a stored snapshot, starting at `offset`. Returns an empty chunk at the end of the file. */
  'snapshot.read': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, offset: z.int().min(0) }),
    result: z.strictObject({ bytes: z.int().min(1), piece: pieceSchema }),
  },
  /**
   * Deletes a snapshot that a coordinator uploaded to this host. Does not apply to scheduled snapshots, which the agent
   * prunes automatically.
   */
  'snapshot.forget': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema }),
    result: z.strictObject({ removed: z.boolean() }),
  },
  /** Tests a destination from this host by writing a small object. Stores nothing on the host. */
  's3.check': {
    roles: ['coordinator'],
    params: z.strictObject({ config: uploadConfigSchema }),
    result: destinationCheckSchema,
  },
  /** Stores the destination and its credentials. Ignored unless the spec has `s3`. No method returns the credentials. */
  's3.configure': {
    roles: ['coordinator'],
    params: z.strictObject({ config: uploadConfigSchema }),
    result: z.strictObject({}),
  },
  's3.status': { roles: ['coordinator'], params: z.strictObject({}), result: uploadStatusSchema },
  /** Takes, verifies and uploads a snapshot now. It counts as a scheduled snapshot. Takes minutes for a large database. */
  's3.upload': { roles: ['coordinator'], params: z.strictObject({}), result: uploadResultSchema },
  /** Stores the webhook's URL and credentials. Ignored unless the spec has `webhook`. No method returns them. */
  'webhook.configure': {
    roles: ['coordinator'],
    params: z.strictObject({ config: webhookConfigSchema }),
    result: z.strictObject({}),
  },
  'webhook.status': { roles: ['coordinator'], params: z.strictObject({}), result: webhookStatusSchema },
  /** Posts a test message to the stored URL, without retrying. */
  'webhook.test': { roles: ['coordinator'], params: z.strictObject({}), result: deliveryResultSchema },
  /**
   * Returns CSRs for etcd's server and peer certificates. Generates private keys of the requested type if necessary.
   * The keys never leave the host.
   */
  'pki.request': {
    roles: ['coordinator'],
    params: z.strictObject({
      key: keyRequest,
      /** Subjects and hosts to include in the CSRs. Some CAs copy these values from the CSR into the certificate. */
      names: z.strictObject({ etcd: namedSchema, peer: namedSchema }).optional(),
    }),
    result: z.strictObject({
      etcd: pemSchema,
      peer: pemSchema,
      /** The CSR for the agent's own etcd client certificate. */
      client: pemSchema.optional(),
      /**
       * The current peer certificate and the host's addresses. The coordinator uses these to decide which of the
       * certificate's addresses to keep in the new certificate: those that are still assigned to the host.
       */
      present: z
        .strictObject({ peer: pemSchema, addresses: z.array(z.string().max(64)).max(256) })
        .optional(),
    }),
  },
  /**
   * Installs the certificates issued for the CSRs from `pki.request`. Each certificate may be followed by its chain. If
   * a trust bundle contains several CAs, the signing CA comes first. Fails if a certificate does not match its key.
   */
  'pki.install': {
    roles: ['coordinator'],
    params: nodeCertificatesSchema,
    result: z.strictObject({ etcdSha256: sha256Schema, peerSha256: sha256Schema }),
  },
  /**
   * Like `pki.install`, but then tests a connection to the local etcd member. `problem` is set if the connection worked
   * with the old certificates but fails with the new ones. In that case, the old certificates are reinstalled if
   * `rollBack` is true.
   */
  'pki.replace': {
    roles: ['coordinator'],
    params: z.strictObject({ certificates: nodeCertificatesSchema, rollBack: z.boolean() }),
    result: z.strictObject({ problem: z.string().nullable() }),
  },
  /**
   * Tests certificates without installing them, using OpenSSL and a temporary etcd. Each trust bundle is tested
   * separately.
   */
  'pki.rehearse': {
    roles: ['coordinator'],
    params: z.strictObject({
      certificates: nodeCertificatesSchema,
      trusts: z.array(z.strictObject({ etcd: pemSchema, peer: pemSchema })).max(2),
      /** If true, also test the certificates against the CAs that the running etcd loaded at startup. */
      running: z.boolean(),
      /** One of this host's addresses. It must appear in both the server and the peer certificate. */
      address: z.string().max(253),
    }),
    result: rehearsalResultSchema,
  },
  /**
   * Checks that the local etcd member accepts its own peer certificate. Returns an error message if the certificate is
   * rejected. Null means that the certificate was accepted or that the member is down.
   */
  'pki.peerError': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ error: z.string().nullable() }),
  },
  'pki.installed': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ certificates: nodeCertificatesSchema.nullable() }),
  },
  /** Describes the certificates of a running etcd that is about to be adopted. Changes nothing. */
  'pki.existing': { roles: ['coordinator'], params: existingMemberSchema, result: existingTlsSchema },
  /** Like `pki.existing`, but also copies etcd's keys to the agent's state directory. */
  'pki.import': { roles: ['coordinator'], params: existingMemberSchema, result: existingTlsSchema },
  /** Returns the private key of a client CA of the running etcd. Refused once the agent manages a member. */
  'pki.caKey': {
    roles: ['coordinator'],
    params: z.strictObject({ member: existingMemberSchema, publicKeySha256: sha256Schema }),
    result: z.strictObject({ key: pemSchema }),
  },
  /** Lists the files that still contain a CA key that `pki.import` found. */
  'pki.caKeyFiles': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ paths: z.array(z.string()) }),
  },
  /**
   * Installs a renewed agent certificate and its CA. The new CA must have the same key as the current CA or be
   * cross-signed by it. Refused if the certificate does not match the agent's key or was not issued by the new CA.
   */
  'link.renew': {
    roles: ['coordinator'],
    params: z.strictObject({ certificate: pemSchema, agentCa: pemSchema }),
    result: z.strictObject({}),
  },
  /**
   * Legacy version of `pki.revoke`, for agents running 0.1.0. Replaces the node's revocation lists with two DER-encoded
   * CRLs, which must be signed by the node's CAs.
   */
  'pki.revoked': {
    roles: ['coordinator'],
    params: z.strictObject({ etcd: pieceSchema.shape.data, peer: pieceSchema.shape.data }),
    result: z.strictObject({}),
  },
  /**
   * Adds serial numbers to the node's revocation lists, creating the lists if necessary. There is no method for
   * removing an entry.
   */
  'pki.revoke': { roles: ['coordinator'], params: revocationsSchema, result: z.strictObject({}) },
  /** Returns the node's revocation lists, or null if it has none. */
  'pki.revocations': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ lists: revocationsSchema.nullable() }),
  },
  /** Stores the etcd user and password with which the agent logs in if etcd denies a call. Null removes them. */
  'login.set': { roles: ['coordinator'], params: etcdLoginSchema, result: z.strictObject({}) },
  /** Returns the stored login, so that a coordinator can recover its own copy. */
  'login.get': { roles: ['coordinator'], params: z.strictObject({}), result: etcdLoginSchema },
  'spec.get': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ spec: memberSpecSchema.nullable() }),
  },
  /** Saves the node spec and uses it to generate `etcd.conf` and the systemd drop-in. Does not start etcd. Idempotent. */
  'spec.apply': {
    roles: ['coordinator'],
    params: z.strictObject({ spec: memberSpecSchema }),
    result: z.strictObject({ changed: z.boolean() }),
  },
  /**
   * Starts etcd with the current spec. If the data directory is empty, etcd is allowed to start as the new member
   * identified by the spec's `memberId`. Returns once the service manager accepts the request, without waiting for etcd
   * to become ready.
   */
  'etcd.start': {
    roles: ['coordinator'],
    params: z.strictObject({ bootstrapId: z.uuid() }),
    result: z.strictObject({ started: z.boolean() }),
  },
  /**
   * Restarts etcd with its existing data, to apply settings that are read only at startup. The same safety checks apply
   * as for automatic repairs: the other voters must keep quorum, this member must not be the leader, no other change
   * may be in progress, and the spec generation must match. Returns once the service manager accepts the start request.
   */
  'etcd.restart': {
    roles: ['coordinator'],
    params: z.strictObject({
      generation: z.int().min(1),
      by: z.string().min(1).max(200),
      /**
       * If true, the operator has accepted the downtime that a restart causes in a cluster with fewer than three
       * members.
       */
      stopsService: z.literal(true).optional(),
      /**
       * The etcd binary to switch to. It comes from the distribution's package or from a release uploaded in advance
       * with `forLater`. If this field is set, even an unresponsive member is restarted, because a different binary may
       * fix the problem.
       */
      program: etcdChoiceSchema.optional(),
      /** If true, reboot the host instead of restarting only etcd. */
      host: z.literal(true).optional(),
      /**
       * If true, the restart is an attempt to recover a member that is not serving requests, so quorum is not required.
       * Ignored if the member is healthy.
       */
      repair: z.literal(true).optional(),
    }),
    result: z.strictObject({ guards: z.array(guardViewSchema).max(20), restarted: z.boolean() }),
  },
  /**
   * Reports the status of the latest change to etcd's settings or binary:
   * - `none`: nothing is pending, because a successful write confirmed the change;
   * - `pending`: the change is still being verified;
   * - `rolledBack`: the change was rolled back.
   */
  'etcd.trial': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ state: z.enum(['none', 'pending', 'rolledBack']), why: z.string().max(500) }),
  },

  /** Returns the host-local information needed for the pre-upgrade checks. */
  'etcd.upgradeFacts': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({
      /** Free space on the data directory's file system. */
      freeBytes: z.number().min(0),
      /** The number of membership changes in the WAL. Only older agents report it; current agents send null. */
      memberChangesInLog: z.int().min(0).nullable(),
      /**
       * `v2Keys` counts the v2 keys in the latest raft snapshot. `v2Requests` counts the v2 requests in the WAL after
       * that snapshot. A count is null if the data cannot be read.
       */
      v2Keys: z.int().min(0).nullable().optional(),
      v2Requests: z.int().min(0).nullable().optional(),
    }),
  },
  /** Reads the member list from this member's database. etcd 3.6 uses this list at startup. */
  'etcd.storedMembers': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ members: z.array(reportedMemberSchema.omit({ name: true })).max(100) }),
  },
  /** Lists client connections to this node's etcd, including those from agents and the coordinator. */
  'etcd.clients': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({
      clients: z
        .array(z.strictObject({ address: z.string().max(100), connections: z.int().min(1) }))
        .max(1_000),
    }),
  },
  /** Lists the connections to the member's http client listeners. */
  'etcd.plaintextConnections': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: plaintextConnectionsSchema,
  },
  /**
   * Checks whether etcd accepts these options and values, without starting a member. `program` selects the binary and
   * defaults to the installed etcd.
   */
  'etcd.tryOptions': {
    roles: ['coordinator'],
    params: z.strictObject({ options: etcdOptionsSchema, program: etcdChoiceSchema.optional() }),
    result: z.strictObject({ problems: z.array(z.string().max(500)).max(50) }),
  },
  /**
   * Notifies the agent that a defragmentation is starting, so that it tolerates an unresponsive etcd for `forMs`. Call
   * again with `forMs: 0` when the defragmentation finishes. The grace period is lost if the agent restarts. Returns
   * the free space on the data directory's disk.
   */
  'defrag.announce': {
    roles: ['coordinator'],
    params: z.strictObject({ forMs: z.int().min(0).max(announceMsMax), by: z.string().min(1).max(200) }),
    result: z.strictObject({ freeBytes: z.number().min(0) }),
  },
  /**
   * Postpones automatic maintenance for `forMs` while an operator's command runs. Calling again with the same `id`
   * renews the hold, or ends it if `forMs` is 0. Reports whether the agent is already defragmenting its member.
   */
  'maintenance.hold': {
    roles: ['coordinator'],
    params: z.strictObject({
      id: z.uuid(),
      forMs: z.int().min(0).max(announceMsMax),
      what: z.string().min(1).max(300),
    }),
    result: z.strictObject({ defragmenting: z.boolean() }),
  },
  /**
   * Stops etcd and quarantines the data directory. Fails unless the data was created by the bootstrap identified by
   * `bootstrapId`.
   */
  'etcd.quarantine': {
    roles: ['coordinator'],
    params: z.strictObject({ bootstrapId: z.uuid() }),
    result: z.strictObject({ movedTo: z.string().nullable(), dataDir: dataDirSchema }),
  },
  /**
   * Reports the state of this node's data directory and of any data quarantined by the given restore or undo operation.
   * Because this method is read-only, it accepts any operation ID, not just the one in the node's spec.
   */
  'operation.look': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: operationViewSchema,
  },
  /**
   * Stops etcd and quarantines its data. The data must belong to a cluster listed under `cluster.previous` in the spec.
   * This method and the `operation.*` methods below are idempotent, and accept only the operation named in this node's
   * spec.
   */
  'operation.quarantine': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: z.strictObject({ movedTo: z.string().nullable() }),
  },
  /** Restores the snapshot named in the spec into a new data directory, which replaces the quarantined one. */
  'operation.place': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: z.strictObject({ placed: z.boolean() }),
  },
  /** Undoes an earlier operation by quarantining the current data and moving the previously quarantined data back. */
  'operation.putBack': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: z.strictObject({ putBack: z.boolean() }),
  },
  /** Selects the etcd binary to use for the rest of the operation and for all later starts. */
  'operation.useEtcd': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid(), program: etcdChoiceSchema }),
    result: z.strictObject({ version: z.string() }),
  },
  /** Starts etcd on the restored data. Fails if the data directory was not restored by the given operation. */
  'operation.start': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: z.strictObject({ started: z.boolean() }),
  },
  /** Returns this agent's view of itself and its peers. Read-only and served from memory. */
  'peer.view': { roles: ['coordinator', 'peer'], params: z.strictObject({}), result: peerViewSchema },
  /** Returns the agent's time and the serial numbers in its client revocation list. Used by peers that serve metrics. */
  'peer.monitoring': {
    roles: ['coordinator', 'peer'],
    params: z.strictObject({}),
    result: z.strictObject({ now: instantSchema, revoked: revocationsSchema.shape.etcd }),
  },
  /**
   * Announces that an operator's command is changing the cluster, so that alerts can stay silent for `forMs`. Calling
   * again with the same `id` renews the announcement, or ends it if `forMs` is 0. Healing is not affected.
   */
  'change.announce': {
    roles: ['coordinator'],
    params: z.strictObject({ id: z.uuid(), forMs: z.int().min(0).max(60_000) }),
    result: z.strictObject({}),
  },
  'heal.status': { roles: ['coordinator'], params: z.strictObject({}), result: healStatusSchema },
  /**
   * Pauses automatic repairs for a limited time. A repair in progress still completes if it has already removed the old
   * member. The pause persists across agent restarts.
   */
  'heal.pause': { roles: ['coordinator'], params: pauseSchema, result: z.strictObject({}) },
  'heal.resume': {
    roles: ['coordinator'],
    params: z.strictObject({ by: z.string().min(1).max(200) }),
    result: z.strictObject({ wasPaused: z.boolean() }),
  },
  /** Lists the managed files that another program has rewritten or deleted in the last 24 hours. */
  'files.rewritten': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ files: z.array(rewrittenFileSchema).max(100) }),
  },
  /** Returns events with a sequence number above `after`, oldest first. Pass 0 to start at the oldest retained event. */
  'events.read': {
    roles: ['coordinator'],
    params: z.strictObject({ after: z.int().min(0), limit: z.int().min(1).max(eventsPageMax) }),
    result: z.strictObject({
      events: z.array(agentEventSchema).max(eventsPageMax),
      /** The highest sequence number, or 0 if there are no events. */
      newest: z.int().min(0),
    }),
  },
  /**
   * Removes a member whose host is permanently lost. The same safety checks apply as for automatic repairs. Call this
   * on a node that runs a healthy voting member. If `dryRun` is true, only runs the checks and reports the results.
   */
  'member.remove': {
    roles: ['coordinator'],
    params: z.strictObject({ memberId: hexIdSchema, dryRun: z.boolean(), by: z.string().min(1).max(200) }),
    result: z.strictObject({ guards: z.array(guardViewSchema).max(20), removed: z.boolean() }),
  },
  /**
   * Asks the agent to replace the local etcd member, even if the member is healthy. The same safety checks apply as for
   * automatic repairs. Returns once the request is accepted, without waiting for the replacement.
   */
  'member.replace': {
    roles: ['coordinator'],
    params: z.strictObject({ dryRun: z.boolean(), by: z.string().min(1).max(200) }),
    result: z.strictObject({
      guards: z.array(guardViewSchema).max(20),
      steps: z.array(z.string()).max(20),
      accepted: z.boolean(),
    }),
  },
  /**
   * Returns the end of a log for inclusion in a bug report. Private keys and the contents of etcd requests are redacted
   * before the log leaves the host.
   */
  'logs.read': {
    roles: ['coordinator'],
    params: z.strictObject({ of: z.enum(['agent', 'etcd']), bytesMax: z.int().min(1).max(logBytesMax) }),
    result: z.strictObject({ text: z.string() }),
  },
  /**
   * Reports the state of this node's etcd data and the last known raft positions of the other members. Read-only; does
   * not require quorum.
   */
  'disk.report': { roles: ['coordinator'], params: z.strictObject({}), result: diskReportSchema },
  /**
   * Tells the agent that the data directory is intentionally on a new, empty file system, for example because the disk
   * was replaced.
   */
  'disk.accept': {
    roles: ['coordinator'],
    params: z.strictObject({ by: z.string().min(1).max(200) }),
    result: z.strictObject({ fileSystem: z.string() }),
  },
});

/** The only methods available before an agent is enrolled. Each can be called once per connection. */
export const enrolmentMethods = defineMethods({
  /**
   * Exchanges proofs so that each side can verify that the other knows the join token's secret. The agent's response
   * also contains its CSR.
   */
  'enrolment.prove': {
    roles: ['coordinator'],
    params: z.strictObject({
      cluster: nameSchema,
      node: nameSchema,
      tokenId: z.uuid(),
      agentCa: pemSchema,
      proof: sha256Schema,
    }),
    result: z.strictObject({ request: pemSchema, proof: sha256Schema }),
  },
  'enrolment.install': {
    roles: ['coordinator'],
    params: z.strictObject({ certificate: pemSchema }),
    result: z.strictObject({ certificateSha256: sha256Schema }),
  },
});

export type AgentMethods = typeof agentMethods;
export type EnrolmentMethods = typeof enrolmentMethods;
