import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { etcdctl } from '../loopback/etcd-access.js';
import { GuideReplay, yes } from './guide-replay.js';

export function defineRoutineGuideTests(): void {
  const replay = new GuideReplay([
    'slow',
    'settings',
    'manual-stages',
    'install',
    'uninstall',
    'patroni',
    'authentication',
  ]);

  test('a cluster is inspected, and its file is applied', async () => {
    await replay.run('slow', 'status');
    await replay.run('slow', 'explain NODE');
    await replay.run('slow', 'data top');
    const { cluster } = replay.world;
    const edit = replay.page('settings').step('electionTimeout').text;
    cluster.writeTopology(readFileSync(cluster.topologyFile, 'utf8').replace(/^etcd:.*\n/m, edit));
    await replay.run('settings', 'apply -f cluster.yaml', { more: yes });
    await replay.run('manual-stages', 'apply -f cluster.yaml --no-converge --dry-run');
    await replay.run('manual-stages', 'apply -f cluster.yaml --no-converge');
    await replay.run('manual-stages', 'check');
    await replay.run('manual-stages', 'bootstrap', { more: yes });
    // The page says that this is refused after a successful bootstrap.
    await replay.run('manual-stages', 'bootstrap --reset', { more: yes, code: 6 });
  });

  test('an open cluster gets authentication, and each application its own user', async () => {
    const { cluster, nodes } = replay.world;
    const run = (...args: string[]) => etcdctl(cluster, nodes[0]!, args);
    const out = join(cluster.dir, 'db1');
    const issue = ['certs', 'client', 'db1', '--for', 'patroni', '--out', out];
    await cluster.must(issue);

    // These are the keys of a running Patroni.
    const lease = `--lease=${(await run('lease', 'grant', '3600')).split(' ')[1]}`;
    for (const name of ['pg1', 'pg2']) {
      const member = { conn_url: `postgres://${name}/postgres`, api_url: `http://${name}/patroni` };
      await run(
        'put',
        `/service/db1/members/${name}`,
        JSON.stringify({ ...member, version: '4.1.6' }),
        lease,
      );
    }
    await run('put', '/service/db1/leader', 'pg1', lease);
    await run('put', '/service/db1/config', '{"failsafe_mode":true}');
    await replay.run('patroni', 'check --verbose');

    await replay.run('authentication', 'certs client app --prefix /orders/');
    await replay.run('authentication', 'auth enable', { more: yes, code: 3 });
    await run('put', '/service/db1/config', '{"failsafe_mode":true,"pause":true}');
    await cluster.must(['auth', 'enable', '--yes']);
    await replay.run('authentication', 'certs client billing');
    await replay.run('authentication', 'auth status');
    await replay.run('authentication', 'certs client billing --prefix /billing/ --prefix /invoices/');

    // The page deletes the key, and says that a renewal still works.
    rmSync(out, { recursive: true });
    replay
      .page('patroni')
      .step('cat db1.yml')
      .expectOutput((await cluster.must(issue)).stdout);
  });

  replay.testCoverage([
    // The test above, with --out.
    'certs client db1 --for patroni > db1.yml',
    // test/integration/isolation.test.ts.
    'certs client db1 --for patroni --new-password > db1.yml',
    // test/hosts/readme.test.ts.
    'template 10.0.0.1 10.0.0.2 10.0.0.3 --name prod --for patroni > cluster.yaml',
    'apply -f cluster.yaml',
    'snapshot save final.db --verify',
    // test/hosts/patroni-operations.test.ts.
    'restart etcd1 --reboot --dry-run',
    // test/integration/total-loss.test.ts.
    'topology > cluster.yaml',
    'backup init',
    // test/hosts/ssh-install.test.ts.
    'init -f cluster.yaml',
    'install',
    'install --manual',
    // test/integration/nospace-auth.test.ts.
    'snapshot save FILE --from NODE',
    'member replace NODE',
    // test/integration/grow.test.ts.
    'install etcd3',
  ]);
}
