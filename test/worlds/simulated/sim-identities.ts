/**
 * Real certificates for simulated nodes, because production code reads and verifies them. They are generated once per
 * process and differ between processes, so they must not appear in a run's log.
 */
import { createAuthority, createRequest, generateKey, issue, readRequest } from '@etcd-agent/pki';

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
  readonly key: string;
}

/** The largest cluster plus two added nodes. */
const nodesMax = 7;
/** Earlier than any simulated time. */
const issuedAt = new Date('2026-01-01T00:00:00Z');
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

let made: Promise<ReadonlyMap<string, NodeIdentity>> | undefined;

/** Returns the identities by node name. */
export function nodeIdentities(): Promise<ReadonlyMap<string, NodeIdentity>> {
  made ??= makeIdentities();
  return made;
}

async function makeIdentities(): Promise<ReadonlyMap<string, NodeIdentity>> {
  const [agentCa, etcdCa, peerCa] = await Promise.all(
    ['agent-ca', 'etcd-root-ca', 'peer-ca'].map((CN) =>
      createAuthority({ subject: { CN, names: [] }, key: p256, expiry: '87600h', now: issuedAt }),
    ),
  );
  const identities = new Map<string, NodeIdentity>();
  for (let index = 0; index < nodesMax; index++) {
    const node = nodeName(index);
    const leaf = async (authority: typeof agentCa, CN: string, uris: string[]): Promise<Leaf> => {
      const key = await generateKey(p256);
      const { publicKey } = await readRequest(await createRequest({ key, subject: { CN, names: [] } }));
      const certificate = await issue({
        authority: authority!,
        publicKey,
        subject: { CN, names: [] },
        hosts: [nodeAddress(index), movedAddress(node)],
        uris,
        usages: ['signing', 'key encipherment', 'server auth', 'client auth'],
        expiry: '43800h',
        now: issuedAt,
      });
      return { certificate, key };
    };
    identities.set(node, {
      agentCa: agentCa!.certificate,
      agent: await leaf(agentCa, node, [`etcd-agent://sim/peer/${node}`]),
      etcdCa: etcdCa!.certificate,
      etcd: await leaf(etcdCa, 'etcd', []),
      peerCa: peerCa!.certificate,
      peer: await leaf(peerCa, 'etcd-peer', []),
    });
  }
  return identities;
}
