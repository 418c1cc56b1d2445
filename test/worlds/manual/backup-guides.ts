import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { GuideReplay, yes } from './guide-replay.js';

export function defineBackupGuideTests(): void {
  const replay = new GuideReplay(['backup', 'coordinator-state', 'lost-coordinator', 'database-size']);
  const { placeholders } = replay;

  test('snapshots are saved and tested', async () => {
    const { dir } = replay.world.cluster;
    placeholders['/srv/backup'] = dir;
    await replay.run('backup', 'snapshot save', { more: [join(dir, 'now.db')] });
    await replay.run('backup', 'snapshot save /srv/backup --verify');
    const [newest = ''] = readdirSync(dir).filter((name) => name.endsWith('.snapshot.db'));
    placeholders.FILE = join(dir, newest);
    await replay.run('backup', 'snapshot verify FILE');
    expect((await replay.run('backup', 'snapshot list')).stdout).toContain(newest);
  });

  test('the state is exported, imported and refreshed', async () => {
    const { dir } = replay.world.cluster;
    writeFileSync(join(dir, 'passphrase'), 'correct horse battery\n');
    Object.assign(placeholders, {
      '/root/passphrase': join(dir, 'passphrase'),
      '/srv/backup/coordinator.state': join(dir, 'second.state'),
      FILE: join(dir, 'second.state'),
      NEWDIR: join(dir, 'imported'),
    });
    const run = (line: string) => replay.run('coordinator-state', line);
    await run('state export /srv/backup/coordinator.state --passphrase-file /root/passphrase');
    await run('--state NEWDIR state import FILE --passphrase-file /root/passphrase');
    await run('state refresh --dry-run');
  });

  test('space is freed, and the quota is raised', async () => {
    await replay.run('database-size', 'quota');
    await replay.run('database-size', 'compact', { more: yes });
    await replay.run('database-size', 'defrag --dry-run');
    await replay.run('database-size', 'defrag', { more: yes });
    await replay.run('database-size', 'alarm list');
    await replay.run('database-size', 'alarm disarm NOSPACE');
    await replay.run('database-size', 'quota set 4GiB', { more: yes });
    expect((await replay.world.cluster.must(['topology'])).stdout).toContain('quotaBackendBytes: 4294967296');
  });

  replay.testCoverage([
    // test/integration/two-operators.test.ts.
    'state refresh',
    // test/integration/snapshot-fetch.test.ts.
    'snapshot fetch --to /srv/backup --keep 30',
    // test/integration/lost-coordinator.test.ts, and test/hosts/lost-coordinator.test.ts over ssh.
    'adopt inspect --endpoints https://HOST:2379 --write cluster.yaml',
    'init -f cluster.yaml',
    'install --replace-coordinator --package etcd-agent_*.deb',
    'adopt take',
    'adopt finish',
    'apply -f cluster.adopted.yaml --converge',
    'certs client NAME',
    // test/hosts/lost-coordinator-host.test.ts.
    'state import /var/lib/etcd-agent/coordinator.state --recovery-file recovery.txt',
    'topology > cluster.yaml',
    'apply -f cluster.yaml --converge --package etcd-agent_*.deb',
    // test/integration/total-loss.test.ts.
    'state import s3:latest --recovery-file recovery.txt --credentials-file s3.ini',
    'backup init --recovery-file recovery.txt',
  ]);
}
