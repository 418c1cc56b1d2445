import { test } from 'vitest';
import { GuideReplay, yes } from './guide-replay.js';

export function defineRoutineGuideTests(): void {
  const replay = new GuideReplay(['slow', 'settings', 'manual-stages']);

  test('a cluster is inspected, and its file is applied', async () => {
    await replay.run('slow', 'status');
    await replay.run('slow', 'explain NODE');
    await replay.run('slow', 'data top');
    await replay.run('settings', 'apply -f cluster.yaml --converge', { more: yes });
    await replay.run('manual-stages', 'apply -f cluster.yaml --dry-run');
    await replay.run('manual-stages', 'apply -f cluster.yaml');
    await replay.run('manual-stages', 'check');
    await replay.run('manual-stages', 'bootstrap', { more: yes });
    // The page says that this is refused after a successful bootstrap.
    await replay.run('manual-stages', 'bootstrap --reset', { more: yes, code: 6 });
  });

  replay.testCoverage([
    // test/integration/total-loss.test.ts.
    'topology > cluster.yaml',
    'backup init --recovery-file recovery.txt',
    // test/hosts/ssh-install.test.ts.
    'init -f cluster.yaml',
    'install --package etcd-agent_*.deb',
    'install --manual --package FILE',
    // test/integration/grow.test.ts.
    'install etcd3 --package etcd-agent_*.deb',
  ]);
}
