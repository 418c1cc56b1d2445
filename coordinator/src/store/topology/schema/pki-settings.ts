/**
 * Resolves CA and certificate settings from the topology's `pki:` section, cfssl files and the defaults. This module
 * has no side effects.
 */
import {
  type CfsslConfigJson,
  type CsrJson,
  expiryMsMax,
  type KeyRequest,
  type KeyUsage,
  PkiError,
  parseExpiry,
  type SigningProfile,
  type Subject,
  type SubjectName,
} from '@etcd-agent/pki';
import type { YamlPath } from '@etcd-agent/strict-yaml';
import { defaultHostKinds, type TopologyFile } from './schema.js';

/** A user-provided CA from the topology. */
export interface OwnCa {
  /** The PEM chain, from the signing CA to the root. */
  readonly certificates: string;
  /** The path to the private key, or an external signer. */
  readonly key: { readonly file: string } | Signer;
}

/**
 * An external signer: either a program that reads a CSR and prints the certificate, or a directory where CSRs are left
 * for manual signing.
 */
export type Signer = { readonly program: readonly string[] } | { readonly requests: string };

export type UserProvidedCas = { readonly [name in 'etcd' | 'peer']?: OwnCa };

/** The parsed cfssl files that the topology references. */
export interface CfsslFiles {
  readonly caCsr?: CsrJson;
  readonly csr?: CsrJson;
  readonly config?: CfsslConfigJson;
  readonly own?: UserProvidedCas;
}

export interface PkiSettings {
  readonly ca: { readonly subject: Subject; readonly key: KeyRequest; readonly expiry: string };
  readonly leaf: {
    readonly names: readonly SubjectName[];
    readonly CN: string;
    readonly key: KeyRequest;
    readonly expiry: string;
    readonly usages: readonly KeyUsage[];
  };
  /** The standard host names to add to every server certificate. Defaults to all of `defaultHostKinds`. */
  readonly defaultHosts?: readonly (typeof defaultHostKinds)[number][];
  /** The user-provided CAs. Absent if the coordinator generates all CAs. */
  readonly own?: UserProvidedCas;
}

/** The default PKI settings. Do not change them, because existing topologies that omit a setting rely on these values. */
const defaults = {
  key: { algo: 'rsa', size: 4096 } as const,
  names: [{ C: 'CN', ST: 'Beijing', L: 'Beijing', O: 'etcd', OU: 'etcd Security' }],
  expiry: '87600h',
  usages: ['signing', 'key encipherment', 'server auth', 'client auth'] as const,
  caCN: 'etcd-root-ca',
  leafCN: 'etcd',
};

const hourMs = 3_600_000;

/**
 * The default CA lifetime, as a multiple of the leaf certificate lifetime. This lets leaf certificates be renewed once
 * without outliving the CA.
 */
const caLifetimeFactor = 2;

export interface ParsedPkiSettings {
  readonly settings: PkiSettings;
  readonly problems: readonly { path: YamlPath; message: string }[];
  warnings(topology: TopologyFile): string[];
}

