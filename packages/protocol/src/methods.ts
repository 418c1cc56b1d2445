/**
 * The agent's RPC methods, with their parameters, results and allowed roles. There is no method for running arbitrary
 * commands, and none may be added.
 */
import * as z from 'zod';
import { nameSchema } from './enrolment/identity.js';
import { defineMethods, pemSchema } from './rpc/method-table.js';
import { diskReportSchema, reportedMemberSchema } from './schemas/disk-report.js';
import { etcdFileBytesMax, etcdInstallationSchema, installResultSchema } from './schemas/etcd-install.js';
import {
  agentEventSchema,
  eventsPageMax,
  guardViewSchema,
  healStatusSchema,
  pauseSchema,
  peerViewSchema,
} from './schemas/healing.js';
import { hexIdSchema, instantSchema, sha256Schema } from './schemas/ids.js';
import { etcdOptionsSchema, memberSpecSchema } from './schemas/member-spec.js';
import { dataDirSchema, nodeObservationSchema } from './schemas/node-observation.js';
import { operationViewSchema } from './schemas/operation.js';
import { pieceSchema, receivedSchema } from './schemas/pieces.js';
import {
  preflightBeginSchema,
  preflightFactsSchema,
  probeNonce,
  probeResultSchema,
  probeTargetSchema,
} from './schemas/preflight.js';
import { hostCheckSchema, rehearsalResultSchema, rehearsedSettingsSchema } from './schemas/rehearsal.js';
import { revocationsSchema } from './schemas/revocations.js';
import {
  snapshotBytesMax,
  snapshotScheduleSchema,
  storedSnapshotSchema,
  storedSnapshotsMax,
} from './schemas/stored-snapshots.js';

/** Maximum duration of an announced defragmentation. This is enough for an 8 GB database on a slow disk. */
const announceMsMax = 2 * 60 * 60 * 1_000;

/** Selects an etcd binary: the SHA-256 of an installed file, or `package` for the distribution's etcd. */
const etcdChoiceSchema = z.union([sha256Schema, z.literal('package')]);
/** If set, the uploaded etcd is installed alongside the running one and is activated only by a later `etcd.restart`. */
const forLaterSchema = z.literal(true).optional();

const namePart = z.string().max(128).optional();
const nodeCertificatesSchema = z.strictObject({
  etcdCa: pemSchema,
  etcd: pemSchema,
  peerCa: pemSchema,
  peer: pemSchema,
  client: pemSchema.optional(),
});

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

/** Maximum log size per response. JSON escaping can make the frame several times larger. */
export const logBytesMax = 512 * 1024;

