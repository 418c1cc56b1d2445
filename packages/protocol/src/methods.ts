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

/** Long enough to defragment an 8 GB database on a slow disk. */
const announceMsMax = 2 * 60 * 60 * 1_000;

/** Selects an etcd binary: the SHA-256 of an installed file, or `package` for the distribution's etcd. */
const etcdChoiceSchema = z.union([sha256Schema, z.literal('package')]);
/** Stages the file alongside the running etcd, for a later `etcd.restart` to activate. */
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
   * Returns the agent's identity, version and generation. The coordinator calls it first on every link. Invalidates the
   * join token.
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
      /** The highest generation seen, or 0 if no spec has been applied. */
      generation: z.int().min(0),
    }),
  },
  /** The level increases with every release that adds a capability that the coordinator's plans depend on. */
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
  /** Observes the host. `etcd: 'leave'` is faster: it reports on files and the service without querying etcd. */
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
  /** Checks the settings against this host. Listens on the new addresses until `preflight.end`, so that peers can probe them. */
  'rehearsal.checkHost': {
    roles: ['coordinator'],
    params: z.strictObject({ settings: rehearsedSettingsSchema, nonce: probeNonce }),
    result: hostCheckSchema,
  },
  /** Tries the settings on a throwaway etcd. `program` defaults to the installed etcd. */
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
   * Verifies the SHA-256 and embedded checksum of an uploaded or stored snapshot, and stores it. With `trial`, also
   * runs a test restore in a temporary directory and reads the data through etcd, which takes minutes for a large
   * snapshot. Idempotent.
   */
  'snapshot.verify': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, trial: z.boolean() }),
    result: storedSnapshotSchema,
  },
  /** Test-restores a snapshot like `snapshot.verify`, with an etcd that is on the host but not in use. */
  'snapshot.verifyWith': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, program: etcdChoiceSchema }),
    result: storedSnapshotSchema,
  },
  /**
   * Stores a copy of the database file of this node's unresponsive etcd. Fails with `busy` while etcd is still writing
   * to the file.
   */
  'snapshot.ofDatabase': { roles: ['coordinator'], params: z.strictObject({}), result: storedSnapshotSchema },
  /**
   * Stores a snapshot of the data that this operation quarantined, without modifying that data. Starts etcd on a copy
   * so that the snapshot includes every WAL entry, which takes minutes for a large database.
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
  /** Removes a snapshot uploaded by a coordinator. Only the agent prunes its scheduled snapshots. */
  'snapshot.forget': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema }),
    result: z.strictObject({ removed: z.boolean() }),
  },
  /**
   * Returns CSRs for the etcd and peer keys, generating keys of this type if necessary. Private keys never leave the
   * host.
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
  /** Like `pki.install`, and then connects to the running member. `problem` is set if that worked before and fails now. */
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
  /** Why the running member rejects its own peer certificate; null if it accepts it or is down. */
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
   * Installs a new certificate for the agent's link key, along with its CA, which the previous CA must vouch for.
   * Refused if they do not match.
   */
  'link.renew': {
    roles: ['coordinator'],
    params: z.strictObject({ certificate: pemSchema, agentCa: pemSchema }),
    result: z.strictObject({}),
  },
  /** The predecessor of `pki.revoke`: two CRLs in DER, signed by the node's CAs. Agents of version 0.1.0 replace their lists with them. */
  'pki.revoked': {
    roles: ['coordinator'],
    params: z.strictObject({ etcd: pieceSchema.shape.data, peer: pieceSchema.shape.data }),
    result: z.strictObject({}),
  },
  /** Adds serial numbers to the node's revocation lists, and creates the lists if there are none. No method removes an entry. */
  'pki.revoke': { roles: ['coordinator'], params: revocationsSchema, result: z.strictObject({}) },
  /** Null if the node has no revocation lists. */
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
      /** Set if the operator accepts downtime. A cluster with fewer than three members loses quorum during a restart. */
      stopsService: z.literal(true).optional(),
      /**
       * Switches to another etcd binary: a file installed with `forLater`, or the distribution's package. In this case
       * an unresponsive member is restarted too, because the switch may be what recovers it.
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
  /** Whether the newest settings and binary have served a write, are still on trial, or were rolled back. */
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
      /** Reported by the earliest agents that support this method. */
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
   * Announces a defragmentation, so that the agent tolerates an unresponsive etcd for `forMs`. Pass 0 when it finishes.
   * The announcement does not survive an agent restart. Returns the free space on the data directory's disk.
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
  /** Quarantines the current data and restores the data that was quarantined by the operation being undone. */
  'operation.putBack': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: z.strictObject({ putBack: z.boolean() }),
  },
  /** Selects the etcd that the remaining steps and every later start use. */
  'operation.useEtcd': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid(), program: etcdChoiceSchema }),
    result: z.strictObject({ version: z.string() }),
  },
  /** Starts etcd, but only on the data that the operation installed. */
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
   * Removes the member of a permanently lost host, subject to the repair guards. Call it on the agent of a healthy
   * voter. `dryRun` only reports the guard results.
   */
  'member.remove': {
    roles: ['coordinator'],
    params: z.strictObject({ memberId: hexIdSchema, dryRun: z.boolean(), by: z.string().min(1).max(200) }),
    result: z.strictObject({ guards: z.array(guardViewSchema).max(20), removed: z.boolean() }),
  },
  /**
   * Asks the node to repair its own member, healthy or not, subject to all guards. Returns once the request is
   * accepted.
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
  /** The coordinator sends its proof first. The agent responds with its CSR and its own proof. */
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
