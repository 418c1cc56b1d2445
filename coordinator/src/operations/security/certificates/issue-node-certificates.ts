/**
 * Issues node certificates. The nodes generate their own keys in parallel. Signing happens on the coordinator, so the
 * CA keys never leave this process. The certificates are installed in a separate step, after all checks have passed.
 */
import { isDeepStrictEqual } from 'node:util';
import { isIssuedBy, readCertificate } from '@etcd-agent/pki';
import type { AgentMethods, RpcParams, RpcResult } from '@etcd-agent/protocol';
import type { PhaseReporter } from '../../../base/progress.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { type AdoptedPki, readAdoptedPki } from '../../../store/ca/adopted.js';
import {
  issueMemberCertificate,
  issueOperatorCertificate,
  localSigner,
  memberCertificateNames,
} from '../../../store/ca/issue.js';
import { assertNotRevoked, readLedger } from '../../../store/ca/ledger/ledger.js';
import { retainedCertificateAddresses } from '../../../store/ca/ledger/retained-addresses.js';
import { UnsignedRequestsFailure } from '../../../store/ca/signer/sign-externally.js';
import { readAuthority, withCurrentChain } from '../../../store/ca/signing-authority.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import {
  type RetainedCertificateChains,
  retainedServerCertificate,
  withAdoptedCertificateNames,
} from './plan/retained-certificates.js';
import { renewLocalCertificates } from './renew-local.js';

/** Timeout for key generation. Each host needs several keys, and an RSA 4096 key takes seconds of CPU time. */
const keysMsMax = 180_000;

/** A node's certificates, issued but not yet installed. */
export interface IssuedNodeCertificates {
  readonly nodeAddress: NodeAddress;
  readonly certificates: RpcParams<AgentMethods, 'pki.replace'>['certificates'];
  /** Set if the server certificate is the one that the node had when it was adopted. */
  readonly keepsServer?: boolean;
}

interface IssueOptions {
  /** Overrides which existing certificates of an adopted node are returned instead of new ones. */
  readonly keep?: RetainedCertificateChains;
  /** Replaces the nodes' keys. */
  readonly newKeys?: true;
}

/**
 * Issues certificates for the given nodes without installing them. Throws a Failure for the first node that cannot
 * generate its keys.
 */
export async function issueCertificatesForNodes(
  { state, topology, nodeAddresses }: Cluster,
  links: readonly NodeLink[],
  report: PhaseReporter,
  { keep, newKeys }: IssueOptions = {},
): Promise<readonly IssuedNodeCertificates[]> {
  const now = new Date();
  const [etcdCa, peerCa] = await Promise.all([
    readAuthority(state, 'etcd', now),
    readAuthority(state, 'peer', now),
  ]);
  const { pkiSettings } = topology;
  const adopted = await readAdoptedPki(state);
  // The operator certificate may still be an untrusted placeholder (see authority.ts). The code below reissues the
  // certificate unless it was issued by the etcd CA.
  const isKnown = isIssuedBy((await state.text('admin', 'etcd-client.pem'))!, etcdCa.known);
  const { algo, size } = pkiSettings.leaf.key;
  const pending = new Set(links.map(({ nodeAddress }) => nodeAddress.name));
  report.note(`loading or generating ${algo} ${size} keys on ${[...pending].join(', ')}`);
  const nodes = links.map(async (link): Promise<IssuedNodeCertificates> => {
    const { nodeAddress } = link;
    try {
      let params: RpcParams<AgentMethods, 'pki.request'> = {
        key: pkiSettings.leaf.key,
        ...(newKeys && { newKeys }),
      };
      let first = await link.call('pki.request', params, keysMsMax);
      if (await hasRevokedKey(state, nodeAddress.name, first)) {
        params = { ...params, newKeys: true };
        first = await link.call('pki.request', params, keysMsMax);
      }
      const named = withKept(nodeAddress, nodeAddresses, first.present, peerCa.known, adopted);
      const node = withAdoptedCertificateNames(named, topology, adopted);
      const kept =
        keep ??
        (topology.pki.adopted?.keepCertificates
          ? retainedServerCertificate(
              (await readInstalledCertificates(link))?.etcd,
              etcdCa.known,
              nodeAddress,
            )
          : {});
      // An external CA copies the subject and SANs from the CSR, so ask the agent to include them.
      const isElsewhere = etcdCa.signer !== undefined || peerCa.signer !== undefined;
      const { etcd, peer, client } = isElsewhere
        ? await link.call(
            'pki.request',
            { ...params, names: memberCertificateNames(pkiSettings, node) },
            keysMsMax,
          )
        : first;
      const now = new Date();
      const [forEtcd, forPeer, forAgent] = await settleCertificateRequests([
        kept.etcd ??
          issueMemberCertificate(etcdCa, pkiSettings, { node, purpose: 'etcd', request: etcd }, now),
        kept.peer ??
          issueMemberCertificate(peerCa, pkiSettings, { node, purpose: 'peer', request: peer }, now),
        issueOperatorCertificate(etcdCa, pkiSettings, { name: `${node.name}-agent`, request: client }, now),
      ]);
      await assertNotRevoked(state, 'etcd', forEtcd! + forAgent!, node.name);
      await assertNotRevoked(state, 'peer', forPeer!, node.name);
      pending.delete(nodeAddress.name);
      if (pending.size > 0)
        report.note(`loading or generating ${algo} ${size} keys on ${[...pending].join(', ')}`);
      return {
        nodeAddress,
        keepsServer: kept.etcd !== undefined,
        certificates: {
          etcdCa: etcdCa.trusted,
          etcd: forEtcd!,
          peerCa: peerCa.trusted,
          peer: forPeer!,
          client: forAgent!,
        },
      };
    } catch (error) {
      throw error instanceof UnsignedRequestsFailure ? error : toNodeFailure(nodeAddress, error);
    }
  });
  const own = { authorities: [], operator: !isKnown, coordinator: false };
  await settleCertificateRequests<unknown>([renewLocalCertificates({ state, topology }, own, now), ...nodes]);
  return Promise.all(nodes);
}