export function pkiSettings(pki: TopologyFile['pki'], files: CfsslFiles): ParsedPkiSettings {
  const problems: { path: YamlPath; message: string }[] = [];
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
    pki.caExpiry ??
    files.caCsr?.ca.expiry ??
    `${Math.min(caLifetimeFactor * expiryMs, expiryMsMax) / hourMs}h`;
  const notes = chosen.kind === 'profile' && chosen.note !== undefined ? [chosen.note] : [];
  if (expiryMs > 0 && parseExpiry(caExpiry) < expiryMs)
    notes.push(
      `${pki.caExpiry === undefined ? `ca.expiry in ${pki.caCsr}` : 'pki.caExpiry'} is ${caExpiry}, shorter than the certificate lifetime of ${expiry}: certificates will expire with their CA`,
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

// Warns about hosts that appear only in the cfssl CSR file. These hosts are ignored, because SANs come from the
// topology.
function hostWarnings(topology: TopologyFile, { csr }: CfsslFiles): string[] {
  if (csr === undefined) return [];
  const kinds = topology.pki.defaultHosts ?? defaultHostKinds;
  const nodeHosts = new Set(
    topology.nodes.flatMap(({ name, address, peerAddress = address, dns = [], ips = [] }) => [
      address,
      peerAddress,
      ...dns,
      ...ips,
      ...kinds.map((kind) => (kind === 'nodeName' ? name : kind)),
    ]),
  );
  const extra = csr.hosts.filter((host) => !nodeHosts.has(host));
  return extra.length === 0
    ? []
    : [
        `hosts in ${topology.pki.csr} that do not belong to any node are ignored: ${extra.join(', ')} (to include them, add them to a node's dns or ips)`,
      ];
}

type ProfileChoice =
  /** There is no signing configuration. */
  | { readonly kind: 'none' }
  | { readonly kind: 'profile'; readonly profile: SigningProfile; readonly note?: string }
  | { readonly kind: 'problem'; readonly path: YamlPath; readonly message: string };

/**
 * The key usages that a signing profile must allow. `client auth` is included because etcd also uses its certificate as
 * a client, when connecting to peers and to its own gRPC gateway.
 */
const usagesNeeded = ['server auth', 'client auth'] as const;

/**
 * Selects the signing profile from a cfssl configuration. The `default` profile is often incomplete: most
 * configurations set only the expiry there and put the key usages in a named profile for `cfssl gencert -profile`.
 */
function chooseProfile(config: CfsslConfigJson | undefined, name: string | undefined): ProfileChoice {
  if (config === undefined)
    return name === undefined ? { kind: 'none' } : problem('profile', 'requires pki.config to be set');
  const all = new Map([['default', config.default], ...config.profiles]);
  if (name !== undefined) {
    const profile = all.get(name);
    if (profile === undefined)
      return problem(
        'profile',
        `${name} is not a profile in pki.config (available: ${[...all.keys()].join(', ')})`,
      );
    const why = unfit(profile);
    return why === undefined ? { kind: 'profile', profile } : problem('profile', `${name} ${why}`);
  }
  const why = unfit(config.default);
  const [only, ...more] = config.profiles;
  if (only === undefined || (config.hasDefault && why === undefined))
    return why === undefined
      ? { kind: 'profile', profile: config.default }
      : problem('config', `default profile ${why}`);
  // If there is no default profile and no obvious alternative, warn and use cfssl's defaults. An error here would
  // prevent the coordinator from loading the stored topologies of some existing clusters.
  if (!config.hasDefault && (more.length > 0 || unfit(only[1]) !== undefined)) {
    const { expiry } = config.default;
    const note = `certificates use cfssl's default lifetime of ${expiry} because pki.config has no default profile; set pki.profile to choose a profile`;
    return { kind: 'profile', profile: config.default, note };
  }
  const fit = [...config.profiles].filter(([, profile]) => unfit(profile) === undefined);
  if (fit.length === 0) return problem('config', `profile ${only[0]} ${unfit(only[1])}`);
  const [[fitting, profile], ...others] = fit as [[string, SigningProfile], ...typeof fit];
  // If exactly one profile is suitable, use it. The unsuitable profiles are typically server-only or client-only.
  if (others.length === 0)
    return { kind: 'profile', profile, note: `certificates are issued with profile ${fitting}` };
  const names = fit.map(([each]) => each).join(' or ');
  return problem('config', `has ${config.profiles.size} profiles: set pki.profile to ${names}`);
}

/** Returns the reason the profile is unsuitable for etcd, if any. */
function unfit({ usages }: SigningProfile): string | undefined {
  const lacks = usagesNeeded.filter((usage) => !usages.includes(usage));
  if (lacks.length > 0) return `lacks ${lacks.map((usage) => `"${usage}"`).join(' and ')}: etcd needs both`;
  const ofCa = usages.find((usage) => usage === 'cert sign' || usage === 'crl sign');
  return ofCa === undefined ? undefined : `has "${ofCa}", which is only valid for a CA`;
}

function problem(key: 'config' | 'profile', message: string): ProfileChoice {
  return { kind: 'problem', path: ['pki', key], message };
}
