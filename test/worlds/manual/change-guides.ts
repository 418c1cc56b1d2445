import { test } from 'vitest';
import { GuideReplay, yes } from './guide-replay.js';

export function defineChangeGuideTests(): void {
  const replay = new GuideReplay(['restart', 'nodes', 'replace-host']);

  test('members are restarted, and repairs are paused', async () => {
    await replay.run('restart', 'member move-leader etcd1');
    await replay.run('restart', 'restart', { more: yes });
    await replay.run('restart', 'restart etcd1', { more: yes });
    await replay.run('restart', 'restart --pending', { more: yes });
    await replay.run('restart', 'heal pause --for 2h --reason "new switch"');
    await replay.run('restart', 'heal resume');
  });

  test('a member is removed and added again', async () => {
    await replay.run('nodes', 'apply -f cluster.yaml --converge', { more: yes });
    await replay.run('replace-host', 'member remove etcd1', { more: yes });
    await replay.run('replace-host', 'member replace etcd1', { more: yes });
    await replay.waitUntilHealthy();
    await replay.run('replace-host', 'token etcd1 --replace');
    await replay.run('replace-host', 'bootstrap', { more: yes });
    await replay.run('replace-host', 'node accept-disk etcd1');
  });

  replay.testCoverage([
    // test/integration/converge.test.ts.
    'apply -f cluster.yaml --converge --remove etcd3',
    // test/hosts/readme.test.ts and start-over.test.ts.
    'apply -f cluster.yaml --converge --package etcd-agent_*.deb',
    // test/hosts/new-disk.test.ts.
    'heal pause --for 2h --reason new-disk',
    'status',
  ]);
}
