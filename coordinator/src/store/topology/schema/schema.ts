/** The topology file schema. Unknown keys are errors. Names and units follow etcd and cfssl. */

import { isIP } from 'node:net';
import { expiryMsMax, subjectNameSchema } from '@etcd-agent/pki';
import { nameSchema, pathSchema, portSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { goDurationText } from '../../../base/durations.js';
import { addressHint } from '../address-hint.js';
import { etcdSettingSchemas } from './etcd-settings.js';
import { healingSchema } from './healing-settings.js';
import { installSchema } from './install-settings.js';
import { maintenanceSchema } from './maintenance-settings.js';
import { durationSchema } from './quantities.js';
import { snapshotsSchema } from './snapshot-settings.js';
import { webhookSchema } from './webhook-settings.js';

/** The maximum number of nodes: etcd's recommended limit of seven voters, plus two for migrating to new hosts. */
export const nodesMax = 9;

export const defaultHostKinds = ['nodeName', 'localhost', '127.0.0.1'] as const;

const address = z
  .string()
  .refine((text) => isIP(text) !== 0, {
    error: (issue) => `${JSON.stringify(issue.input)} is not an IP address`,
  })
  .refine((text) => !/^(0\.0\.0\.0|::|255\.255\.255\.255|22[4-9]\..*|23\d\..*)$/.test(text), {
    error: (issue) => `${JSON.stringify(issue.input)} is not a unicast address`,
  });

/** An IP address or a DNS name. The last label must start with a letter, so a mistyped IP address is not a valid name. */
const hostName = /^(?=.{1,253}$)([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)*[a-z]([a-z0-9-]{0,61}[a-z0-9])?$/i;
export const hostSchema = z
  .string()
  .refine((text) => isIP(text) !== 0 || hostName.test(text), {
    error: (issue) =>
      `${JSON.stringify(issue.input)} is not an IP address or a DNS name${addressHint(String(issue.input))}`,
    abort: true,
  })
  .refine((text) => isIP(text) === 0 || address.safeParse(text).success, {
    error: (issue) => `${JSON.stringify(issue.input)} is not a unicast address`,
  })
  .overwrite((text) => (isIP(text) === 0 ? text.toLowerCase() : text));

const dnsName = z
  .string()
  .max(253)
  .regex(
    /^(?=.*[a-zA-Z])(\*\.)?([A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?)(\.[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?)*$/,
    'is not a DNS name (letters, digits, dashes and dots, or a wildcard such as *.example.org)',
  );

/** A local or wildcard address. */
const listenAddress = z
  .string()
  .refine((text) => isIP(text) !== 0 && !/^(255\.|22[4-9]\.|23\d\.|ff)/i.test(text), {
    error: (issue) => `${JSON.stringify(issue.input)} is not an IP address that a host can listen on`,
  });
const listenClient = z.array(listenAddress).min(1).max(6).optional();

const httpUrl = z
  .string()
  .max(300)
  .regex(/^http:\/\/(\[[0-9a-f:]+\]|[A-Za-z0-9.-]+):[1-9]\d{0,4}$/)
  .refine((url) => URL.canParse(url));

const plaintextSchema = z
  .strictObject({
    listenClient: z
      .array(z.union([z.literal('address'), listenAddress], { error: 'must be address or an IP address' }))
      .min(1)
      .max(6)
      .optional()
      .describe('IP addresses to serve http clients on. The word address stands for the node address.'),
    clientPort: portSchema.optional().describe("Port for http clients. Defaults to the node's https port."),
    advertise: z
      .array(
        z.union([z.enum(['http', 'https']), httpUrl], { error: 'must be http, https or http://HOST:PORT' }),
      )
      .min(1)
      .max(8)
      .optional()
      .describe(
        'Client URLs to publish in the member list: http and https for the node address, or an http URL. Defaults to [https].',
      ),
    peers: z.boolean().optional().describe('Whether traffic between members uses http.'),
  })
  .refine(({ listenClient, clientPort, advertise }) => listenClient || !(clientPort ?? advertise), {
    error: 'requires listenClient if clientPort or advertise is set',
  });
export type PlaintextSettings = z.infer<typeof plaintextSchema>;

const hourMs = 3_600_000;
const lifetime = durationSchema({
  min: 1_000,
  max: expiryMsMax - (expiryMsMax % hourMs),
  example: '365d or 8760h',
})
  .transform(goDurationText)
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
  .describe('Key algorithm and size for the CAs and certificates.');

/** An existing CA provided by the user. */
const ownCaSchema = z
  .strictObject({
    cert: z
      .string()
      .min(1)
      .describe(
        'Path to the certificate chain, ordered from the signing CA to the root. Relative to this file.',
      ),
    key: pathSchema.optional().describe('Path to the CA private key on the coordinator host.'),
    signer: z
      .array(z.string().min(1).max(4_096))
      .min(1)
      .max(64)
      .optional()
      .describe(
        'Program that reads a CSR and prints the signed certificate. Alternative to the key setting.',
      ),
    requests: pathSchema
      .optional()
      .describe('Directory where CSRs are written for manual signing. Alternative to the key setting.'),
  })
  .refine(
    ({ key, signer, requests }) => [key, signer, requests].filter((each) => each !== undefined).length === 1,
    {
      error: 'requires exactly one of key, signer or requests',
    },
  )
  .optional();

const adoptedSwitch = z.boolean().optional();

const nodeSchema = z.strictObject({
  name: nameSchema.describe('Node name, also used as the etcd member name.'),
  address: hostSchema.describe(
    'IP address or DNS name that clients, the coordinator and the other nodes use to reach the node. With a DNS name, etcd listens on all interfaces.',
  ),
  peerAddress: hostSchema
    .optional()
    .describe('IP address or DNS name for traffic between etcd members. Defaults to address.'),
  dns: z.array(dnsName).max(16).optional().describe("DNS names to include in the node's server certificate."),
  ips: z
    .array(address)
    .max(16)
    .optional()
    .describe(
      "Additional IP addresses for the node's certificates, such as a second interface or a load balancer.",
    ),
  listenClient: listenClient.describe('Overrides etcd.listenClient.'),
  agentPort: portSchema.optional().describe('Overrides agent.port.'),
  clientPort: portSchema.optional().describe('Overrides etcd.clientPort.'),
  peerPort: portSchema.optional().describe('Overrides etcd.peerPort.'),
  dataDir: pathSchema.optional().describe('Overrides etcd.dataDir.'),
  walDir: pathSchema.optional().describe('Overrides etcd.walDir.'),
  plaintext: z
    .union([plaintextSchema, z.literal(false)], {
      error: 'must be false or have the same keys as etcd.plaintext',
    })
    .optional()
    .describe('Replaces etcd.plaintext. Use false for no plaintext.'),
});

export const topologySchema = z.strictObject({
  name: nameSchema.describe('Cluster name. It is part of every node identity and cannot be changed later.'),
  nodes: z
    .array(nodeSchema)
    .min(1, 'must list at least one node')
    .max(nodesMax, `must list at most ${nodesMax} nodes`),
  authentication: z
    .boolean()
    .optional()
    .describe(
      'Whether each application can use only the keys that certs client grants it. If omitted, the setting is left as it is, and a new cluster has no authentication.',
    ),
  agent: z
    .strictObject({ port: portSchema.default(2400).describe('Port that the agents listen on.') })
    .prefault({}),
  etcd: z
    .strictObject({
      dataDir: pathSchema.default('/var/lib/etcd/default.etcd').describe('etcd data directory on each node.'),
      walDir: pathSchema
        .optional()
        .describe(
          'Mount point of a separate disk for the write-ahead log, or a directory on that disk. Defaults to storing the WAL in dataDir.',
        ),
      clientPort: portSchema.default(2379).describe('Port for client traffic.'),
      peerPort: portSchema.default(2380).describe('Port for traffic between members.'),
      listenClient: listenClient.describe(
        'Addresses to serve clients on in addition to the node address. Use 127.0.0.1 for local clients or 0.0.0.0 for all interfaces.',
      ),
      plaintext: plaintextSchema
        .optional()
        .describe('Unencrypted http URLs that an adopted cluster still uses, in addition to https.'),
      ...etcdSettingSchemas,
      install: installSchema.optional(),
    })
    .prefault({}),
  healing: healingSchema.describe('Controls how agents automatically repair a failed member.'),
  snapshots: snapshotsSchema.describe('Scheduled snapshots taken by the agents. Disabled if omitted.'),
  maintenance: maintenanceSchema.describe(
    'Automatic defragmentation and NOSPACE recovery. Disabled if omitted.',
  ),
  webhook: webhookSchema.describe(
    'The receiver that the agents notify of repairs and problems. Disabled if omitted.',
  ),
  pki: z
    .strictObject({
      key: keySchema.optional(),
      names: z
        .array(subjectNameSchema)
        .min(1)
        .max(4)
        .optional()
        .describe('Subject of the CAs and certificates: C, ST, L, O, OU.'),
      expiry: lifetime.describe(
        'Certificate lifetime; a new value must be at least 6m. Defaults to ten years.',
      ),
      caExpiry: lifetime.describe(
        'CA lifetime; a new value must be at least 6m. Defaults to twice the certificate lifetime.',
      ),
      defaultHosts: z
        .array(z.enum(defaultHostKinds))
        .max(defaultHostKinds.length)
        .optional()
        .describe(
          'Names added to every server certificate: any of nodeName, localhost and 127.0.0.1, or [] for none. Defaults to all three.',
        ),
      etcdCa: ownCaSchema.describe(
        'Existing CA for client and server certificates. If omitted, a CA is generated.',
      ),
      peerCa: ownCaSchema.describe(
        'Existing CA for peer certificates. Anyone with a certificate from this CA can act as a member. If omitted, a CA is generated.',
      ),
      adopted: z
        .strictObject({
          keepCertificates: adoptedSwitch.describe("Keep the nodes' existing certificates and keys."),
          trustClientCa: adoptedSwitch.describe('Also trust the previous client CA.'),
          trustPeerCa: adoptedSwitch.describe('Also trust the previous peer CA.'),
        })
        .nullish()
        .describe(
          'Set by adopt take: keepCertificates, trustPeerCa and trustClientCa. Remove them to harden the cluster; they cannot be added.',
        ),
      caCsr: z.string().optional().describe('Path to an existing cfssl CSR file for the root CA.'),
      csr: z.string().optional().describe('Path to an existing cfssl CSR file for the etcd certificates.'),
      config: z.string().optional().describe('Path to an existing cfssl signing policy (expiry and usages).'),
      profile: z
        .string()
        .min(1)
        .optional()
        .describe(
          'Signing profile to use from pki.config. If omitted, the default profile or the only suitable profile is used.',
        ),
    })
    .prefault({}),
});

/** The topology with defaults applied, before any PKI files are read. */
export type TopologyFile = z.infer<typeof topologySchema>;

/** Returns the topology's JSON schema, which editors can load with `# yaml-language-server: $schema=...`. */
export function topologyJsonSchema(): object {
  return z.toJSONSchema(topologySchema, { io: 'input', unrepresentable: 'any' });
}
