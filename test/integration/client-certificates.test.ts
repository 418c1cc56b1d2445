/** Clusters whose client certificates are not identities: the agents and the coordinator log in with a password. */

import { cpSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  expectExit,
  rotatingEtcdVersion,
  sleep,
  type TestCluster,
  type TestNode,
  testCluster,
  waitFor,
} from '../support/index.js';
import { readPastRepairs } from '../worlds/loopback/agent-record.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';

// etcd 3.5.30 denies even status and member list requests without a token.
const modes = [
  ['require', rotatingEtcdVersion('3.5.30', '3.3.25', '3.7.5')],
  ['ignore', rotatingEtcdVersion('3.6.18', '3.5.16')],
] as const;
const healing = '{ watch: 500ms, evidence: 500ms, stopped: 3s, removed: 3s, replace: 3s, hold: 0s }';

describe.each(modes)('password login with clientCertificates: %s, on etcd %s', (mode, version) => {
  let cluster: TestCluster;
  const run = (...args: string[]) => cluster.coordinator(args);
  const json = async (...args: string[]) => JSON.parse((await run(...args, '-o', 'json')).stdout);
  const path = (...parts: string[]) => join(cluster.dir, ...parts);
  const restore = (...args: string[]) => run('restore', ...args, '--yes', '--confirm', cluster.name);
  const loginFile = () => join(cluster.stateDir, 'admin', 'etcd-login');
  const agentLogins = () => cluster.nodes.map(({ stateDir }) => join(stateDir, 'keys', 'etcd-login'));
  const asRoot = (...args: string[]) => cluster.etcdctl(['--user', 'root:secret', ...args]);
  const isHealthy = async () => (await run('status')).code === 0;
  const setMode = (value: string) =>
    cluster.writeTopology(
      cluster.topologyText(undefined, healing).replace('etcd: { ', `etcd: { clientCertificates: ${value}, `),
    );

  /** Sends a JSON gateway request. `identity` is the directory of a client certificate. */
  function gateway(node: TestNode, method: string, body: object, identity?: string, token?: string) {
    const pem = (name: string) => identity && readFileSync(path(identity, name));
    const options = {
      method: 'POST',
      agent: false,
      ca: readFileSync(join(cluster.stateDir, 'ca', 'etcd-root-ca.pem')),
      cert: pem('client.pem'),
      key: pem('client-key.pem'),
      headers: token === undefined ? {} : { authorization: token },
      signal: AbortSignal.timeout(10_000),
    } as const;
    return new Promise<{ status: number; text: string }>((resolve) => {
      const failed = () => resolve({ status: 0, text: '' });
      request(`${node.clientURL}/${version === '3.3.25' ? 'v3beta' : 'v3'}/${method}`, options, (reply) => {
        let text = '';
        reply.on('data', (chunk) => (text += chunk)).on('error', failed);
        reply.on('end', () => resolve({ status: reply.statusCode!, text }));
      })
        .on('error', failed)
        .end(JSON.stringify(body));
    });
  }
  const logIn = (node: TestNode, identity?: string) =>
    gateway(node, 'auth/authenticate', { name: 'app', password: 'secret' }, identity);

  /** Runs `act` while a gateway client writes, as Patroni does, and checks that no acknowledged write is lost. */
  async function whileWriting(prefix: string, identity: string, act: () => Promise<void>): Promise<void> {
    let written = 0;
    let at = 0;
    let isDone = false;
    let token: string | undefined;
    const write = async () => {
      const node = cluster.nodes[at % cluster.nodes.length]!;
      token ??= /"token":"([^"]+)"/.exec((await logIn(node, identity)).text)?.[1];
      const key = btoa(`${prefix}/${written}`);
      if ((await gateway(node, 'kv/put', { key }, identity, token)).status === 200) written += 1;
      else {
        at = at + 1;
        token = undefined;
      }
    };
    const writer = (async () => {
      for (; !isDone; await sleep(300)) await write();
    })();
    try {
      await waitFor('a first write', () => written > 0, 60_000);
      await act();
      const before = written;
      await waitFor('a further write', () => written > before, 60_000);
    } finally {
      isDone = true;
      await writer;
    }
    const keys = (await asRoot('get', '--prefix', '--keys-only', `${prefix}/`)).stdout.split('\n');
    expect(keys).toEqual(expect.arrayContaining(Array.from({ length: written }, (_, n) => `${prefix}/${n}`)));
  }

  beforeAll(async () => {
    cluster = await testCluster({ version });
    setMode(mode);
    await cluster.prepare();
    expectExit(await cluster.bootstrap(), 0);
    expectExit(await run('certs', 'client', 'app', '--cn', '--out', path('named')), 0);
    for (const user of ['root', 'app']) {
      expectExit(await cluster.etcdctl(['user', 'add', `${user}:secret`]), 0);
      expectExit(await cluster.etcdctl(['user', 'grant-role', user, 'root']), 0);
    }
    expectExit(await cluster.etcdctl(['auth', 'enable']), 0);
  });
  afterAll(() => cluster.close());

  test('a login without a client certificate works only if certificates are ignored', async () => {
    expect((await logIn(cluster.nodes[0]!)).status).toBe(mode === 'ignore' ? 200 : 0);
  });

  test('a wiped member is repaired while a client whose certificate has a common name writes through the JSON gateway', () =>
    whileWriting('repair', 'named', async () => {
      const node = cluster.node('etcd1');
      await wipeDataDir(node, 'killed');
      await waitFor('the repair', () => readPastRepairs(node).length > 0, 180_000, 200);
      await waitFor('a healthy cluster', isHealthy, 60_000, 1_000);
    }));

  test("the coordinator's etcd user keeps the root role, even if the users of a snapshot without it are restored", async () => {
    expectExit(await run('snapshot', 'save', path('with.db')), 0);
    const [user] = readFileSync(loginFile(), 'utf8').split(':');
    expectExit(await asRoot('user', 'revoke-role', user!, 'root'), 0);
    expectExit(
      await cluster.etcdctl(
        ['--user', 'root:secret', 'snapshot', 'save', path('without.db')],
        [cluster.nodes[0]!],
      ),
      0,
    );
    expectExit(await asRoot('user', 'grant-role', user!, 'root'), 0);
    expectExit(await asRoot('put', 'later', 'value'), 0);
    expectExit(await restore(path('without.db'), '--restore-users'), 0);
    expect((await json('auth', 'status')).users).toContainEqual(
      expect.objectContaining({ name: user, roles: ['root'] }),
    );
    expectExit(await restore(path('with.db')), 0);
    expect((await asRoot('get', 'later')).stdout).toBe('');
  });

  test('defrag and auth status work with the password, and state refresh recovers a deleted password file', async () => {
    expectExit(await run('defrag', '--yes', '--force'), 0);
    expect(await json('auth', 'status')).toMatchObject({ enabled: true });
    expectExit(await run('certs', 'revoke', 'app', '--dry-run'), mode === 'ignore' ? 6 : 0);
    cpSync(loginFile(), path('login'));
    rmSync(loginFile());
    expectExit(await run('state', 'refresh'), 0);
    expect(readFileSync(loginFile())).toEqual(readFileSync(path('login')));
    rmSync(path('login'));
  });

  test('`recover` rebuilds the cluster from one survivor, although a login needs quorum', async () => {
    const lost = cluster.nodes.slice(1);
    for (const node of lost) await node.terminateAgent();
    for (const node of lost) await node.killEtcd();
    for (const node of lost) rmSync(node.dataDir, { recursive: true });
    await cluster.startAgents();
    expect((await run('status')).code).toBe(4);
    expectExit(await run('recover', '--yes', '--confirm', cluster.name), 0);
    await waitFor('a healthy cluster', isHealthy, 120_000, 1_000);
    expect((await asRoot('get', 'repair/0')).stdout).toContain('repair/0');
  });

  test("switching to certificate login deletes the coordinator's etcd user, and a client without a common name keeps writing", async () => {
    const items = async () => (await json('status')).hardening.map(({ id }: { id: string }) => id);
    expect(await items()).toContain('etcd.clientCertificates');
    expectExit(await run('certs', 'client', 'app', '--no-cn', '--out', path('unnamed')), 0);
    const [name, password] = readFileSync(loginFile(), 'utf8').trim().split(':');
    const logInWithCopy = () =>
      gateway(cluster.nodes[0]!, 'auth/authenticate', { name, password }, 'unnamed');
    const { token } = JSON.parse((await logInWithCopy()).text);
    const readInSession = () => gateway(cluster.nodes[0]!, 'kv/range', { key: btoa('x') }, 'unnamed', token);
    expect((await readInSession()).status).toBe(200);
    setMode('identify');
    await whileWriting('harden', 'unnamed', async () =>
      expectExit(await run('apply', '-f', cluster.topologyFile, '--no-converge', '--yes'), 0, '--no-cn'),
    );
    expect((await logIn(cluster.nodes[0]!, 'named')).status).toBe(version === '3.3.25' ? 200 : 400);
    expect((await logIn(cluster.nodes[0]!)).status).toBe(0);
    expect((await cluster.etcdctl(['user', 'list'])).stdout).toBe('app\nroot\n');
    expect([loginFile(), ...agentLogins()].filter((file) => existsSync(file))).toEqual([]);
    for (const attempt of [logInWithCopy, readInSession])
      expect((await attempt()).status).toBeGreaterThanOrEqual(400);
    expect(await items()).toEqual([]);
  });

  test('switching back to password login creates a new etcd user, which a restore of earlier data keeps', async () => {
    setMode(mode);
    expectExit(await run('apply', '-f', cluster.topologyFile, '--no-converge', '--yes'), 0);
    expect((await json('auth', 'status')).users).toHaveLength(3);
    expectExit(await restore('undo'), 6);
    expectExit(await restore(path('with.db')), 0);
  });

  test("without a quorum, a snapshot that lacks the agents' user needs --force, which disables authentication", async () => {
    await Promise.all(cluster.nodes.map((node) => wipeDataDir(node, 'killed')));
    expectExit(await restore(path('with.db')), 6, '--force');
    expectExit(await restore(path('with.db'), '--force'), 3, 'could not keep authentication enabled');
    expectExit(await run('auth', 'enable', '--yes'), 0);
    expect(await json('auth', 'status')).toMatchObject({ enabled: true });
  });
});
