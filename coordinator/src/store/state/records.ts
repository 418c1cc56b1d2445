/**
 * What the coordinator remembers besides keys and certificates: tokens, enrolled nodes, the bootstrap. JSON on disk,
 * checked at every read.
 */
import {
  etcdSettingsSchema,
  formerClusterSchema,
  formerClustersMax,
  hexIdSchema,
  instantSchema,
  joinTokenSchema,
  nameSchema,
  operationSchema,
  pemSchema,
  revocationsSchema,
  serialSchema,
  sha256Schema,
  uint64Schema,
} from '@etcd-agent/protocol';
import * as z from 'zod';

/** A join token and how far it has been used. `bound`: it belongs to one key now, and this is that key's certificate. */
export const tokenRecordSchema = z.strictObject({
  token: joinTokenSchema,
  madeAt: instantSchema,
  bound: z.strictObject({ publicKeySha256: sha256Schema, certificate: pemSchema }).optional(),
});
export type TokenRecord = z.infer<typeof tokenRecordSchema>;

/** A node that has an identity. */
export const nodeRecordSchema = z.strictObject({
  name: nameSchema,
  certificateSha256: sha256Schema,
  certificate: pemSchema,
  enrolledAt: instantSchema,
});
export type NodeRecord = z.infer<typeof nodeRecordSchema>;

/** The etcd of each node: the SHA-256 of a file, or the distribution's package. `version` is the oldest of them. */
export const etcdProgramsSchema = z.strictObject({
  version: z.string(),
  nodes: z.array(
    z.strictObject({ node: nameSchema, program: z.union([sha256Schema, z.literal('package')]) }),
  ),
});
export type EtcdPrograms = z.infer<typeof etcdProgramsSchema>;

/** The etcd settings that all members share. */
const tuningSchema = etcdSettingsSchema.omit({
  version: true,
  dataDir: true,
  listenPeerURLs: true,
  listenClientURLs: true,
  initialAdvertisePeerURLs: true,
  advertiseClientURLs: true,
});
export type Tuning = z.infer<typeof tuningSchema>;

/**
 * The bootstrap, written before any node hears of it. Ids follow from token and peer URLs, so that every node and every
 * resume can be checked against them.
 */
export const clusterRecordSchema = z.strictObject({
  bootstrapId: z.uuid(),
  token: z.string(),
  clusterId: hexIdSchema,
  members: z
    .array(z.strictObject({ name: nameSchema, memberId: hexIdSchema, peerURLs: z.array(z.string()) }))
    .min(1),
  etcdVersion: z.string(),
  /** Of the last spec that was, or may have been, sent. */
  generation: z.int().min(1),
  /** Of the specs of that generation, without the generation itself. */
  specsSha256: sha256Schema,
  /** Likewise, of what etcd itself runs with only. Unknown after an import that learnt from agents. */
  settingsSha256: sha256Schema.optional(),
  /** Nodes whose member an operator removed on purpose. */
  unwanted: z.array(nameSchema).default([]),
  /** Reinstalled hosts, each with the member whose place it takes. */
  replaces: z.array(z.strictObject({ node: nameSchema, memberId: hexIdSchema })).default([]),
  /** Nodes that others replace: each is removed as soon as these have joined. */
  leaving: z.array(nameSchema).optional(),
  /** Nodes that were told of their new place and have not arrived there yet, each with the URL at which its etcd served before. */
  moving: z.array(z.strictObject({ node: nameSchema, clientURL: z.string() })).optional(),
  /** During an unfinished `apply`: the nodes that have had their turn, with the settings that replace those of the stored topology. */
  rollout: z.array(z.strictObject({ node: nameSchema, settings: tuningSchema })).optional(),
  /** Agents know each other by their keys too: since the first of their certificates was renewed. */
  pinsKeys: z.literal(true).optional(),
  /** The clusters that this one was before it was restored, the newest first. */
  previous: z.array(formerClusterSchema).max(formerClustersMax).default([]),
  /** A restore, or its undoing, that has not ended: nothing else is changed until it has. */
  underWay: operationSchema.optional(),
  /** The etcd to which `underWay` switches the nodes. */
  switchTo: etcdProgramsSchema.optional(),
  /** `underWay` rebuilds the cluster at new addresses, and its snapshot has not been taken yet. */
  readdressing: z
    .strictObject({
      /** Overrides cluster.yaml, so that the addresses and the member ids change in one write. */
      topology: z.string(),
      /** The voters with intact data. Any `quorum` of them hold every acknowledged write. */
      sources: z.array(nameSchema),
      quorum: z.int().min(1),
    })
    .optional(),
  /** Of all clusters that this one was: see `restore/plan/revisions.ts`. Left out by a coordinator that did not note them. */
  revisions: z
    .strictObject({
      highest: uint64Schema,
      raises: z.array(z.strictObject({ from: uint64Schema, to: uint64Schema })),
      repeated: z.boolean(),
    })
    .optional(),
  /** It was made, or is being made, of what was there before this restore: that one is taken back. */
  undoes: z.uuid().optional(),
  recordedAt: instantSchema,
  /** It is being given up: data dirs are being moved aside. Only the reset may go on from here. */
  resetting: z.literal(true).optional(),
  /** When all members were seen healthy, with the expected ids. */
  completedAt: instantSchema.optional(),
});
export type ClusterRecord = z.infer<typeof clusterRecordSchema>;

