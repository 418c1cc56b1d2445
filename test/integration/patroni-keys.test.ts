/** Patroni's keys in Debian 12's etcd. hosts/patroni-operations runs real Patroni. */
import { readFileSync } from 'node:fs';
import { beforeAll, expect, test } from 'vitest';
import { etcdctlTimeouts, expectExit, runProgram } from '../support/index.js';
import { requestV2 } from '../worlds/loopback/etcd-access.js';
import { RestoreWorld } from '../worlds/loopback/restore-world.js';

let world: RestoreWorld;
let lease = '';

const registration = '{"conn_url":"postgres://pg/postgres","api_url":"http://pg/patroni","version":"3.0.2"}';
const register = (prefix: string) =>
  world.etcdctl('put', `${prefix}members/pg1`, registration, `--lease=${lease}`);

async function inspect() {
  const env = await world.cluster.etcdctlVariables();
  const { stdout } = await world.cluster.coordinator(['adopt', 'inspect', '-o', 'json'], { env });
  const { findings, patroni } = JSON.parse(stdout) as {
    findings: { id: string; fix: string }[];
    patroni: object[];
  };
  return { ids: findings.map(({ id }) => id), findings, patroni };
}

beforeAll(async () => {
  world = await RestoreWorld.start('3.4.23', {
    nodes: 1,
    arrange(cluster) {
      const text = readFileSync(cluster.topologyFile, 'utf8');
      cluster.writeTopology(text.replace('etcd: {', '$& options: { enable-v2: true },'));
    },
  });
  lease = (await world.etcdctl('lease', 'grant', '3600')).split(' ')[1]!;
  return () => world.healing.close();
});

test('adopt inspect finds Patroni in any namespace, and reports a stacked etcd only for its static pods', async () => {
  await register('/x/y/db/');
  await world.etcdctl('put', '/x/y/db/leader', 'pg1', `--lease=${lease}`);
  await world.put('/x/y/db/config', '{"ttl":"40","retry_timeout":15,"pause":false}');
  await world.etcdctl('put', '/other/members/a', '{"role":"web"}', `--lease=${lease}`);
  const { ids, findings, patroni } = await inspect();
  expect(findings.find(({ id }) => id === 'authenticationDisabled')!.fix).toContain('can demote a Patroni');
  expect(ids).not.toContain('stackedControlPlane');
  expect(ids).toEqual(expect.arrayContaining(['patroniConflict', 'patroniSettings']));
  expect(patroni).toEqual([
    {
      prefix: '/x/y/db/',
      members: [{ name: 'pg1', version: '3.0.2', hosts: ['pg'] }],
      primary: 'pg1',
      ttlSeconds: 40,
      loopWaitSeconds: 10,
      retryTimeoutSeconds: 15,
      isPaused: false,
      hasFailsafeMode: false,
    },
  ]);
  const { name } = world.nodes[0]!;
  for (const pod of ['etcd', 'kube-apiserver'])
    await world.put(`/registry/pods/kube-system/${pod}-${name}`, 'pod');
  expect((await inspect()).ids).toContain('stackedControlPlane');
});

test('check notes a missing failsafe_mode, and exits with 0', async () => {
  const { stderr } = await world.cluster.must(['check']);
  expect(stderr).toContain(
    'PATRONI_NAMESPACE=/x/y/ patronictl edit-config db --force --set failsafe_mode=true',
  );
});

test('snapshot save reports v2 keys and restore needs --force, but only if there are any', async () => {
  const save = async (file: string, code: number) => {
    const outcome = await world.cluster.coordinator(['snapshot', 'save', `${world.file}.${file}`]);
    expectExit(outcome, code);
    return outcome.stderr;
  };
  const outputs = async (file: string, saveCode: number) => [
    await save(file, saveCode),
    await world.cluster
      .must(['restore', world.file, '--dry-run', '--force'])
      .then(({ stdout, stderr }) => stdout + stderr),
  ];
  expect((await outputs('before', 0)).join()).not.toContain('v2');
  expect(await requestV2(world.cluster, world.nodes[0]!, 'PUT', 'service/old/leader')).toBe(201);
  expect(await outputs('after', 3)).toEqual([
    expect.stringMatching(/has keys in the v2 API.*the snapshot omits them/),
    expect.stringMatching(/has keys in the v2 API.*DELETED/),
  ]);
  expectExit(await world.cluster.coordinator(['restore', world.file, '--dry-run']), 6, 'would delete them');
});

test("auth enable suggests Patroni's own prefix, and status then names the user of a wrong password", async () => {
  const { cluster } = world;
  await cluster.must(['certs', 'client', 'pg', '--for', 'patroni', '--out', `${cluster.dir}/pg`]);
  expectExit(
    await cluster.coordinator(['auth', 'enable', '--yes']),
    6,
    'certs client pg --prefix /x/y/db/\n',
  );
  await world.etcdctl('user', 'add', 'pg:right');
  await world.etcdctl('role', 'add', 'pg');
  await world.etcdctl('user', 'grant-role', 'pg', 'pg');
  expectExit(await cluster.coordinator(['auth', 'enable', '--yes']), 6, 'patronictl pause --wait db');
  await world.put('/x/y/db/config', '{"pause":true}');
  const { stderr } = await cluster.must(['auth', 'enable', '--yes']);
  expect(stderr).toMatch(
    /warning: Patroni cluster \/x\/y\/db\/ \(pg1 3\.0\.2\)[\s\S]*next: .*patronictl resume --wait db/,
  );

  const env = { ...(await cluster.etcdctlVariables()), ...etcdctlTimeouts };
  for (let attempt = 0; attempt < 3; attempt += 1)
    await runProgram(cluster.binaries.etcdctl, ['--user=pg:wrong', 'get', 'a'], { env });
  const { stdout } = await cluster.must(['status']);
  expect(stdout).toMatch(/logins failed repeatedly[\s\S]*cannot log in as pg \(\d+ times/);
});
