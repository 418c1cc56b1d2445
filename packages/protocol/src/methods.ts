/**
 * Everything an agent answers on an established link: parameters, results and who may call. There is no
 * generic command execution, and none may be added.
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

/** A database of eight gigabytes on a slow disk. */
const announceMsMax = 2 * 60 * 60 * 1_000;

/** The SHA-256 of a file with etcd that was installed, or the distribution's. */
const etcdChoiceSchema = z.union([sha256Schema, z.literal('package')]);
/** etcd runs meanwhile: the file is unpacked beside the etcd in use, for `etcd.restart` to take. */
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

/** Of one log in one answer; in JSON it may take a multiple of this. */
export const logBytesMax = 512 * 1024;

export const agentMethods = defineMethods({
  /** Who answers, and how far it is. The first call on every link of a coordinator; it burns the join token. */
  'agent.hello': {
    roles: ['coordinator'],
    params: z.strictObject({ coordinatorVersion: z.string() }),
    result: z.strictObject({
      cluster: nameSchema,
      node: nameSchema,
      version: z.string(),
      /** The agent's wall clock when it answered. */
      now: instantSchema,
      /** Highest generation seen; 0 where no spec was ever applied. */
      generation: z.int().min(0),
    }),
  },
  /** Rises with every release that adds a capability on which the coordinator's plans depend. */
  'agent.level': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ level: z.int().min(3) }),
  },

  /** The source address the listener saw: what etcd will compare with a peer certificate's addresses. */
  'peer.whoami': {
    roles: ['coordinator', 'peer'],
    params: z.strictObject({}),
    result: z.strictObject({ node: nameSchema, sourceAddress: z.string() }),
  },
  /** One look at the host. `etcd: 'leave'` leaves etcd itself alone: quicker, and the answer is of files and the service. */
  'node.observe': {
    roles: ['coordinator'],
    params: z.strictObject({ etcd: z.enum(['ask', 'leave']).optional() }),
    result: nodeObservationSchema,
  },
  /** Facts about the host, and temporary listeners on the two etcd ports until `preflight.end` or the link closes. */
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
  /** The etcd that is there, and which could be installed by what. */
  'install.look': { roles: ['coordinator'], params: z.strictObject({}), result: etcdInstallationSchema },
  /**
   * A file with an etcd is about to be sent. Answers how many bytes of it are there already: the next piece begins there.
   * Other files that were sent and not installed are removed. Refused where nothing may be installed, or there is no room.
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
  /** The next piece, at the end of what is there; one for another place is not written. Synced when it is answered. */
  'install.piece': { roles: ['coordinator'], params: pieceSchema, result: receivedSchema },
  /** Checks the whole file, unpacks etcd, etcdctl and etcdutl from it, and makes them the ones in use. Idempotent. */
  'install.file': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, forLater: forLaterSchema }),
    result: installResultSchema,
  },
  /** Has the distribution's package manager install its etcd, which is not started. Takes minutes. Idempotent. */
  'install.package': { roles: ['coordinator'], params: z.strictObject({}), result: installResultSchema },
  /** Snapshots that are kept on this host, the oldest first. */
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
  /** A snapshot is about to be sent, as with `install.begin`. One that is kept here already is whole: `received` says so. */
  'snapshot.begin': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, bytes: z.int().min(1).max(snapshotBytesMax) }),
    result: receivedSchema,
  },
  'snapshot.piece': { roles: ['coordinator'], params: pieceSchema, result: receivedSchema },
  /**
   * Checks SHA-256 and seal of a snapshot that was sent or is kept, and keeps it. With `trial` it is restored into a directory
   * that is thrown away, and what an etcd serves from it is read: minutes for a large one. Idempotent.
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
  /** Keeps a copy of the database of this node's etcd, which does not answer: `busy` while that still changes it. */
  'snapshot.ofDatabase': { roles: ['coordinator'], params: z.strictObject({}), result: storedSnapshotSchema },
  /**
   * Keeps a snapshot of the data that this operation has moved aside, which stays as it is: all that its log has is in it, as a cluster
   * would go on from there. An etcd is started on a copy for it: minutes for a large one.
   */
  'snapshot.ofOperation': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: storedSnapshotSchema,
  },
  /** The bytes from `offset`; none at the end. */
  'snapshot.read': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema, offset: z.int().min(0) }),
    result: z.strictObject({ bytes: z.int().min(1), piece: pieceSchema }),
  },
  /** Removes a snapshot that a coordinator has sent. Those that the agent takes by itself are pruned by it alone. */
  'snapshot.forget': {
    roles: ['coordinator'],
    params: z.strictObject({ sha256: sha256Schema }),
    result: z.strictObject({ removed: z.boolean() }),
  },
  /** Makes the etcd and peer keys where there are none of this kind yet and returns requests for them. Keys stay. */
  'pki.request': {
    roles: ['coordinator'],
    params: z.strictObject({
      key: keyRequest,
      /** What the requests say of themselves, for a CA that goes by them. */
      names: z.strictObject({ etcd: namedSchema, peer: namedSchema }).optional(),
    }),
    result: z.strictObject({
      etcd: pemSchema,
      peer: pemSchema,
      /** For the agent itself, as a client of etcd. */
      client: pemSchema.optional(),
      /** The peer certificate in use, and the addresses that the host has: it goes on being certified for those in both. */
      present: z
        .strictObject({ peer: pemSchema, addresses: z.array(z.string().max(64)).max(256) })
        .optional(),
    }),
  },
  /**
   * Installs certificates for the keys of `pki.request`. Other CAs may follow each of them, and several CAs may be trusted, the one that
   * signs first. Refused where a certificate does not fit its key.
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
  /** Presents certificates to OpenSSL and to a throwaway etcd, under each trust alone. Installs nothing. */
  'pki.rehearse': {
    roles: ['coordinator'],
    params: z.strictObject({
      certificates: nodeCertificatesSchema,
      trusts: z.array(z.strictObject({ etcd: pemSchema, peer: pemSchema })).max(2),
      /** Also under the CAs that the member has loaded. */
      running: z.boolean(),
      /** An address of this host that both member certificates name. */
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
  /** Another certificate for the key that the agent shows on links, and its CA, which the former one vouches for. Refused where they do not fit. */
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
  /** Keeps the spec and writes `etcd.conf` and the unit's drop-in from it. Starts nothing. Idempotent. */
  'spec.apply': {
    roles: ['coordinator'],
    params: z.strictObject({ spec: memberSpecSchema }),
    result: z.strictObject({ changed: z.boolean() }),
  },
  /**
   * Starts etcd for the applied spec; on an empty data dir under a permit for `memberId`. Returns when the service
   * manager has accepted the start, not when etcd is ready.
   */
  'etcd.start': {
    roles: ['coordinator'],
    params: z.strictObject({ bootstrapId: z.uuid() }),
    result: z.strictObject({ started: z.boolean() }),
  },
  /**
   * Stops etcd and starts it again on the same data, for settings of the applied spec that count from a start only. Under
   * the guards of healing: the other voters do without it, it does not lead, nothing else is under way, and it has this
   * generation. Returns when the service manager has accepted the start.
   */
  'etcd.restart': {
    roles: ['coordinator'],
    params: z.strictObject({
      generation: z.int().min(1),
      by: z.string().min(1).max(200),
      /** The operator knows that this stops the service: fewer than three members cannot do without one. Left out otherwise. */
      stopsService: z.literal(true).optional(),
      /**
       * Starts another etcd on the data: the one from this file, which was installed `forLater`, or the distribution's. One that does not
       * answer is restarted then too, since this may be how it comes back.
       */
      program: etcdChoiceSchema.optional(),
      /** The whole host boots anew. Left out otherwise. */
      host: z.literal(true).optional(),
      /** The member does not serve, and the restart is meant to repair it. Needs no quorum. Ignored if the member is healthy. */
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

  /** What an upgrade of this member depends on, as only its host can tell. */
  'etcd.upgradeFacts': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({
      /** On the file system of the data dir. */
      freeBytes: z.number().min(0),
      /** Told by the first agents that had this method. */
      memberChangesInLog: z.int().min(0).nullable(),
      /** Keys by the API of etcd 2 in etcd's last snapshot of its log, and requests in the log since; null where they cannot be read. */
      v2Keys: z.int().min(0).nullable().optional(),
      v2Requests: z.int().min(0).nullable().optional(),
    }),
  },
  /** The member list in this member's database, read now. etcd 3.6 starts from it. */
  'etcd.storedMembers': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ members: z.array(reportedMemberSchema.omit({ name: true })).max(100) }),
  },
  /** Who has a connection to this node's etcd as its client, agents and the coordinator included. */
  'etcd.clients': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({
      clients: z
        .array(z.strictObject({ address: z.string().max(100), connections: z.int().min(1) }))
        .max(1_000),
    }),
  },
  /** Asks the etcd that is installed here, or `program`, whether it has these options and takes these values. Starts nothing. */
  'etcd.tryOptions': {
    roles: ['coordinator'],
    params: z.strictObject({ options: etcdOptionsSchema, program: etcdChoiceSchema.optional() }),
    result: z.strictObject({ problems: z.array(z.string().max(500)).max(50) }),
  },
  /**
   * A defragmentation of this node's database begins, which explains an etcd that does not answer for so long; 0: it is
   * over. Forgotten when the agent restarts. Answers the room on the disk of the data dir.
   */
  'defrag.announce': {
    roles: ['coordinator'],
    params: z.strictObject({ forMs: z.int().min(0).max(announceMsMax), by: z.string().min(1).max(200) }),
    result: z.strictObject({ freeBytes: z.number().min(0) }),
  },
  /** Stops etcd and moves a data dir of `bootstrapId` aside. Refused for any other. */
  'etcd.quarantine': {
    roles: ['coordinator'],
    params: z.strictObject({ bootstrapId: z.uuid() }),
    result: z.strictObject({ movedTo: z.string().nullable(), dataDir: dataDirSchema }),
  },
  /** What an operation has moved aside on this node, and how its data dir is: read-only, of any operation. */
  'operation.look': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: operationViewSchema,
  },
  /**
   * The steps of the operation that this node's spec names, and of no other. Each is idempotent. This one stops etcd and moves
   * its data aside: that of a cluster which the spec names as a former one.
   */
  'operation.quarantine': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: z.strictObject({ movedTo: z.string().nullable() }),
  },
  /** Makes a data dir of the snapshot that the spec names, and puts it in the place of the one that was moved aside. */
  'operation.place': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: z.strictObject({ placed: z.boolean() }),
  },
  /** Puts back what the operation that is undone had moved aside; what is there now is moved aside for it. */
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
  /** Starts etcd on the data that was put there, and never on anything else. */
  'operation.start': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: z.strictObject({ started: z.boolean() }),
  },
  /** What this agent knows of itself and sees of the others: read-only, from memory, nothing is asked for it. */
  'peer.view': { roles: ['coordinator', 'peer'], params: z.strictObject({}), result: peerViewSchema },
  'heal.status': { roles: ['coordinator'], params: z.strictObject({}), result: healStatusSchema },
  /** No repair begins until `until`; one that has removed its old entry goes on to its end. Survives restarts. */
  'heal.pause': { roles: ['coordinator'], params: pauseSchema, result: z.strictObject({}) },
  'heal.resume': {
    roles: ['coordinator'],
    params: z.strictObject({ by: z.string().min(1).max(200) }),
    result: z.strictObject({ wasPaused: z.boolean() }),
  },
  /** Events with a number above `after`, oldest first; `after: 0` begins with the oldest that is kept. */
  'events.read': {
    roles: ['coordinator'],
    params: z.strictObject({ after: z.int().min(0), limit: z.int().min(1).max(eventsPageMax) }),
    result: z.strictObject({
      events: z.array(agentEventSchema).max(eventsPageMax),
      /** The highest number there is; 0 where there are none. */
      newest: z.int().min(0),
    }),
  },
  /**
   * Removes another node's member through the guards of a repair, for a host that does not come back. Sent to the agent
   * of a healthy voter. With `dryRun` the guards are only told.
   */
  'member.remove': {
    roles: ['coordinator'],
    params: z.strictObject({ memberId: hexIdSchema, dryRun: z.boolean(), by: z.string().min(1).max(200) }),
    result: z.strictObject({ guards: z.array(guardViewSchema).max(20), removed: z.boolean() }),
  },
  /** Asks the node itself for a repair of its healthy or unhealthy member, through all guards. Returns when it is accepted. */
  'member.replace': {
    roles: ['coordinator'],
    params: z.strictObject({ dryRun: z.boolean(), by: z.string().min(1).max(200) }),
    result: z.strictObject({
      guards: z.array(guardViewSchema).max(20),
      steps: z.array(z.string()).max(20),
      accepted: z.boolean(),
    }),
  },
  /** The end of a log, for a bug report: private keys and the keys of users are taken out before it leaves the host. */
  'logs.read': {
    roles: ['coordinator'],
    params: z.strictObject({ of: z.enum(['agent', 'etcd']), bytesMax: z.int().min(1).max(logBytesMax) }),
    result: z.strictObject({ text: z.string() }),
  },
  /** What this node's disk holds, and what it has seen of the others: read-only, takes no quorum. */
  'disk.report': { roles: ['coordinator'], params: z.strictObject({}), result: diskReportSchema },
  /** The file system that is under the data dir now is the right one, though it is new and empty. */
  'disk.accept': {
    roles: ['coordinator'],
    params: z.strictObject({ by: z.string().min(1).max(200) }),
    result: z.strictObject({ fileSystem: z.string() }),
  },
});

/** What an agent without identity answers, once per connection, and nothing else. */
export const enrolmentMethods = defineMethods({
  /** The coordinator proves itself first; the agent answers with its request and its own proof. */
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
