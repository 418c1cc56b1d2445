/**
 * Schemas for the coordinator's JSON records, such as tokens, enrolled nodes and the cluster record. Records are
 * validated on every read.
 */
import {
  etcdTuningSchema,
  hexIdSchema,
  instantSchema,
  joinTokenSchema,
  nameSchema,
  operationSchema,
  pemSchema,
  previousClusterSchema,
  previousClustersMax,
  revocationsSchema,
  serialSchema,
  sha256Schema,
  uint64Schema,
} from '@etcd-agent/protocol';
import * as z from 'zod';

/** A stored join token. Once the token has been used, `bound` holds the agent's public key hash and certificate. */
export const tokenRecordSchema = z.strictObject({
  token: joinTokenSchema,
  madeAt: instantSchema,
  bound: z.strictObject({ publicKeySha256: sha256Schema, certificate: pemSchema }).optional(),
});
export type TokenRecord = z.infer<typeof tokenRecordSchema>;

/** An enrolled node. */
export const nodeRecordSchema = z.strictObject({
  name: nameSchema,
  certificateSha256: sha256Schema,
  certificate: pemSchema,
  enrolledAt: instantSchema,
  /** Set while the agent's key is being replaced. The agent may present either certificate. */
  nextCertificate: pemSchema.optional(),
});
export type NodeRecord = z.infer<typeof nodeRecordSchema>;

/**
 * Specifies which etcd binary each node uses: either a file, identified by its checksum, or the distribution package.
 * `version` is the oldest version across the nodes.
 */
export const etcdBinariesSchema = z.strictObject({
  version: z.string(),
  nodes: z.array(
    z.strictObject({ node: nameSchema, program: z.union([sha256Schema, z.literal('package')]) }),
  ),
});
export type EtcdBinaries = z.infer<typeof etcdBinariesSchema>;

/**
 * The cluster record, which is saved before any node receives its member spec. It holds the member and cluster IDs,
 * precomputed from the cluster token and peer URLs, so that each node's IDs can be verified even when an interrupted
 * command is resumed.
 */
export const clusterRecordSchema = z.strictObject({
  bootstrapId: z.uuid(),
  token: z.string(),
  clusterId: hexIdSchema,
  members: z
    .array(z.strictObject({ name: nameSchema, memberId: hexIdSchema, peerURLs: z.array(z.string()) }))
    .min(1),
  etcdVersion: z.string(),
  /** The highest configuration generation that may have been sent to an agent. */
  generation: z.int().min(1),
  /** A hash of the latest member specs, ignoring their generation number. */
  specsSha256: sha256Schema,
  /** A hash of the etcd settings only. May be absent if this record was rebuilt from the agents' member specs. */
  settingsSha256: sha256Schema.optional(),
  /** Nodes that an operator deliberately removed from the cluster. */
  unwanted: z.array(nameSchema).default([]),
  /** Reinstalled hosts and the members they replace. */
  replaces: z.array(z.strictObject({ node: nameSchema, memberId: hexIdSchema })).default([]),
  /** Nodes to remove once their replacements have joined. */
  leaving: z.array(nameSchema).optional(),
  /** Nodes with an address change in progress, and their previous client URLs. */
  moving: z.array(z.strictObject({ node: nameSchema, clientURL: z.string() })).optional(),
  /**
   * The nodes that an unfinished `apply` has already updated, with their new settings. These settings override the
   * stored topology.
   */
  rollout: z.array(z.strictObject({ node: nameSchema, settings: etcdTuningSchema })).optional(),
  /**
   * Whether agents recognize each other by public key as well as by certificate. Set the first time an agent
   * certificate is renewed.
   */
  pinsKeys: z.literal(true).optional(),
  /** The cluster's previous identities, newest first. Each restore adds one entry. */
  previous: z.array(previousClusterSchema).max(previousClustersMax).default([]),
  /** An unfinished restore or restore rollback. It blocks all other changes. */
  underWay: operationSchema.optional(),
  /** Set if too few nodes had this cluster's data to undo the operation in `underWay`. */
  irreversible: z.literal(true).optional(),
  /** The etcd binaries that the nodes will run once the operation in `underWay` finishes. */
  switchTo: etcdBinariesSchema.optional(),
  /** Set when the operation in `underWay` is rebuilding the cluster at new addresses and has not yet taken its snapshot. */
  readdressing: z
    .strictObject({
      /**
       * The new topology, which overrides cluster.yaml. It is stored in the cluster record so that a single write
       * updates both the addresses and the member IDs.
       */
      topology: z.string(),
      /**
       * The voting members whose data is intact. Among any `quorum` of these members, at least one has each
       * acknowledged write.
       */
      sources: z.array(nameSchema),
      quorum: z.int().min(1),
    })
    .optional(),
  /** Revision history across all restores; see `from-snapshot/plan/revisions.ts`. An old-format record (format 1) lacks it. */
  revisions: z
    .strictObject({
      highest: uint64Schema,
      raises: z.array(z.strictObject({ from: uint64Schema, to: uint64Schema })),
      repeated: z.boolean(),
    })
    .optional(),
  /** The ID of the restore that was undone. Set only if `restore undo` created this record. */
  undoes: z.uuid().optional(),
  /** Set if the restore that created this cluster edited its snapshot. `pausedPatroni` lists key prefixes. */
  edited: z
    .strictObject({
      originalSha256: z.string(),
      pausedPatroni: z.array(z.string()),
      /** The paused clusters whose configuration was not rolled back. */
      keptPatroniConfig: z.array(z.string()).optional(),
      /** See `keptConfigDigests`. */
      configDigests: z.record(z.string(), z.string()).optional(),
    })
    .optional(),
  /** Set from the first `adopt take` until `adopt finish`. The IDs of an adopted cluster do not follow from `token`. */
  adoption: z
    .strictObject({
      /** Healing is off until the stage is `taken`. */
      stage: z.enum(['taking', 'taken']),
      /** The nodes that may have received a member spec. */
      taken: z.array(nameSchema),
      /** The client URL at which each member accepted the operator's original credentials. */
      endpoints: z.array(z.strictObject({ node: nameSchema, url: z.string() })),
    })
    .optional(),
  recordedAt: instantSchema,
  /**
   * Set while `bootstrap --reset` is moving the data directories aside. No other operation may run until the reset
   * finishes.
   */
  resetting: z.literal(true).optional(),
  /** The time at which all members were confirmed healthy with the expected IDs. */
  completedAt: instantSchema.optional(),
});
export type ClusterRecord = z.infer<typeof clusterRecordSchema>;