/** A node that returns after its removal still has its revoked keys. Certifying them would restore access for any copy. */
async function hasRevokedKey(
  state: StateDir,
  name: string,
  { etcd, peer, client }: RpcResult<AgentMethods, 'pki.request'>,
): Promise<boolean> {
  const { certificates, revoked } = await readLedger(state);
  const entries = certificates.filter(
    ({ node, list, serial }) => node === name && revoked[list].includes(serial),
  );
  for (const request of [etcd, peer, client]) {
    const { publicKeySha256 } = await localSigner.readRequest(request);
    if (entries.some((entry) => entry.publicKeySha256 === publicKeySha256)) return true;
  }
  return false;
}

/** Waits for all requests to settle, so that a single error can list every CSR that needs manual signing. */
export async function settleCertificateRequests<T>(issuing: readonly (Promise<T> | T)[]): Promise<T[]> {
  const outcomes = await Promise.allSettled(issuing);
  const failures = outcomes.flatMap((each) => (each.status === 'rejected' ? [each.reason as unknown] : []));
  const unsigned = failures.filter((error) => error instanceof UnsignedRequestsFailure);
  const other = failures.find((error) => !(error instanceof UnsignedRequestsFailure));
  if (other !== undefined) throw other;
  if (unsigned.length > 0) throw new UnsignedRequestsFailure(unsigned.flatMap(({ files }) => files));
  return outcomes.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
}

function withKept(
  nodeAddress: NodeAddress,
  all: readonly NodeAddress[],
  present: RpcResult<AgentMethods, 'pki.request'>['present'],
  trusted: string,
  adopted: AdoptedPki | undefined,
): NodeAddress {
  // Trust an address reported by the agent only if it appears in a peer certificate issued by this cluster's CA.
  if (present === undefined || !isIssuedBy(present.peer, trusted)) return nodeAddress;
  const { subject, ips, fingerprint256 } = readCertificate(present.peer);
  // An adopted certificate belongs to the node whatever its common name is.
  const isAdopted = adopted?.nodes.some(
    ({ node, peer }) => node === nodeAddress.name && peer?.sha256 === fingerprint256,
  );
  const owner = isAdopted ? { ...subject, CN: nodeAddress.name } : subject;
  const kept = retainedCertificateAddresses(nodeAddress, all, { subject: owner, ips }, present.addresses);
  return { ...nodeAddress, ips: [...new Set([...nodeAddress.ips, ...kept])] };
}

/**
 * Returns updated certificate files for nodes that are out of sync with the CAs in the state directory. Reuses any leaf
 * certificates that were issued by the current CAs.
 */
export async function issueMissingCertificates(
  cluster: Cluster,
  links: readonly NodeLink[],
  report: PhaseReporter,
): Promise<IssuedNodeCertificates[]> {
  const now = new Date();
  const [etcdCa, peerCa] = await Promise.all([
    readAuthority(cluster.state, 'etcd', now),
    readAuthority(cluster.state, 'peer', now),
  ]);
  const perNode = links.map(async (link): Promise<readonly IssuedNodeCertificates[]> => {
    const installed = await readInstalledCertificates(link);
    if (installed?.client === undefined) return issueCertificatesForNodes(cluster, [link], report);
    const etcd = withCurrentChain(installed.etcd, etcdCa);
    const peer = withCurrentChain(installed.peer, peerCa);
    const client = withCurrentChain(installed.client, etcdCa);
    if (etcd === undefined || peer === undefined || client === undefined)
      return issueCertificatesForNodes(cluster, [link], report);
    const certificates = { etcdCa: etcdCa.trusted, etcd, peerCa: peerCa.trusted, peer, client };
    return isDeepStrictEqual(certificates, installed)
      ? []
      : [{ nodeAddress: link.nodeAddress, certificates }];
  });
  return (await settleCertificateRequests(perNode)).flat();
}

/** Returns the node's installed certificates, or undefined if there are none. */
export async function readInstalledCertificates(
  link: NodeLink,
): Promise<IssuedNodeCertificates['certificates'] | undefined> {
  try {
    return (await link.call('pki.installed', {})).certificates ?? undefined;
  } catch (error) {
    throw toNodeFailure(link.nodeAddress, error);
  }
}

export function linkForNode(
  { nodeAddress: { name } }: IssuedNodeCertificates,
  links: readonly NodeLink[],
): NodeLink {
  return links.find(({ nodeAddress }) => nodeAddress.name === name)!;
}
