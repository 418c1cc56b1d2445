/**
 * Runs Debian's PostgreSQL and Patroni with the settings that `certs client` prints: with etcd authentication disabled,
 * then enabled, and during a CA rotation. The tests run in order.
 */
import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { fastHealing } from '../worlds/hosts/hosts-world.js';
import { run } from './lab/commands.js';
import { fromPackage } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { enrol, initialise, waitForAgentPort } from './lab/operator.js';
import { checkout, labNamespace, runDir } from './lab/paths.js';
import { sql, startPatroni, ttlSeconds } from './lab/patroni.js';

const password = 'not-a-secret';

await hostSuite(() => {}, defineTests, {
  equip: (name) =>
    name === 'etcd0' ? { ...fromPackage, layers: [...fromPackage.layers, 'patroni'] } : fromPackage,
});

function defineTests(lab: Lab): void {
  const host = lab.hosts[0]!;
  let rows = 0;

  /** Expects writes to succeed for longer than Patroni's TTL, after which it would demote PostgreSQL. */
  async function expectWritable(): Promise<void> {
    const until = performance.now() + (ttlSeconds + 5) * 1_000;
    while (performance.now() < until) {
      expect(await sql(host, 'insert into t default values')).toMatchObject({ code: 0, stderr: '' });
      rows += 1;
      await new Promise((resolve) => setTimeout(resolve, 500));
    }
    expect((await sql(host, 'select count(*) from t')).stdout.trim()).toBe(String(rows));
  }

  async function etcdctl(...args: string[]): Promise<void> {
    const { stdout } = await lab.coordinator(['env', '-o', 'json']);
    const { variables } = JSON.parse(stdout) as { variables: Record<string, string> };
    const env = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
    const program = join(checkout, '.cache', 'etcd', '3.4.23', 'etcdctl');
    expect(await run('ip', ['netns', 'exec', labNamespace, 'env', ...env, program, ...args])).toMatchObject({
      code: 0,
    });
  }

  test('Patroni starts PostgreSQL with the settings and files from certs client', async () => {
    await Promise.all(lab.hosts.map((each) => each.must('systemctl', 'enable', '--now', 'etcd-agent')));
    await initialise(lab, fastHealing);
    for (const each of lab.hosts) {
      await waitForAgentPort(each);
      await enrol(lab, each);
    }
    expect(await lab.coordinator(['bootstrap', '--yes'])).toMatchObject({ code: 0 });
    const out = join(runDir, 'patroni');
    const made = await lab.coordinator(['certs', 'client', 'patroni', '--for', 'patroni', '--out', out]);
    expect(made, made.stderr).toMatchObject({ code: 0 });
    const files = host.path('/etc/patroni/etcd');
    mkdirSync(files, { recursive: true });
    for (const name of ['ca.pem', 'client.pem', 'client-key.pem'])
      copyFileSync(join(out, name), join(files, name));
    const settings = made.stdout
      .replace(/^ {2}# (username: .*)$/m, '  $1')
      .replace(/^ {2}# password: .*$/m, `  password: ${password}`);
    expect(settings).toContain(`password: ${password}`);
    await startPatroni(host, settings);
    await expectWritable();
  });

  test('auth enable is refused until etcd has a user for Patroni, and PostgreSQL then stays writable', async () => {
    const refused = await lab.coordinator(['auth', 'enable', '--yes']);
    expect(refused.code).toBe(6);
    expect(refused.stderr).toContain('patroni: etcd has no user patroni');
    await etcdctl('user', 'add', `patroni:${password}`);
    await etcdctl('role', 'add', 'patroni');
    await etcdctl('role', 'grant-permission', 'patroni', 'readwrite', '--prefix=true', '/service/');
    await etcdctl('user', 'grant-role', 'patroni', 'patroni');
    const enabled = await lab.coordinator(['auth', 'enable', '--yes']);
    expect(enabled, enabled.stderr).toMatchObject({ code: 0 });
    await expectWritable();
  });

  test('PostgreSQL stays writable during a CA rotation', async () => {
    const rotated = lab.coordinator(['certs', 'rotate-ca', '--yes'], { timeoutMs: 180_000 });
    await expectWritable();
    const { code, stderr } = await rotated;
    expect(code, stderr).toBe(0);
    expect(stderr).toContain('applications that need new certificates: patroni');
    expect((await lab.coordinator(['status'])).code).toBe(0);
  });
}
