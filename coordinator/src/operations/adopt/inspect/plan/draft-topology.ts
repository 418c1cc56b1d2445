/** Describes an existing cluster as a topology, and lists what a topology cannot express. */
import {
  cipherSuiteProblems,
  cipherSuitesOption,
  flagNameOf,
  reservedOptionReason,
  tuningKeyOf,
} from '@etcd-agent/etcd';
import { walDirConflicts } from '../../../../store/topology/check.js';
import { topologySchema } from '../../../../store/topology/schema/schema.js';
import { templateSnapshotsFor } from '../../../../store/topology/schema/snapshot-settings.js';
import { draftTopologyNodes, type TopologySection } from './draft-nodes.js';
import { leafCertificates } from './evaluate-access.js';
import type { InspectionFacts } from './facts.js';
import { etcdSettingValue, type MatchedMember } from './match-members.js';

export interface TopologyDraft {
  /** The contents of the topology file. Undefined values are to be skipped. */
  readonly document: TopologySection;
  /** One line for each CA that the cluster uses. */
  readonly authorities: readonly string[];
  readonly omitted: readonly string[];
}

type Members = readonly MatchedMember[];

/** Options that follow from `nodes` and `pki`, or that matter only for the first start. */
export const impliedOptionPattern =
  /^ETCD_(NAME|(DATA|WAL)_DIR|CONFIG_FILE|UNSUPPORTED_ARCH|INITIAL_(CLUSTER|ADVERTISE).*|(LISTEN|ADVERTISE)_(CLIENT|PEER)_URLS|(PEER_)?((CERT|KEY|CA|TRUSTED_CA)_FILE|CLIENT_CERT_AUTH))$/;

export function draftTopology(facts: InspectionFacts, members: Members, name: string): TopologyDraft {
  const omitted: string[] = [];
  const nodes = draftTopologyNodes(members, omitted);
  const key = members
    .flatMap((member) => leafCertificates(member, 'client'))
    .find((leaf) => leaf.key.algo !== 'other')?.key;
  const etcd = draftSettings(members, key?.algo === 'ecdsa' ? 'ecdsa' : 'rsa', omitted);
  etcd.clientCertificates = draftClientCertificates(facts, members);
  const snapshots = templateSnapshotsFor(members.flatMap(({ endpoint }) => endpoint?.version ?? []));
  const document = { name, nodes, etcd, pki: key && { key }, snapshots };
  const parse = () => topologySchema.safeParse(JSON.parse(JSON.stringify(document)));
  dropInvalid(document, parse().error?.issues ?? [], omitted);
  const { data } = parse();
  dropInvalid(document, data === undefined ? [] : walDirConflicts(data), omitted);
  for (const shared of ['clientPort', 'peerPort', 'dataDir', 'walDir', 'listenClient', 'plaintext']) {
    if (new Set(nodes.map((node) => JSON.stringify(node[shared]))).size > 1) continue;
    etcd[shared] = nodes[0]?.[shared];
    for (const node of nodes) node[shared] = undefined;
  }
  const uninspected = members
    .filter(({ etcd }) => !etcd?.isComplete || etcd.dataDir === null)
    .map(({ label }) => label);
  if (uninspected.length > 0)
    omitted.push(`${uninspected.join(', ')}: paths, timings and options, which only an agent can read`);
  if (facts.authentication === 'enabled')
    omitted.push("users and roles, which are stored in etcd's database");
  return { document, authorities: authorities(members), omitted };
}

function draftSettings(members: Members, algo: 'rsa' | 'ecdsa', omitted: string[]): TopologySection {
  const inspected = members.filter(({ etcd }) => etcd !== undefined);
  const source = inspected.find(({ etcd }) => etcd?.isComplete) ?? inspected[0];
  const quota = members
    .map(({ endpoint }) => endpoint?.quotaBytes)
    .find((bytes) => bytes && bytes !== 2 * 1024 ** 3);
  // A topology's default timings are slower than etcd's.
  const etcd: TopologySection = source?.etcd?.isComplete
    ? { heartbeatInterval: 100, electionTimeout: 1_000 }
    : { quotaBackendBytes: quota ?? undefined };
  const options: Record<string, string> = {};
  for (const name of new Set(inspected.flatMap((member) => member.etcd!.settings.map((each) => each.name)))) {
    if (impliedOptionPattern.test(name)) continue;
    const values = new Set(inspected.map((member) => etcdSettingValue(member.etcd, name)));
    const value = etcdSettingValue(source?.etcd, name);
    const key = tuningKeyOf(name);
    const problem = key === undefined ? whyNotOption(name, [...values], algo) : undefined;
    if (problem !== undefined) omitted.push(`${name}, which ${problem}`);
    else if (key === undefined) options[name] = value!;
    else {
      if (value !== undefined) etcd[key] = /^\d+$/.test(value) ? Number(value) : value;
      if (values.size > 1)
        omitted.push(`${name}, which differs between members; the value is from ${source?.label}`);
    }
  }
  // A topology needs both keys or neither. In etcd, the mode defaults to periodic, and has no effect without a retention.
  etcd.autoCompactionRetention ||= undefined;
  etcd.autoCompactionMode = etcd.autoCompactionRetention && (etcd.autoCompactionMode ?? 'periodic');
  const entries = Object.entries(options).map(([name, value]) => [flagNameOf(name), value]);
  return { ...etcd, options: entries.length === 0 ? undefined : Object.fromEntries(entries) };
}

