/**
 * The topology file: what the operator wrote. Strict: an unknown key is an error. Words and units are etcd's and
 * cfssl's own.
 */
import { isIP } from 'node:net';
import { optionPattern } from '@etcd-agent/etcd';
import { subjectNameSchema } from '@etcd-agent/pki';
import { nameSchema, pathSchema, portSchema, sha256Schema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { healingSchema } from './healing-settings.js';
import { snapshotsSchema } from './snapshot-settings.js';

/** The most voters that etcd's authors advise is seven; nine leaves room for a migration. */
export const nodesMax = 9;

export const defaultHostKinds = ['nodeName', 'localhost', '127.0.0.1'] as const;

const address = z
  .string()
  .refine((text) => isIP(text) !== 0, {
    error: (issue) => `${JSON.stringify(issue.input)} is not an IP address`,
  })
  .refine((text) => !/^(0\.0\.0\.0|::|255\.255\.255\.255|22[4-9]\..*|23\d\..*)$/.test(text), {
    error: (issue) => `${JSON.stringify(issue.input)} is no address of one host`,
  });

const dnsName = z
  .string()
  .max(253)
  .regex(
    /^(?=.*[a-zA-Z])(\*\.)?([A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?)(\.[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?)*$/,
    'is not a DNS name (letters, digits, dashes and dots; *.example.org for all names below one)',
  );

/** Of this very host, or all of its addresses. */
const listenAddress = z
  .string()
  .refine((text) => isIP(text) !== 0 && !/^(255\.|22[4-9]\.|23\d\.|ff)/i.test(text), {
    error: (issue) => `${JSON.stringify(issue.input)} is no IP address that a host can listen on`,
  });
const listenClient = z.array(listenAddress).min(1).max(6).optional();

const duration = z
  .string()
  .regex(/^(\d+(h|m|s))+$/, 'is no duration as cfssl writes it, such as 87600h')
  .optional();

const keySchema = z
  .union(
    [
      z.strictObject({
        algo: z.literal('rsa'),
        size: z.union([z.literal(2048), z.literal(3072), z.literal(4096)]),
      }),
      z.strictObject({ algo: z.literal('ecdsa'), size: z.union([z.literal(256), z.literal(384)]) }),
    ],
    { error: 'must be { algo: rsa, size: 2048 | 3072 | 4096 } or { algo: ecdsa, size: 256 | 384 }' },
  )
  .describe('Key of the CAs and of every certificate.');

/** A CA that exists already. */
const ownCaSchema = z
  .strictObject({
    cert: z
      .string()
      .min(1)
      .describe('Its certificate, then those of the CAs above it up to the root; beside this file.'),
    key: pathSchema.optional().describe('Its key, on the host of the coordinator.'),
    signer: z
      .array(z.string().min(1).max(4_096))
      .min(1)
      .max(64)
      .optional()
      .describe('Instead of the key: a program that reads a request and prints the certificate.'),
    requests: pathSchema
      .optional()
      .describe('Instead of the key: a directory for requests, which people have signed.'),
  })
  .refine(
    ({ key, signer, requests }) => [key, signer, requests].filter((each) => each !== undefined).length === 1,
    {
      error: 'needs one of key, signer and requests',
    },
  )
  .optional();

const nodeSchema = z.strictObject({
  name: nameSchema.describe('Name of the node and of its etcd member.'),
  address: address.describe(
    'The IP address that clients, the other members and the coordinator reach it at.',
  ),
  dns: z
    .array(dnsName)
    .max(16)
    .optional()
    .describe('Names that clients use for it; they go into its server certificate.'),
  ips: z
    .array(address)
    .max(16)
    .optional()
    .describe(
      'More IP addresses for its certificates: of another network card, or of a load balancer in front of it.',
    ),
  listenClient: listenClient.describe('Overrides etcd.listenClient.'),
  agentPort: portSchema.optional().describe('Overrides agent.port.'),
  clientPort: portSchema.optional().describe('Overrides etcd.clientPort.'),
  peerPort: portSchema.optional().describe('Overrides etcd.peerPort.'),
  dataDir: pathSchema.optional().describe('Overrides etcd.dataDir.'),
});

const installSchema = z
  .discriminatedUnion(
    'from',
    [
      z.strictObject({ from: z.literal('package').describe('The package manager of each host.') }),
      z.strictObject({
        from: z.literal('file').describe('A file beside this one, sent to each host over the link.'),
        file: z
          .string()
          .min(1)
          .max(4096)
          .regex(/^[^\0\n]*$/, 'is no path')
          .describe("A .tar.gz as etcd's releases have it, or an etcd program; relative to this file."),
        sha256: sha256Schema.describe('Of that file, as sha256sum prints it.'),
      }),
    ],
    { error: 'must be { from: package } or { from: file, file: PATH, sha256: HEX }' },
  )
  .describe('Where etcd comes from, on hosts that do not have it. Left out: it has to be there.');
export type InstallSource = z.infer<typeof installSchema>;

const optionsSchema = z.record(
  z.string().regex(optionPattern, 'is no variable of etcd, such as ETCD_MAX_TXN_OPS'),
  z
    .union([z.string(), z.number(), z.boolean()])
    .transform(String)
    .pipe(
      z
        .string()
        .max(1_000)
        .regex(/^[ -~]*$/, 'has characters that etcd.conf cannot hold'),
    ),
);

export const topologySchema = z.strictObject({
  name: nameSchema.describe('Name of the cluster; part of every identity, so it cannot change later.'),
  nodes: z.array(nodeSchema).min(1, 'names no node').max(nodesMax, `names more than ${nodesMax} nodes`),
  agent: z.strictObject({ port: portSchema.default(2400).describe('Where the agents listen.') }).prefault({}),
  etcd: z
    .strictObject({
      dataDir: pathSchema.default('/var/lib/etcd/default.etcd').describe('Where each member keeps its data.'),
      clientPort: portSchema.default(2379).describe('Where etcd serves clients.'),
      peerPort: portSchema.default(2380).describe('Where members reach each other.'),
      listenClient: listenClient.describe(
        'Addresses at which etcd serves clients beside that of its node: 127.0.0.1 for programs on the host, 0.0.0.0 for all of it.',
      ),
      heartbeatInterval: z
        .int()
        .min(10)
        .max(10_000)
        .default(500)
        .describe('Milliseconds; at least the round trip between the hosts.'),
      electionTimeout: z
        .int()
        .min(50)
        .max(50_000)
        .default(2500)
        .describe('Milliseconds; at least five heartbeats.'),
      quotaBackendBytes: z
        .int()
        .min(0)
        .max(16 * 1024 ** 3)
        .optional()
        .describe("Largest size of the database; left out: etcd's own 2 GiB."),
      autoCompactionMode: z
        .enum(['periodic', 'revision'])
        .optional()
        .describe('What autoCompactionRetention counts: time or revisions.'),
      // etcd's own 8 is a number in YAML.
      autoCompactionRetention: z
        .union([z.int().min(0).transform(String), z.string().regex(/^\d+(h|m|s)?$/)], {
          error: 'is neither a number nor hours such as "8h"',
        })
        .optional()
        .describe(
          'How much history etcd keeps, such as 8h or 1000; left out: all of it. Kubernetes compacts by itself.',
        ),
      snapshotCount: z
        .int()
        .min(1)
        .optional()
        .describe('Transactions between two snapshots of the raft log.'),
      maxRequestBytes: z.int().min(1).optional().describe('Largest request that etcd takes from a client.'),
      options: optionsSchema
        .optional()
        .describe('More options of etcd by their variables, such as ETCD_MAX_TXN_OPS: 256.'),
      install: installSchema.optional(),
    })
    .prefault({}),
  healing: healingSchema.describe('What every agent may do by itself when its etcd fails.'),
  snapshots: snapshotsSchema.describe('Snapshots that agents take by themselves. Left out: none.'),
  pki: z
    .strictObject({
      key: keySchema.optional(),
      names: z
        .array(subjectNameSchema)
        .min(1)
        .max(4)
        .optional()
        .describe('Subject of the CAs and certificates: C, ST, L, O, OU.'),
      expiry: duration.describe('How long certificates are valid. Left out: ten years.'),
      caExpiry: duration.describe('How long their CAs are valid. Left out: twice as long.'),
      defaultHosts: z
        .array(z.enum(defaultHostKinds))
        .max(defaultHostKinds.length)
        .optional()
        .describe(
          'Names added to every server certificate: any of nodeName, localhost and 127.0.0.1, or [] for none. Left out: all three.',
        ),
      etcdCa: ownCaSchema.describe('A CA of your own for clients and servers. Left out: one is made.'),
      peerCa: ownCaSchema.describe(
        'The same for members. Whoever has a certificate of it can act as a member.',
      ),
      caCsr: z.string().optional().describe('An existing cfssl file: the request of the root CA.'),
      csr: z.string().optional().describe('An existing cfssl file: the request of the etcd certificates.'),
      config: z.string().optional().describe('An existing cfssl file: signing policy (expiry, usages).'),
      profile: z
        .string()
        .min(1)
        .optional()
        .describe('Which profile of config; left out: default, or its only one.'),
    })
    .prefault({}),
});

/** The topology with every default in place; PKI files are not read yet. */
export type TopologyFile = z.infer<typeof topologySchema>;
