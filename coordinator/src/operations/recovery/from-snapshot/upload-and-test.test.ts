import { writeFileSync } from 'node:fs';
import { Fault, type SnapshotContent, type StoredSnapshot } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import type { Progress } from '../../../base/progress.js';
import { bootstrappedTestCluster, fakeLink } from '../../../testing/fake-agents.js';
import { reuploadSnapshotIfMissing } from './upload-and-test.js';

it('a snapshot that disappears from a node during the confirmation prompt is resent to that node only', async () => {
  const { cluster } = await bootstrappedTestCluster();
  const file = { path: cluster.state.file('a.db'), sha256: 'a'.repeat(64), bytes: 3 };
  writeFileSync(file.path, 'abc');
  const content = { revision: '7', keys: 1 } as SnapshotContent;
  const at = '2026-01-01T00:00:00.000Z';
  const name = 'received-a.snapshot.db';
  const stored = { ...file, name, at, origin: 'received', seal: 'right', verified: { at, content } } as const;
  const sent: string[] = [];
  const links = cluster.nodeAddresses.map((nodeAddress, index) => {
    const snapshots: StoredSnapshot[] = index === 1 ? [] : [stored];
    return fakeLink(nodeAddress, {
      'snapshot.list': () => ({ directory: '/', freeBytes: 1, snapshots, schedule: null }),
      // An older agent, which gets the snapshot in base64.
      'snapshot.beginBinary': () => {
        throw new Fault('unknownMethod', 'unknown method');
      },
      'snapshot.begin': () => ({ received: 0 }),
      'snapshot.piece': ({ data }) => {
        sent.push(`${nodeAddress.name} ${Buffer.from(data, 'base64')}`);
        return { received: 3 };
      },
      'snapshot.verify': () => stored,
    });
  });
  const progress: Progress = { phase: (_title, run) => run({ note() {} }) };
  await reuploadSnapshotIfMissing(file, links, progress);
  expect(sent).toEqual([`${cluster.nodeAddresses[1]!.name} abc`]);
});
