/**
 * What the CAs and certificates of a cluster look like: from the topology's `pki:`, from cfssl files, or from the
 * runbook's defaults. Pure.
 */
import {
  type ConfigJson,
  type CsrJson,
  expiryMsMax,
  type KeyRequest,
  PkiError,
  parseExpiry,
  type Subject,
  type SubjectName,
  type Usage,
} from '@etcd-agent/pki';
import type { Path } from '@etcd-agent/strict-yaml';
import { defaultHostKinds, type TopologyFile } from './schema.js';
import { chooseProfile } from './signing-profile.js';

/** A CA of the user's, as the topology has it. */
export interface OwnCa {
  /** From the one that signs up to the root. PEM. */
  readonly certificates: string;
  /** Where its key is, or who signs instead. */
  readonly key: { readonly file: string } | Signer;
}

/** `program`: reads a request, and prints the certificate. `requests`: a directory, where people put it. */
export type Signer = { readonly program: readonly string[] } | { readonly requests: string };

export type OwnCas = { readonly [name in 'etcd' | 'peer']?: OwnCa };

/** cfssl's own files, where the topology names them. */
export interface CfsslFiles {
  readonly caCsr?: CsrJson;
  readonly csr?: CsrJson;
  readonly config?: ConfigJson;
  readonly own?: OwnCas;
}

export interface PkiSettings {
  readonly ca: { readonly subject: Subject; readonly key: KeyRequest; readonly expiry: string };
  readonly leaf: {
    readonly names: readonly SubjectName[];
    readonly CN: string;
    readonly key: KeyRequest;
    readonly expiry: string;
    readonly usages: readonly Usage[];
  };
  /** Undefined means all of them. */
  readonly defaultHosts?: readonly (typeof defaultHostKinds)[number][];
  /** Left out where all CAs are made. */
  readonly own?: OwnCas;
}

/** The runbook's values. */
const defaults = {
  key: { algo: 'rsa', size: 4096 } as const,
  names: [{ C: 'CN', ST: 'Beijing', L: 'Beijing', O: 'etcd', OU: 'etcd Security' }],
  expiry: '87600h',
  usages: ['signing', 'key encipherment', 'server auth', 'client auth'] as const,
  caCN: 'etcd-root-ca',
  leafCN: 'etcd',
};

const hourMs = 3_600_000;

/** A CA that signs for ten years must still have ten when it signs the next time. */
const caLives = 2;

export interface PkiReading {
  readonly settings: PkiSettings;
  readonly problems: readonly { path: Path; message: string }[];
  warnings(topology: TopologyFile): string[];
}

export function pkiSettings(pki: TopologyFile['pki'], files: CfsslFiles): PkiReading {
  const problems: { path: Path; message: string }[] = [];
  const chosen = chooseProfile(files.config, pki.profile);
  if (chosen.kind === 'problem') problems.push(chosen);
  const profile = chosen.kind === 'profile' ? chosen.profile : undefined;
  const expiry = profile?.expiry ?? pki.expiry ?? defaults.expiry;
  const usages = profile?.usages ?? defaults.usages;
  let expiryMs = 0;
  try {
    expiryMs = parseExpiry(expiry);
  } catch (error) {
    if (!(error instanceof PkiError)) throw error;
    problems.push({ path: ['pki', 'expiry'], message: error.message });
  }
  const caExpiry =
    pki.caExpiry ?? files.caCsr?.ca.expiry ?? `${Math.min(caLives * expiryMs, expiryMsMax) / hourMs}h`;
  const notes = chosen.kind === 'profile' && chosen.note !== undefined ? [chosen.note] : [];
  if (expiryMs > 0 && parseExpiry(caExpiry) < expiryMs)
    notes.push(
      `${pki.caExpiry === undefined ? `ca.expiry of ${pki.caCsr}` : 'pki.caExpiry'} is ${caExpiry}, shorter than the ${expiry} of what the CA signs: certificates end with their CA`,
    );
  const key = pki.key ?? defaults.key;
  const names = (pki.names ?? defaults.names) as readonly SubjectName[];
  const settings: PkiSettings = {
    ca: {
      subject: files.caCsr ?? { CN: defaults.caCN, names },
      key: files.caCsr?.key ?? key,
      expiry: caExpiry,
    },
    leaf: {
      CN: files.csr?.CN || defaults.leafCN,
      names: files.csr?.names ?? names,
      key: files.csr?.key ?? key,
      expiry,
      usages,
    },
    ...(pki.defaultHosts === undefined ? {} : { defaultHosts: pki.defaultHosts }),
    ...(files.own === undefined ? {} : { own: files.own }),
  };
  return { settings, problems, warnings: (topology) => [...notes, ...hostWarnings(topology, files)] };
}

// The product takes hosts from the nodes, not from the file: say so where the two differ.
function hostWarnings(topology: TopologyFile, { csr }: CfsslFiles): string[] {
  if (csr === undefined) return [];
  const kinds = topology.pki.defaultHosts ?? defaultHostKinds;
  const ours = new Set(
    topology.nodes.flatMap(({ name, address, dns = [], ips = [] }) => [
      address,
      ...dns,
      ...ips,
      ...kinds.map((kind) => (kind === 'nodeName' ? name : kind)),
    ]),
  );
  const extra = csr.hosts.filter((host) => !ours.has(host));
  return extra.length === 0
    ? []
    : [
        `hosts of ${topology.pki.csr} that no node has are not certified: ${extra.join(', ')} (add names to the dns of a node, and addresses to its ips)`,
      ];
}
