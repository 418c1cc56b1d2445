/** Tests node address resolution and the IDs derived from the addresses. */
import { bootstrapMemberId, clusterIdOf } from '@etcd-agent/etcd';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { validTopology } from '../../testing/topologies.js';
import { expectedEtcdIds, nodeAddressesOf } from './node-addresses.js';
import { topologySchema } from './schema/schema.js';

const nodeAddresses = (written: unknown) => nodeAddressesOf(topologySchema.parse(written));

describe('node address resolution', () => {
  it("uses the node's ports and data directory, and falls back to the cluster's", () => {
    const found = nodeAddresses({
      name: 'c1',
      agent: { port: 3400 },
      etcd: { clientPort: 4379, dataDir: '/d' },
      nodes: [
        { name: 'a', address: '10.0.0.1' },
        { name: 'b', address: '10.0.0.2', agentPort: 1, clientPort: 2, peerPort: 3, dataDir: '/b' },
      ],
    });
    expect(found).toEqual([
      {
        name: 'a',
        address: '10.0.0.1',
        dns: [],
        ips: [],
        agentPort: 3400,
        clientPort: 4379,
        peerPort: 2380,
        clientURL: 'https://10.0.0.1:4379',
        listenClientURLs: ['https://10.0.0.1:4379'],
        peerAddress: '10.0.0.1',
        peerURL: 'https://10.0.0.1:2380',
        listenPeerURL: 'https://10.0.0.1:2380',
        dataDir: '/d',
      },
      {
        name: 'b',
        address: '10.0.0.2',
        dns: [],
        ips: [],
        agentPort: 1,
        clientPort: 2,
        peerPort: 3,
        clientURL: 'https://10.0.0.2:2',
        listenClientURLs: ['https://10.0.0.2:2'],
        peerAddress: '10.0.0.2',
        peerURL: 'https://10.0.0.2:3',
        listenPeerURL: 'https://10.0.0.2:3',
        dataDir: '/b',
      },
    ]);
  });

  it('advertises a DNS name in lowercase, and listens for peers only on peerAddress', () => {
    const nodes = [{ name: 'a', address: 'Etcd0.Example.org', peerAddress: '10.2.0.1' }];
    expect(nodeAddresses({ name: 'c', nodes })).toMatchObject([
      {
        clientURL: 'https://etcd0.example.org:2379',
        listenClientURLs: ['https://0.0.0.0:2379'],
        peerURL: 'https://10.2.0.1:2380',
        listenPeerURL: 'https://10.2.0.1:2380',
      },
    ]);
  });

  it.each([
    '10.0.0',
    '10.0.0.1.',
    '0x7f.1',
    'etcd0:2379',
    'https://etcd0',
    '*.example.org',
    'a_b',
    'a b',
    'a.',
  ])('rejects %s as an address', (address) =>
    expect(topologySchema.safeParse({ name: 'c', nodes: [{ name: 'a', address }] }).success).toBe(false),
  );

  it("listens for clients on the node's or cluster's listenClient, and always on the node's address", () => {
    const listens = (listenClient: string[], own?: string[]) => {
      const node = {
        name: 'a',
        address: '10.0.0.1',
        ips: ['10.9.0.1'],
        ...(own ? { listenClient: own } : {}),
      };
      const [nodeAddress] = nodeAddresses({ name: 'c', etcd: { listenClient }, nodes: [node] });
      return [
        ...nodeAddress!.ips,
        ...nodeAddress!.listenClientURLs.map((url) => url.slice('https://'.length)),
      ];
    };
    expect(listens(['127.0.0.1', '::1'])).toEqual([
      '10.9.0.1',
      '127.0.0.1',
      '::1',
      '10.0.0.1:2379',
      '127.0.0.1:2379',
      '[::1]:2379',
    ]);
    expect(listens(['127.0.0.1'], ['0.0.0.0', '::1'])).toEqual([
      '10.9.0.1',
      '::1',
      '0.0.0.0:2379',
      '[::1]:2379',
    ]);
    expect(listens(['::'])).toEqual(['10.9.0.1', '[::]:2379']);
  });

  it('normalizes and brackets IPv6 addresses, because the member ID is a hash of the peer URL', () => {
    const urls = ['fd00::1', 'fd00:0:0::0001', 'FD00::1'].map(
      (address) => nodeAddresses({ name: 'c', nodes: [{ name: 'a', address }] })[0]!.peerURL,
    );
    expect(new Set(urls)).toEqual(new Set(['https://[fd00::1]:2380']));
  });

  it("yields https URLs with the node's ports and a unique peer URL, for any topology", async () => {
    await fc.assert(
      fc.property(validTopology, (written) => {
        const found = nodeAddresses(written);
        for (const nodeAddress of found) {
          const client = new URL(nodeAddress.clientURL);
          const peer = new URL(nodeAddress.peerURL);
          expect([client.protocol, peer.protocol]).toEqual(['https:', 'https:']);
          expect([Number(client.port), Number(peer.port)]).toEqual([
            nodeAddress.clientPort,
            nodeAddress.peerPort,
          ]);
          expect(client.hostname).toBe(peer.hostname);
        }
        expect(new Set(found.map(({ peerURL }) => peerURL)).size).toBe(found.length);
      }),
    );
  });
});

describe('the expected member and cluster IDs', () => {
  it('match those that etcd derives from the peer URLs and the token', () => {
    const found = nodeAddresses({
      name: 'c',
      nodes: [
        { name: 'a', address: '10.0.0.1' },
        { name: 'b', address: '10.0.0.2' },
      ],
    });
    const { members, clusterId } = expectedEtcdIds(found, 'token-1');
    const ids = ['https://10.0.0.1:2380', 'https://10.0.0.2:2380'].map((url) =>
      bootstrapMemberId([url], 'token-1'),
    );
    expect(members.map(({ memberId }) => memberId)).toEqual(ids);
    expect(clusterId).toBe(clusterIdOf(ids));
  });

  it('do not depend on the order of the nodes', async () => {
    await fc.assert(
      fc.property(validTopology, (written) => {
        const found = nodeAddresses(written);
        const forward = expectedEtcdIds(found, 'token-1');
        const reversed = expectedEtcdIds([...found].reverse(), 'token-1');
        expect(reversed.clusterId).toBe(forward.clusterId);
        expect([...reversed.members].reverse()).toEqual(forward.members);
      }),
    );
  });

  it('all change with the token, so data from an earlier bootstrap cannot be mistaken for current', async () => {
    await fc.assert(
      fc.property(validTopology, (written) => {
        const found = nodeAddresses(written);
        const one = expectedEtcdIds(found, 'token-1');
        const other = expectedEtcdIds(found, 'token-2');
        expect(one.clusterId).not.toBe(other.clusterId);
        const ids = new Set([...one.members, ...other.members].map(({ memberId }) => memberId));
        expect(ids.size).toBe(2 * found.length);
      }),
    );
  });
});
