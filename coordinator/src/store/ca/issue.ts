/** Issues certificates. The coordinator chooses the subject and SANs, and takes only the public key from the CSR. */
import {
  hostProblems,
  type IssueCertificateInput,
  issueCertificate,
  readCertificateRequest,
  type Subject,
} from '@etcd-agent/pki';
import { identityUri } from '@etcd-agent/protocol';
import { isLoopback } from '../topology/addresses.js';
import type { NodeAddress } from '../topology/node-addresses.js';
import type { PkiSettings } from '../topology/schema/pki-settings.js';
import { defaultHostKinds } from '../topology/schema/schema.js';
import { agentServerName } from './plan/server-name.js';
import { type ExternalSigningRequest, signExternally } from './signer/sign-externally.js';
import type { SigningAuthority } from './signing-authority.js';

/** The simulator replaces these properties, because work in the thread pool finishes at unpredictable times. */
export const localSigner = { readRequest: readCertificateRequest, issue: issueCertificate };

const linkUsages = ['signing', 'key encipherment', 'server auth', 'client auth'] as const;

/** The lifetime of the coordinator's and agents' identity certificates. */
export const linkCertificateExpiry = '87600h';
/** The lifetime of the agent CA: twice that of the certificates it issues. */
export const agentCaExpiry = '175200h';

/** Issues the certificate that identifies an agent to the coordinator and to other agents. */
export function issueAgentCertificate(
  authority: SigningAuthority,
  cluster: string,
  { name, address }: NodeAddress,
  publicKey: string,
  now: Date,
): Promise<string> {
  const uris = [identityUri({ cluster, role: 'agent', name })];
  const hosts = [address, agentServerName];
  return issueLink({ authority, publicKey, now, CN: name, hosts, uris, usages: linkUsages });
}

/** Issues the certificate that identifies the coordinator to the agents. */
export function issueCoordinatorCertificate(
  authority: SigningAuthority,
  cluster: string,
  publicKey: string,
  now: Date,
): Promise<string> {
  const CN = 'coordinator';
  const uris = [identityUri({ cluster, role: 'coordinator', name: CN })];
  return issueLink({ authority, publicKey, now, CN, hosts: [], uris, usages: ['signing', 'client auth'] });
}

/** Issues a certificate that can read the agents' metrics. */
export function issueMonitorCertificate(
  authority: SigningAuthority,
  cluster: string,
  name: string,
  publicKey: string,
  now: Date,
): Promise<string> {
  const uris = [identityUri({ cluster, role: 'monitor', name })];
  return issueLink({
    authority,
    publicKey,
    now,
    CN: name,
    hosts: [],
    uris,
    usages: ['signing', 'client auth'],
  });
}

interface Issue
  extends Omit<IssueCertificateInput, 'publicKey'>,
    Pick<ExternalSigningRequest, 'omittedHosts'> {
  readonly authority: SigningAuthority;
  /** A label that identifies the CSR to operators and external signers. The built-in CA ignores it. */
  readonly name: string;
  readonly request: string;
}

/** Signs a CSR using the CA's private key or an external signer. Returns the certificate followed by its chain. */
async function issueFor({ name, request, ...input }: Issue): Promise<string> {
  const { signer } = input.authority;
  if (signer !== undefined) return signExternally(signer, input.authority, { ...input, name, request });
  const { publicKey } = await localSigner.readRequest(request);
  return (await localSigner.issue({ ...input, publicKey })) + input.authority.chain;
}

async function issueLink({
  CN,
  authority,
  ...given
}: Omit<IssueCertificateInput, 'subject' | 'expiry'> & {
  readonly CN: string;
  readonly authority: SigningAuthority;
}): Promise<string> {
  const issued = await issueCertificate({
    ...given,
    authority,
    subject: { CN, names: [] },
    expiry: linkCertificateExpiry,
  });
  return issued + authority.chain;
}

/**
 * Issues an etcd client certificate for an operator or agent. The CN is `root`, so the certificate keeps admin access
 * once authentication is enabled.
 */
export function issueOperatorCertificate(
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

export interface ClientIssueRequest {
  readonly name: string;
  /**
   * Whether to include a common name (CN), which etcd uses as the user name. Set this to false for clients of etcd's
   * JSON gateway, which rejects certificates with a CN when authentication is enabled.
   */
  readonly hasCN: boolean;
  readonly request: string;
  /** Defaults to the cluster's certificate lifetime. */
  readonly expiry?: string | undefined;
}

/** Issues an etcd client certificate for an application. */
export function issueClientCertificate(
  authority: SigningAuthority,
  { leaf }: PkiSettings,
  { name, hasCN, request, expiry = leaf.expiry }: ClientIssueRequest,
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

/** A certificate's subject and subject alternative names. */
export interface CertificateNames {
  readonly subject: Subject;
  readonly hosts: readonly string[];
}

/**
 * Returns the subjects and SANs for a member's server and peer certificates. The server certificate covers the node's
 * addresses, DNS names and `pki.defaultHosts`. The peer certificate covers only the node's addresses, which etcd
 * checks against the connection's source address.
 */
export function memberCertificateNames(
  { leaf, defaultHosts }: PkiSettings,
  nodeAddress: NodeAddress,
): Readonly<Record<'etcd' | 'peer', CertificateNames>> {
  const { CN, names } = leaf;
  return {
    etcd: { subject: { CN, names }, hosts: serverHosts(nodeAddress, defaultHosts) },
    peer: { subject: { CN: nodeAddress.name, names }, hosts: peerHosts(nodeAddress) },
  };
}

/** Issues a member's server or peer certificate. */
export function issueMemberCertificate(
  authority: SigningAuthority,
  settings: PkiSettings,
  { node, purpose, request }: { node: NodeAddress; purpose: 'etcd' | 'peer'; request: string },
  now: Date,
): Promise<string> {
  const { usages, expiry } = settings.leaf;
  const name = `${node.name}-${purpose === 'etcd' ? 'server' : 'peer'}`;
  const named = memberCertificateNames(settings, node)[purpose];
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

// Returns the hosts for a node's server certificate. The node name is left out if it is not a valid hostname, for
// example because it contains an underscore.
function serverHosts(
  { address, dns, ips, name }: NodeAddress,
  kinds: PkiSettings['defaultHosts'] = defaultHostKinds,
): string[] {
  const names = hostProblems([name]).length === 0 ? [name] : [];
  const defaults = kinds.flatMap((kind) => (kind === 'nodeName' ? names : [kind]));
  return [...new Set([address, ...dns, ...ips, ...defaults])];
}

/**
 * Returns the addresses for a node's peer certificate. Loopback addresses are omitted unless the node itself uses
 * one, as in a local playground cluster.
 */
function peerHosts({ address, peerAddress, ips }: NodeAddress): string[] {
  return [
    ...new Set([address, peerAddress, ...ips.filter((each) => isLoopback(address) || !isLoopback(each))]),
  ];
}
