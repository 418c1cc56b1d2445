import type { MemberSpec } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { bootstrappedTestCluster, fakeConnections, fakeLink } from '../../testing/fake-agents.js';
import { readClusterRecord } from './open-cluster.js';
import { syncEtcdVersion } from './sync-etcd-version.js';

async function upgraded() {
  const { cluster, record } = await bootstrappedTestCluster();
  const sent: MemberSpec[] = [];
  const links = cluster.nodeAddresses.map((nodeAddress) =>
    fakeLink(nodeAddress, {
      'node.observe': () => ({ etcd: { kind: 'answering', version: '3.5.30' } }) as never,
      'spec.apply': ({ spec }) => {
        sent.push(spec);
        return { changed: true };
      },
    }),
  );
  return { cluster, record, sent, reached: fakeConnections(links) };
}

it('after an upgrade, agents receive the new version and any topology applied in the meantime', async () => {
  const { cluster, sent, reached } = await upgraded();
  await cluster.state.write(
    `${await cluster.state.text('cluster.yaml')}\nhealing: { mode: watch }\n`,
    'cluster.yaml',
  );
  const record = await syncEtcdVersion(cluster, reached);
  expect([record?.etcdVersion, record?.generation]).toEqual(['3.5.30', 4]);
  expect(sent.map(({ etcd, healing }) => [etcd.version, healing?.mode])).toEqual(
    Array.from({ length: 3 }, () => ['3.5.30', 'watch']),
  );
  expect((await readClusterRecord(cluster.state))?.generation).toBe(4);
});
