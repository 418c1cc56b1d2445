/** RPC methods for keys, certificates and revocation lists. */
import * as z from 'zod';
import { defineMethods, pemSchema } from '../rpc/method-table.js';
import { revocationsSchema } from '../schemas/certificates.js';
import { sha256Schema } from '../schemas/scalars.js';
import { existingMemberSchema, existingTlsSchema } from '../schemas/spec/adoption.js';
import { rehearsalResultSchema } from '../schemas/spec/rehearsal.js';

const namePart = z.string().max(128).optional();

export const nodeCertificatesSchema = z.strictObject({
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

export const certificateMethods = defineMethods({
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
      /**
       * Returns CSRs for new keys, which replace the current keys when their certificates are installed. Until then,
       * the agent keeps them in memory and repeats them.
       */
      newKeys: z.literal(true).optional(),
    }),
    result: z.strictObject({
      etcd: pemSchema,
      peer: pemSchema,
      /** The CSR for the agent's own etcd client certificate. */
      client: pemSchema,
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
   *
   * The agent then tests a connection to the local etcd member. `problem` is set if the connection worked with the old
   * certificates but fails with the new ones. In that case, the old certificates are reinstalled if `rollBack` is true.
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
  /** Returns a CSR for a new agent key, which the agent keeps in memory until `link.renew` installs its certificate. */
  'link.request': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.strictObject({ request: pemSchema }),
  },
  /**
   * Installs a renewed agent certificate and its CA. The new CA must have the same key as the current CA or be
   * cross-signed by it. Refused unless the new CA issued the certificate for the agent's key or for that of
   * `link.request`. Closes the other callers' connections if their CA is no longer trusted.
   */
  'link.renew': {
    roles: ['coordinator'],
    params: z.strictObject({ certificate: pemSchema, agentCa: pemSchema }),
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
    isResultStrict: true,
  },
});
