/**
 * What a node may be certified as: names come from the topology, and only the public key from its request.
 */
import { hostProblems, type IssueInput, issue, readRequest, type Subject } from '@etcd-agent/pki';
import { identityUri } from '@etcd-agent/protocol';
import type { NodeAddress } from '../topology/node-addresses.js';
import type { PkiSettings } from '../topology/pki-settings.js';
import { defaultHostKinds } from '../topology/schema.js';
import { type Elsewhere, signElsewhere } from './sign-elsewhere.js';
import type { SigningAuthority } from './signing-authority.js';

const linkUsages = ['signing', 'key encipherment', 'server auth', 'client auth'] as const;

/** Certificates of the link, whose keys nothing else uses. */
export const linkExpiry = '87600h';
/** Twice what it signs. */
export const agentCaExpiry = '175200h';

/** Certifies a node's link key. */
export function issueIdentity(
  authority: SigningAuthority,
  cluster: string,
  { name, address }: NodeAddress,
  publicKey: string,
  now: Date,
): Promise<string> {
  const uris = [identityUri({ cluster, role: 'agent', name })];
  return issueLink({ authority, publicKey, now, CN: name, hosts: [address], uris, usages: linkUsages });
}

/** Certifies the coordinator's link key. */
export function issueCoordinator(
  authority: SigningAuthority,
  cluster: string,
  publicKey: string,
  now: Date,
): Promise<string> {
  const CN = 'coordinator';
  const uris = [identityUri({ cluster, role: 'coordinator', name: CN })];
  return issueLink({ authority, publicKey, now, CN, hosts: [], uris, usages: ['signing', 'client auth'] });
}

interface Issue extends Omit<IssueInput, 'publicKey'>, Pick<Elsewhere, 'omittedHosts'> {
  readonly authority: SigningAuthority;
  /** For people and other CAs; ours takes nothing but the key from a request. */
  readonly name: string;
  readonly request: string;
}

/** With whatever makes others accept it. */
async function issueFor({ name, request, ...input }: Issue): Promise<string> {
  const { signer } = input.authority;
  if (signer !== undefined) return signElsewhere(signer, input.authority, { ...input, name, request });
  const { publicKey } = await readRequest(request);
  return (await issue({ ...input, publicKey })) + input.authority.chain;
}

async function issueLink({
  CN,
  authority,
  ...given
}: Omit<IssueInput, 'subject' | 'expiry'> & {
  readonly CN: string;
  readonly authority: SigningAuthority;
}): Promise<string> {
  const made = await issue({ ...given, authority, subject: { CN, names: [] }, expiry: linkExpiry });
  return made + authority.chain;
}

/**
 * Certifies the key of an operator or an agent, by the name of etcd's own root user: the same certificate still administers once access control is
 * switched on.
 */
export function issueOperator(
  authority: SigningAuthority,
  { leaf }: PkiSettings,
  { name, request }: Pick<Issue, 'name' | 'request'>,
  now: Date,
): Promise<string> {
  return issueFor({
    ...{ authority, name, request, subject: operatorSubject(leaf), hosts: [], uris: [] },
    ...{ usages: ['signing', 'key encipherment', 'client auth'], expiry: leaf.expiry, now },
  });
}

export function operatorSubject({ names }: Pick<PkiSettings['leaf'], 'names'>): Subject {
  return { CN: 'root', names };
}

export interface ClientOrder {
  readonly name: string;
  /** Else etcd does not know it by name: its JSON gateway refuses those that it does, once access control is on. */
  readonly hasCN: boolean;
  readonly request: string;
  /** Left out: that of all others. */
  readonly expiry?: string | undefined;
}

/** Certifies an application's key, as a client of etcd. */
export function issueClient(
  authority: SigningAuthority,
  { leaf }: PkiSettings,
  { name, hasCN, request, expiry = leaf.expiry }: ClientOrder,
  now: Date,
): Promise<string> {
  return issueFor({
    ...{ authority, name: `client-${name}`, request, subject: clientSubject(leaf, name, hasCN) },
    ...{ hosts: [], uris: [], usages: ['signing', 'key encipherment', 'client auth'], expiry, now },
  });
}

export function clientSubject(
  { names }: Pick<PkiSettings['leaf'], 'names'>,
  name: string,
  hasCN: boolean,
): Subject {
  return hasCN ? { CN: name, names } : { CN: '', names: [{ O: 'etcd client', OU: name }] };
}

/** Whom a certificate is for, and under which names it is reached. */
export interface Named {
  readonly subject: Subject;
  readonly hosts: readonly string[];
}

/**
 * Of the two certificates of a member. The server's has the node's own addresses and names, and `pki.defaultHosts`; that
 * between members its own IPs only, which etcd compares with the address the connection comes from.
 */
export function namesOf(
  { leaf, defaultHosts }: PkiSettings,
  nodeAddress: NodeAddress,
): Readonly<Record<'etcd' | 'peer', Named>> {
  const { CN, names } = leaf;
  return {
    etcd: { subject: { CN, names }, hosts: serverHosts(nodeAddress, defaultHosts) },
    peer: { subject: { CN: nodeAddress.name, names }, hosts: peerHosts(nodeAddress) },
  };
}

/** Certifies a key of a member. */
export function issueMember(
  authority: SigningAuthority,
  settings: PkiSettings,
  { node, purpose, request }: { node: NodeAddress; purpose: 'etcd' | 'peer'; request: string },
  now: Date,
): Promise<string> {
  const { usages, expiry } = settings.leaf;
  const name = `${node.name}-${purpose === 'etcd' ? 'server' : 'peer'}`;
  const named = namesOf(settings, node)[purpose];
  return issueFor({
    authority,
    name,
    request,
    ...named,
    omittedHosts: purpose === 'etcd' ? serverHosts(node).filter((host) => !named.hosts.includes(host)) : [],
    uris: [],
    usages,
    expiry,
    now,
  });
}

// A node name with an underscore is a fine node name and no host name.
function serverHosts(
  { address, dns, ips, name }: NodeAddress,
  kinds: PkiSettings['defaultHosts'] = defaultHostKinds,
): string[] {
  const names = hostProblems([name]).length === 0 ? [name] : [];
  const defaults = kinds.flatMap((kind) => (kind === 'nodeName' ? names : [kind]));
  return [...new Set([address, ...dns, ...ips, ...defaults])];
}

/** No peer on another host comes from a loopback address; all of a playground's do. */
function peerHosts({ address, ips }: NodeAddress): string[] {
  const isLoopback = (each: string) => /^(127\.|::1$)/.test(each);
  return [...new Set([address, ...ips.filter((each) => isLoopback(address) || !isLoopback(each))])];
}