/** A CA rotation, from its first write until the previous CAs are deleted. See `store/ca/plan/rotation-stages.ts`. */
export const rotationRecordSchema = z.strictObject({
  startedAt: instantSchema,
  /** The CAs that are being replaced, by the SHA-256 of their public keys. */
  former: z.strictObject({
    etcd: sha256Schema.optional(),
    peer: sha256Schema.optional(),
    agent: sha256Schema.optional(),
  }),
  /** Missing in format 2. */
  stage: z
    .enum(['trusting', 'issuing', 'restarting', 'overlapping', 'dropping', 'finishing', 'aborting'])
    .optional(),
  /** A previous key is compromised. */
  stolen: z.literal(true).optional(),
  /** Format 2 had these two flags instead of `stage`, and `status -o json` still shows them. */
  exchanged: z.literal(true).optional(),
  finishing: z.literal(true).optional(),
});
export type RotationRecord = z.infer<typeof rotationRecordSchema>;

/** SHA-256 of the public keys of CAs that users have brought: nobody else renews those. */
export const ownCasRecordSchema = z.strictObject({ publicKeys: z.array(sha256Schema) });

/** Certificates for applications, the newest last. */
export const issuedRecordSchema = z.strictObject({
  certificates: z.array(
    z.strictObject({
      name: nameSchema,
      certificate: pemSchema,
      issuedAt: instantSchema,
      revokedAt: instantSchema.optional(),
      /** How it was asked for, which counts when it is renewed. */
      directory: z.string().optional(),
      program: z.enum(['kube-apiserver', 'patroni', 'prometheus']).optional(),
      expiry: z.string().optional(),
      keyElsewhere: z.literal(true).optional(),
    }),
  ),
});
export type IssuedRecord = z.infer<typeof issuedRecordSchema>;

export const ledgerRecordSchema = z.strictObject({
  certificates: z.array(
    z.strictObject({
      /** Null for the operator. */
      node: nameSchema.nullable(),
      list: z.enum(['etcd', 'peer']),
      serial: serialSchema,
      /** The serial numbers of the CA certificates that are presented with it. */
      chain: z.array(serialSchema),
      publicKeySha256: sha256Schema,
      notAfter: instantSchema,
    }),
  ),
  revoked: revocationsSchema,
  /** The cross-certificates of aborted rotations. */
  abandoned: revocationsSchema.optional(),
  /** How many revocations were last sent to each agent that cannot report its lists. */
  delivered: z.record(nameSchema, z.int().min(0)),
});
export type LedgerRecord = z.infer<typeof ledgerRecordSchema>;
