/**
 * Real certificates for simulated nodes, because production code reads and verifies them. They are generated once per
 * process and differ between processes, so they must not appear in a run's log.
 */
import {
  type Authority,
  certificateSha256,
  createAuthority,
  createCsr,
  generateKey,
  issueCertificate,
  readCertificateRequest,
} from '@etcd-agent/pki';
import type { CoordinatorCore } from './coordinator-core.js';

export interface SimPki {
  readonly nodes: ReadonlyMap<string, NodeIdentity>;
  /** The CAs and the coordinator's own credentials, by their paths in the state directory. */
  readonly stateFiles: Readonly<Record<string, string>>;
  /** Answers a node's request with the certificate that the node already has. */
  readonly signer: CoordinatorCore['localSigner'];
}

export interface NodeIdentity {
  readonly agentCa: string;
  readonly agent: Leaf;
  readonly etcdCa: string;
  readonly etcd: Leaf;
  readonly peerCa: string;
  readonly peer: Leaf;
}

interface Leaf {
  readonly certificate: string;
  readonly sha256: string;
  readonly key: string;
  readonly request: string;
  readonly requested: Awaited<ReturnType<typeof readCertificateRequest>>;
}

/** The largest cluster plus two added nodes. */
const nodesMax = 7;
/** Earlier than any simulated time. */
const issuedAt = new Date('2026-01-01T00:00:00Z');
/** The coordinator checks its certificates against the real date. */
const expiry = '438000h';
const p256 = { algo: 'ecdsa', size: 256 } as const;

export function nodeName(index: number): string {
  return `etcd${index}`;
}

export function nodeAddress(index: number): string {
  return `10.0.0.${index + 1}`;
}

/** The address of a node after a move. */
export function movedAddress(node: string): string {
  return addressOf(node).replace('10.0.0.', '10.0.1.');
}

export function addressOf(node: string): string {
  return nodeAddress(Number(node.slice('etcd'.length)));
}

/** Returns the node that has this address before or after a move, or undefined. */
export function nodeAtAddress(address: string): string | undefined {
  const [, last] = /^10\.0\.[01]\.(\d+)$/.exec(address) ?? [];
  return last === undefined ? undefined : nodeName(Number(last) - 1);
}

let created: Promise<SimPki> | undefined;

export function simPki(): Promise<SimPki> {
  created ??= createPki();
  return created;
}

async function createPki(): Promise<SimPki> {
  const authority = (CN: string) =>
    createAuthority({ subject: { CN, names: [] }, key: p256, expiry, now: issuedAt });
  const agentCa = await authority('agent-ca');
  const etcdCa = await authority('etcd-root-ca');
  const peerCa = await authority('peer-ca');
  const nodes = new Map<string, NodeIdentity>();
  for (let index = 0; index < nodesMax; index++) {
    const node = nodeName(index);
    const hosts = [nodeAddress(index), movedAddress(node)];
    nodes.set(node, {
      agentCa: agentCa.certificate,
      agent: await createLeaf(agentCa, node, hosts, [`etcd-agent://sim/agent/${node}`]),
      etcdCa: etcdCa.certificate,
      etcd: await createLeaf(etcdCa, 'etcd', hosts),
      peerCa: peerCa.certificate,
      peer: await createLeaf(peerCa, 'etcd-peer', hosts),
    });
  }
  const stored = {
    'ca/agent-ca': agentCa,
    'ca/etcd-root-ca': etcdCa,
    'ca/peer-ca': peerCa,
    'link/coordinator': await createLeaf(agentCa, 'coordinator', ['localhost']),
    'admin/etcd-client': await createLeaf(etcdCa, 'root', ['localhost']),
  };
  const stateFiles = Object.entries(stored).flatMap(([name, { certificate, key }]) => [
    [`${name}.pem`, certificate],
    [`${name}-key.pem`, key],
  ]);
  const leaves = [...nodes.values()].flatMap(({ etcd, peer }) => [etcd, peer]);
  return {
    nodes,
    stateFiles: Object.fromEntries(stateFiles),
    signer: {
      readRequest: async (pem) => leaves.find(({ request }) => request === pem)!.requested,
      issue: async ({ publicKey }) =>
        leaves.find(({ requested }) => requested.publicKey === publicKey)!.certificate,
    },
  };
}

async function createLeaf(
  authority: Authority,
  CN: string,
  hosts: string[],
  uris: string[] = [],
): Promise<Leaf> {
  const subject = { CN, names: [] };
  const key = await generateKey(p256);
  const request = await createCsr({ key, subject });
  const requested = await readCertificateRequest(request);
  const certificate = await issueCertificate({
    authority,
    publicKey: requested.publicKey,
    subject,
    hosts,
    uris,
    usages: ['signing', 'key encipherment', 'server auth', 'client auth'],
    expiry,
    now: issuedAt,
  });
  return { certificate, sha256: certificateSha256(certificate), key, request, requested };
}