/** The progress of a CA rotation, kept until the previous CAs are deleted. See `store/ca/plan/rotation-stages.ts`. */
export const rotationRecordSchema = z.strictObject({
  startedAt: instantSchema,
  /** SHA-256 hashes of the public keys of the CAs being replaced. */
  former: z.strictObject({
    etcd: sha256Schema.optional(),
    peer: sha256Schema.optional(),
    agent: sha256Schema.optional(),
  }),
  /** The current stage of the rotation. If it is absent, see `oldFormatRotationStage`. */
  stage: z
    .enum(['trusting', 'issuing', 'restarting', 'overlapping', 'dropping', 'finishing', 'aborting'])
    .optional(),
  /** Set if one of the CAs being replaced has a compromised key. */
  stolen: z.literal(true).optional(),
  /** With `stolen`: the nodes whose keys have been replaced. */
  rekeyed: z.array(nameSchema).optional(),
  /** Set if the rotation waits for `--finish` only so that monitor certificates can be replaced. */
  monitored: z.literal(true).optional(),
  /** Progress flags that format 2 used instead of `stage`. They still appear in `status -o json`. */
  exchanged: z.literal(true).optional(),
  finishing: z.literal(true).optional(),
});
export type RotationRecord = z.infer<typeof rotationRecordSchema>;

/** Public key hashes (SHA-256) of user-provided CAs. The coordinator never renews these CAs. */
export const ownCasRecordSchema = z.strictObject({ publicKeys: z.array(sha256Schema) });

/** Application certificates, oldest first. */
export const issuedCertificatesRecordSchema = z.strictObject({
  certificates: z.array(
    z.strictObject({
      name: nameSchema,
      certificate: pemSchema,
      issuedAt: instantSchema,
      revokedAt: instantSchema.optional(),
      /** The options from the original request, reused on renewal. */
      directory: z.string().optional(),
      program: z.enum(['kube-apiserver', 'patroni', 'prometheus']).optional(),
      expiry: z.string().optional(),
      keyElsewhere: z.literal(true).optional(),
    }),
  ),
});
export type IssuedCertificatesRecord = z.infer<typeof issuedCertificatesRecordSchema>;

/** The key prefixes that an application may read and write, or etcd's root role. */
export const grantSchema = z.union([z.literal('root'), z.array(z.string().min(1)).readonly()]);
export type Grant = z.infer<typeof grantSchema>;

export const ledgerRecordSchema = z.strictObject({
  certificates: z.array(
    z.strictObject({
      /** The node that the certificate was issued to, or null for an operator certificate. */
      node: nameSchema.nullable(),
      list: z.enum(['etcd', 'peer']),
      serial: serialSchema,
      /** Serial numbers of the CA certificates in this certificate's chain. */
      chain: z.array(serialSchema),
      publicKeySha256: sha256Schema,
      notAfter: instantSchema,
    }),
  ),
  revoked: revocationsSchema,
  /** Serial numbers of the cross-certificates left behind by aborted CA rotations. */
  abandoned: revocationsSchema.optional(),
  /** For 0.6.0: unused, but its coordinator requires the field. Afterward, make it optional and stop writing it. */
  delivered: z.record(nameSchema, z.int().min(0)),
});
export type LedgerRecord = z.infer<typeof ledgerRecordSchema>;

/** The files that an adoption has replaced, by path. */
export const originalsSchema = z.record(z.string(), z.string());
