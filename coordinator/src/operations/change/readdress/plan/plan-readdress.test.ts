import { parseEtcdVersion } from '@etcd-agent/etcd';
import { restoreReserveBytes } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import type { NodeAddress } from '../../../../store/topology/node-addresses.js';
import type { ObservedNode } from '../../../recovery/lost-quorum/plan/inputs.js';
import {
  reachableNode,
  recoveryInputs,
  unreachableNode,
} from '../../../recovery/lost-quorum/testing/reports.js';
import { planReaddress, type ReaddressFacts } from './plan-readdress.js';

const stopped = (at: number) => reachableNode(at, 3, { etcd: 'stopped' });
const intact = [0, 1, 2].map(stopped);

/** etcd0 and etcd1 get new addresses. */
function facts(nodes: readonly ObservedNode[], freeBytes = 2 ** 40): ReaddressFacts {
  const address = (at: number, net: number) =>
    ({ name: `etcd${at}`, peerURL: `https://10.0.${net}.1${at}:2380` }) as NodeAddress;
  return {
    changes: [{ path: 'nodes[0].address', before: '10.0.0.10', after: '10.0.1.10' }],
    moves: [0, 1].map((at) => ({ before: address(at, 0), after: address(at, 1) })),
    disks: recoveryInputs(nodes),
    installed: new Map(),
    snapshotDirs: [],
    restore: {
      nodes: nodes.map((each) =>
        each.kind === 'silent'
          ? each
          : {
              name: each.name,
              kind: 'linked',
              generation: 3,
              dataDir: '/data',
              data: { kind: 'ours' },
              fileSystem: 'same',
              freeBytes,
              revision: undefined,
            },
      ),
      without: [],
      leaveOut: undefined,
      removed: [],
      snapshot: { bytes: 1, seal: 'right', isKubernetes: false, content: undefined },
      allowNoChecksum: false,
      bumpRevision: undefined,
      revisions: { highest: '90', raises: [] },
      canBump: true,
    },
  };
}

it('when the cluster is rebuilt at new addresses, a node without data is included but is not used as the data source', () => {
  expect(planReaddress(facts([reachableNode(0, 3, 'wiped'), stopped(1), stopped(2)]))).toMatchObject({
    nodes: ['etcd0', 'etcd1', 'etcd2'],
    sources: ['etcd1', 'etcd2'],
    quorum: 2,
  });
});

it('when the cluster is rebuilt at new addresses, an unreachable node whose address is unchanged is left out', () => {
  expect(planReaddress(facts([stopped(0), stopped(1), unreachableNode(2)])).nodes).toEqual([
    'etcd0',
    'etcd1',
  ]);
});

it.each<[string, ReaddressFacts]>([
  ['cannot reach etcd0', facts([unreachableNode(0), stopped(1), stopped(2)])],
  ['has a quorum', facts([reachableNode(0, 3, { healthy: true }), stopped(1), stopped(2)])],
  ['too few voters', facts([reachableNode(0, 3, 'wiped'), stopped(1), unreachableNode(2)])],
  ['cannot be restarted', facts(intact, 1_000)],
  [
    'for working files on each node',
    { ...facts(intact), snapshotDirs: [{ node: 'etcd2', directory: '/backup', freeBytes: 1_000 }] },
  ],
  ['other settings', { ...facts(intact), changes: [{ path: 'etcd.snapshotCount', before: 1, after: 2 }] }],
  [
    'minor versions',
    {
      ...facts(intact),
      installed: new Map(['3.4.23', '3.5.30'].map((text, at) => [`etcd${at}`, parseEtcdVersion(text)!])),
    },
  ],
])('an unsafe rebuild at new addresses is refused with a message that contains "%s"', (message, given) => {
  expect(() => planReaddress(given)).toThrow(message);
});

it('a rebuild is refused if the cluster is only slow, or if a WAL directory changes too', () => {
  const given = facts(intact);
  const contacts = [{ node: 'etcd2', responds: true, healthy: false, commits: true }];
  expect(() => planReaddress({ ...given, disks: { ...given.disks, contacts } })).toThrow(
    'still has a quorum',
  );
  expect(() =>
    planReaddress({ ...given, changes: [{ path: 'nodes[0].walDir', before: '/a', after: '/b' }] }),
  ).toThrow('other settings');
});

it('a snapshot directory needs space for the database in addition to the reserve', () => {
  const installed = new Map([['etcd0', parseEtcdVersion('3.5.30')!]]);
  const plan = (freeBytes: number) =>
    planReaddress({
      ...facts(intact),
      installed,
      snapshotDirs: [{ node: 'etcd2', directory: '/backup', freeBytes }],
    });
  expect(() => plan(restoreReserveBytes)).toThrow('for working files on each node');
  expect(plan(2 ** 40).nodes).toHaveLength(3);
});
