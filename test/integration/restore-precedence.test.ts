/** A restore meets the test of a scheduled snapshot, which hangs to stand in for a large database. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { expectExit } from '../support/expectations.js';
import { clusterForTest } from '../support/test-cluster.js';
import type { TestNode } from '../support/test-node.js';
import { waitFor } from '../support/wait.js';
import { putKey, valuesWithPrefix, waitMs } from '../worlds/history/archived-cluster.js';
import { eventLines } from '../worlds/loopback/agent-record.js';

/** Wraps the node's binaries, so that a test restore hangs once in NAME if the returned directory has NAME.hang. */
function wrapBinaries(node: TestNode): string {
  const directory = join(node.dir, 'bin');
  mkdirSync(directory);
  for (const name of ['etcd', 'etcdutl']) {
    const script = `#!/bin/sh
case "$*" in *--name=trial*) rm "$0.hang" 2>/dev/null && exec sleep 3600 ;; esac
exec ${join(dirname(node.etcd), name)} "$@"
`;
    writeFileSync(join(directory, name), script, { mode: 0o755 });
  }
  node.configure({ etcdBinary: join(directory, 'etcd') });
  return directory;
}

test.for(['etcd', 'etcdutl'])(
  'a restore interrupts %s in the test of a scheduled snapshot, which is kept and tested later',
  async (binary, context) => {
    const cluster = await clusterForTest(context, { nodes: 1, version: '3.7.5' });
    const node = cluster.node('etcd0');
    const file = join(cluster.dir, 'saved.db');
    const hangFile = join(wrapBinaries(node), `${binary}.hang`);
    await cluster.prepare();
    await cluster.must(['bootstrap', '--yes']);
    await putKey(cluster, '/key', 'saved');
    await cluster.must(['snapshot', 'save', file]);
    await putKey(cluster, '/key', 'later');

    writeFileSync(hangFile, '');
    cluster.writeTopology(`${cluster.topologyText()}snapshots: { every: 6h, minFreeBytes: 0 }\n`);
    await cluster.must(['apply', '-f', cluster.topologyFile, '--yes']);
    await waitFor('a test restore', () => !existsSync(hangFile), waitMs);
    expectExit(await cluster.coordinator(['recover', '--dry-run']), 6, 'still has a quorum');
    const events = () => eventLines(node).join('\n');
    expect(events()).not.toContain('postponed');

    // After two minutes, the agent would end the hung test by itself.
    await cluster.must(['restore', file, '--yes', '--confirm', 'test'], { timeoutMs: 100_000 });
    expect(await valuesWithPrefix(cluster, '/key')).toEqual(['saved']);
    expect(events()).toContain('postponed');
    const name = /the test of (\S+) is postponed/.exec(events())?.[1];
    await waitFor('a snapshot of the restored data', () => events().includes('a test restore took'), waitMs);
    const { nodes } = JSON.parse((await cluster.must(['snapshot', 'list', '-o', 'json'])).stdout);
    expect(nodes[0].snapshots).toContainEqual(expect.objectContaining({ name, verified: expect.anything() }));
    expect(events()).not.toContain('snapshot failed');
  },
);