function whyNotOption(
  name: string,
  values: readonly (string | undefined)[],
  algo: 'rsa' | 'ecdsa',
): string | undefined {
  const [value] = values;
  const reserved = reservedOptionReason(name, value);
  if (reserved !== undefined) return `is reserved because it ${reserved}`;
  if (values.length > 1) return 'differs between members';
  if (value === undefined) return 'has an empty or hidden value';
  const [problem] = name === cipherSuitesOption ? cipherSuiteProblems({ [name]: value }, algo) : [];
  return problem === undefined ? undefined : `is not usable: ${problem}`;
}

/** Removes each optional value that a problem refers to. */
function dropInvalid(
  document: TopologySection,
  problems: readonly { readonly path: readonly PropertyKey[]; readonly message: string }[],
  omitted: string[],
): void {
  for (const { path, message } of problems) {
    const isNested = path[0] === 'nodes' || path[1] === 'options';
    const at = path.slice(0, isNested ? 3 : 2).map(String);
    const key = at.pop()!;
    const parent = at.reduce<TopologySection | undefined>(
      (section, name) => section?.[name] as TopologySection | undefined,
      document,
    );
    if (at.length === 0 || key === 'address' || parent?.[key] === undefined) continue;
    omitted.push(
      `${path[0] === 'nodes' ? `${parent.name}: ` : ''}${key} ${JSON.stringify(parent[key])} (${message})`,
    );
    parent[key] = undefined;
  }
}

function authorities(members: Members): string[] {
  const lines = members.flatMap((member) => {
    const trusted = member.etcd?.certificates.filter(({ setting }) => setting.endsWith('CA_FILE')) ?? [];
    return [
      ...trusted.map(
        ({ setting, subject, path, sha256 }) =>
          `${setting.includes('PEER') ? 'peer' : 'client'} CA: ${subject} in ${path} (SHA-256 ${sha256.slice(0, 16)})`,
      ),
      ...(member.etcd?.keys ?? [])
        .filter(({ kind }) => kind === 'ca')
        .map(({ path }) => `CA key: ${path} on ${member.label}`),
    ];
  });
  const issuers = (['client', 'peer'] as const).flatMap((kind) =>
    members.flatMap((member) => leafCertificates(member, kind)).map(({ issuer }) => `${kind} CA: ${issuer}`),
  );
  return [...new Set(lines.length > 0 ? lines : issuers)];
}

/** Returns undefined for the default. If the members differ, the weakest one decides. */
export function draftClientCertificates(
  { authentication }: Pick<InspectionFacts, 'authentication'>,
  members: readonly MatchedMember[],
): 'require' | 'ignore' | undefined {
  const modes = members.map(modeOf);
  if (modes.includes('ignore')) return 'ignore';
  // Without authentication, etcd has no use for an identity, so `require` and `identify` behave alike.
  return modes.includes('require') && authentication !== 'disabled' ? 'require' : undefined;
}

/** Returns undefined if the member serves no https clients. */
function modeOf({ etcd, clientPorts }: MatchedMember): 'identify' | 'require' | 'ignore' | undefined {
  const probed = clientPorts.map(({ clientCertificate }) => clientCertificate);
  if (probed.includes('notRequired')) return 'ignore';
  if (/^(1|t|true)$/i.test(etcdSettingValue(etcd, 'ETCD_CLIENT_CERT_AUTH') ?? '')) return 'identify';
  // A handshake does not show whether the certificate is an identity. Only an agent can tell, from the settings.
  if (etcd?.isComplete !== true) return undefined;
  if (probed.includes('required')) return 'require';
  if (!etcdSettingValue(etcd, 'ETCD_LISTEN_CLIENT_URLS')?.includes('https://')) return undefined;
  return (etcdSettingValue(etcd, 'ETCD_TRUSTED_CA_FILE') ?? etcdSettingValue(etcd, 'ETCD_CA_FILE'))
    ? 'require'
    : 'ignore';
}
