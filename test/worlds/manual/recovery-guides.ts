import { join } from 'node:path';
import { test } from 'vitest';
import { waitFor } from '../../support/index.js';
import { wipeDataDir } from '../loopback/faults.js';
import { confirmed, GuideReplay } from './guide-replay.js';

export function defineRecoveryGuideTests(): void {
  const replay = new GuideReplay([
    'recovery',
    'restore-cluster',
    'restore-keys',
    'delete-data',
    'lost-quorum',
    'lost-cluster',
  ]);

  test('a snapshot is restored, and the restore is undone', async () => {
    replay.placeholders.FILE = join(replay.world.cluster.dir, 'saved.db');
    await replay.run('recovery', 'status');
    await replay.run('recovery', 'snapshot save', { more: [replay.placeholders.FILE] });
    await replay.run('restore-cluster', 'snapshot list');
    await replay.run('restore-cluster', 'restore FILE --dry-run');
    await replay.run('restore-cluster', 'restore FILE', { more: confirmed });
    await replay.run('restore-cluster', 'restore undo', { more: confirmed });
    await replay.run('recovery', 'audit list');
  });

  test("Kubernetes's keys are deleted", async () => {
    await replay.run('delete-data', 'data list');
    await replay.run('delete-data', 'data delete --preset kubernetes --dry-run');
    await replay.run('delete-data', 'data delete --preset openshift', { more: confirmed });
  });

  test('a lost quorum is recovered', async () => {
    const { world } = replay;
    await Promise.all(world.nodes.slice(0, 2).map((node) => wipeDataDir(node, 'killed')));
    await waitFor('no quorum', async () => (await world.list()) === undefined, 30_000);
    await replay.run('lost-quorum', 'recover --dry-run');
    await replay.run('lost-quorum', 'recover', { more: confirmed });
    await replay.waitUntilHealthy();
  });

  replay.testCoverage([
    // test/integration/readdress.test.ts.
    'apply -f cluster.yaml --converge',
    // test/integration/data-restore.test.ts and point-in-time.test.ts.
    'data log /app/',
    'data restore /app/ --deleted 71-90 --dry-run --keys',
    'data restore /app/ --deleted 71-90',
    'data restore /app/ --until 10m',
    'data restore /app/ --from NODE:NAME --until "2026-12-26 10:04"',
    'data restore PREFIX --until N --dry-run',
    'data restore PREFIX --until N',
    'data restore PREFIX --from FILE',
    'data get KEY --until N',
    'data restore KEY --exact --until N --overwrite',
    // test/integration/total-loss.test.ts.
    'state import s3:latest --recovery-file recovery.txt --credentials-file s3.ini',
    'rebuild',
    'topology > cluster.yaml',
    'apply -f cluster.yaml',
    'install --package etcd-agent_*.deb',
    'bootstrap',
    'rebuild --recovery-file recovery.txt',
    // test/hosts/tutorial.test.ts.
    'rebuild --recovery-file recovery.txt --credentials-file s3.ini --package etcd-agent_*.deb',
  ]);
}