export const agentMethods = defineMethods({
  /**
   * Returns the agent's identity, version and spec generation. This is the coordinator's first call on every
   * connection. It also invalidates the join token, which is no longer needed.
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

  /** Returns the caller's source address, which etcd will check against the addresses in the peer certificate. */
  'peer.whoami': {
    roles: ['coordinator', 'peer'],
    params: z.strictObject({}),
    result: z.strictObject({ node: nameSchema, sourceAddress: z.string() }),
  },
  /** Returns the host's current state. With `etcd: 'leave'`, the call is faster because it does not query etcd. */
  'node.observe': {
    roles: ['coordinator'],
    params: z.strictObject({ etcd: z.enum(['ask', 'leave']).optional() }),
    result: nodeObservationSchema,
  },
  /**
   * Returns host facts and opens temporary listeners on both etcd ports until `preflight.end` is called or the link
   * closes.
   */
  'preflight.begin': { roles: ['coordinator'], params: preflightBeginSchema, result: preflightFactsSchema },
  'preflight.probe': {
    roles: ['coordinator'],
    params: z.strictObject({ nonce: probeNonce, targets: z.array(probeTargetSchema).max(64) }),
    result: z.strictObject({ results: z.array(probeResultSchema).max(64) }),
  },
  'preflight.end': { roles: ['coordinator'], params: z.strictObject({}), result: z.strictObject({}) },
  /**
   * Checks whether proposed etcd settings would work on this host. Also listens on any new addresses until
   * `preflight.end` is called, so that peers can test whether they are reachable.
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
  /** Reports the installed etcd and the available installation methods. */
  'install.look': { roles: ['coordinator'], params: z.strictObject({}), result: etcdInstallationSchema },
  /**
   * Starts or resumes an etcd upload. Returns the number of bytes already received, which is the offset of the next
   * chunk. Removes other uploads that were never installed. Refused if installation is not allowed or disk space is
   * insufficient.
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
  /** Appends the next chunk and syncs it before responding. A chunk with the wrong offset is ignored. */
  'install.piece': { roles: ['coordinator'], params: pieceSchema, result: receivedSchema },
  /** Verifies the uploaded file, extracts etcd, etcdctl and etcdutl, and activates them. Idempotent. */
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
   * Starts or resumes a snapshot upload, like `install.begin`. If the snapshot is already stored, `received` is its
   * full size.
   */
  'snapshot.begin': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, bytes: z.int().min(1).max(snapshotBytesMax) }),
    result: receivedSchema,
  },
  'snapshot.piece': { roles: ['coordinator'], params: pieceSchema, result: receivedSchema },
  /**
   * Verifies a snapshot's SHA-256 and embedded checksum, and stores the snapshot if it was just uploaded. With `trial`,
   * also runs a test restore in a temporary directory and reads the data back through etcd. The test takes minutes for
   * a large snapshot. Idempotent.
   */
  'snapshot.verify': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, trial: z.boolean() }),
    result: storedSnapshotSchema,
  },
  /** Runs a test restore like `snapshot.verify`, but with another etcd binary that is installed on the host. */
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
   * Stores a snapshot of the data that this operation quarantined, without modifying that data. Starts etcd on a copy
   * of the data so that the snapshot includes every WAL entry. Takes minutes for a large database.
   */
  'snapshot.ofOperation': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: storedSnapshotSchema,
  },
  /** Reads a chunk starting at `offset`. The chunk is empty at the end of the file. */
  'snapshot.read': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, offset: z.int().min(0) }),
    result: z.strictObject({ bytes: z.int().min(1), piece: pieceSchema }),
  },
  /**
   * Removes a snapshot that a coordinator uploaded. Scheduled snapshots cannot be removed; the agent prunes them
   * itself.
   */
  'snapshot.forget': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema }),
    result: z.strictObject({ removed: z.boolean() }),
  },
  /**
   * Returns CSRs for the etcd and peer keys, generating keys of the requested type if necessary. Private keys never
   * leave the host.
   */
  'pki.request': {
    roles: ['coordinator'],
    params: z.strictObject({
      key: keyRequest,
      /** Subjects and hosts to include in the CSRs, for a CA that copies them into the certificates. */
      names: z.strictObject({ etcd: namedSchema, peer: namedSchema }).optional(),
    }),
    result: z.strictObject({
      etcd: pemSchema,
      peer: pemSchema,
      /** The CSR for the agent's own etcd client certificate. */
      client: pemSchema.optional(),
      /**
       * The current peer certificate and the host's addresses. The new certificate keeps the addresses that appear in
       * both.
       */
      present: z
        .strictObject({ peer: pemSchema, addresses: z.array(z.string().max(64)).max(256) })
        .optional(),
    }),
  },
  /**
   * Installs certificates for the keys from `pki.request`. Each certificate may be followed by its chain. A trust
   * bundle may contain several CAs, with the signing CA first. Refused if a certificate does not match its key.
   */
  'pki.install': {
    roles: ['coordinator'],
    params: nodeCertificatesSchema,
    result: z.strictObject({ etcdSha256: sha256Schema, peerSha256: sha256Schema }),
  },
  /**
   * Installs certificates like `pki.install`, then tests a connection to the running member. `problem` is set if the
   * connection worked with the old certificates but fails with the new ones.
   */
  'pki.replace': {
    roles: ['coordinator'],
    params: z.strictObject({ certificates: nodeCertificatesSchema, rollBack: z.boolean() }),
    result: z.strictObject({ problem: z.string().nullable() }),
  },
  /** Tests certificates with OpenSSL and a throwaway etcd, against each trust bundle separately. Installs nothing. */
  'pki.rehearse': {
    roles: ['coordinator'],
    params: z.strictObject({
      certificates: nodeCertificatesSchema,
      trusts: z.array(z.strictObject({ etcd: pemSchema, peer: pemSchema })).max(2),
      /** Also test against the CAs that the running member has loaded. */
      running: z.boolean(),
      /** An address of this host that appears in both member certificates. */
      address: z.string().max(64),
    }),
    result: rehearsalResultSchema,
  },
  /**
   * Returns the reason why the running member rejects its own peer certificate, or null if the certificate is accepted
   * or the member is down.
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
   * Legacy version of `pki.revoke` that takes two DER-encoded CRLs signed by the node's CAs. Version 0.1.0 agents
   * replace their revocation lists with these CRLs.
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
  'spec.get': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ spec: memberSpecSchema.nullable() }),
  },
  /** Stores the spec and renders `etcd.conf` and the systemd drop-in from it. Does not start etcd. Idempotent. */
  'spec.apply': {
    roles: ['coordinator'],
    params: z.strictObject({ spec: memberSpecSchema }),
    result: z.strictObject({ changed: z.boolean() }),
  },
  /**
   * Starts etcd with the applied spec, using a first-start permit for `memberId` if the data directory is empty.
   * Returns when the service manager has accepted the start, not when etcd is ready.
   */
  'etcd.start': {
    roles: ['coordinator'],
    params: z.strictObject({ bootstrapId: z.uuid() }),
    result: z.strictObject({ started: z.boolean() }),
  },
  /**
   * Restarts etcd on its existing data to apply settings that are only read at startup. The healing guards apply: the
   * other voters must keep quorum, the member must not be the leader, no other change may be in progress, and the
   * generation must match. Returns when the service manager has accepted the start.
   */
  'etcd.restart': {
    roles: ['coordinator'],
    params: z.strictObject({
      generation: z.int().min(1),
      by: z.string().min(1).max(200),
      /** Set if the operator accepts downtime. A restart causes downtime if the cluster has fewer than three members. */
      stopsService: z.literal(true).optional(),
      /**
       * Switches to another etcd binary: a file installed with `forLater`, or the distribution's package. If this is
       * set, the member is restarted even if it is unresponsive, because switching binaries may fix it.
       */
      program: etcdChoiceSchema.optional(),
      /** Set to reboot the whole host. */
      host: z.literal(true).optional(),
      /**
       * Set if the restart is meant to repair a member that is not serving. Does not require quorum. Ignored if the
       * member is healthy.
       */
      repair: z.literal(true).optional(),
    }),
    result: z.strictObject({ guards: z.array(guardViewSchema).max(20), restarted: z.boolean() }),
  },
  /**
   * Reports the state of the latest change to etcd's settings or binary: confirmed by a successful write (`none`),
   * still being verified (`pending`), or rolled back (`rolledBack`).
   */
  'etcd.trial': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ state: z.enum(['none', 'pending', 'rolledBack']), why: z.string().max(500) }),
  },

  /** Returns the upgrade prerequisites that can only be checked on the member's host. */
  'etcd.upgradeFacts': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({
      /** Free space on the data directory's file system. */
      freeBytes: z.number().min(0),
      /** The number of membership changes in the WAL. Only older agents report it; current agents send null. */
      memberChangesInLog: z.int().min(0).nullable(),
      /**
       * The number of v2 API keys in the latest raft snapshot, and of v2 requests in the WAL since then. Null if
       * unreadable.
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
  /** Checks whether the installed etcd, or `program`, accepts these options and values. Does not start a member. */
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
  /** Stops etcd and quarantines the data directory. Refused unless the data belongs to `bootstrapId`. */
  'etcd.quarantine': {
    roles: ['coordinator'],
    params: z.strictObject({ bootstrapId: z.uuid() }),
    result: z.strictObject({ movedTo: z.string().nullable(), dataDir: dataDirSchema }),
  },
  /**
   * Reports the state of the data directory and any data that the operation quarantined on this node. Read-only, and
   * allowed for any operation.
   */
  'operation.look': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: operationViewSchema,
  },
  /**
   * Stops etcd and quarantines its data, which must belong to a previous cluster listed in the spec. This step and the
   * following ones are idempotent, and are allowed only for the operation in this node's spec.
   */
  'operation.quarantine': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: z.strictObject({ movedTo: z.string().nullable() }),
  },
  /** Restores the snapshot in the spec to a new data directory, which replaces the quarantined one. */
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
  /** Starts etcd, provided that the data directory contains the data that this operation restored. */
  'operation.start': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: z.strictObject({ started: z.boolean() }),
  },
  /** Returns this agent's view of itself and its peers. Read-only and served from memory. */
  'peer.view': { roles: ['coordinator', 'peer'], params: z.strictObject({}), result: peerViewSchema },
  'heal.status': { roles: ['coordinator'], params: z.strictObject({}), result: healStatusSchema },
  /**
   * Blocks new repairs until the pause expires. A repair that has already removed the old member runs to completion.
   * The pause survives restarts.
   */
  'heal.pause': { roles: ['coordinator'], params: pauseSchema, result: z.strictObject({}) },
  'heal.resume': {
    roles: ['coordinator'],
    params: z.strictObject({ by: z.string().min(1).max(200) }),
    result: z.strictObject({ wasPaused: z.boolean() }),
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
   * Removes a member whose host is permanently lost, provided that the repair safety checks pass. Call this on a
   * healthy voter's agent. With `dryRun`, only reports the results of the checks.
   */
  'member.remove': {
    roles: ['coordinator'],
    params: z.strictObject({ memberId: hexIdSchema, dryRun: z.boolean(), by: z.string().min(1).max(200) }),
    result: z.strictObject({ guards: z.array(guardViewSchema).max(20), removed: z.boolean() }),
  },
  /**
   * Asks the agent to replace its own member, even if that member is healthy. All repair safety checks apply. Returns
   * once the request is accepted, without waiting for the replacement.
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
   * Returns the tail of a log for a bug report. Private keys and application keys are redacted before the log leaves
   * the host.
   */
  'logs.read': {
    roles: ['coordinator'],
    params: z.strictObject({ of: z.enum(['agent', 'etcd']), bytesMax: z.int().min(1).max(logBytesMax) }),
    result: z.strictObject({ text: z.string() }),
  },
  /**
   * Reports the data on this node's disk and the last known positions of other members. Read-only; does not require
   * quorum.
   */
  'disk.report': { roles: ['coordinator'], params: z.strictObject({}), result: diskReportSchema },
  /** Accepts the data directory's current file system as correct, even though it is new and empty. */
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
