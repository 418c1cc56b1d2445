/** `data restore` against a one-node cluster with low request limits. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connectKeyClient, type KeyClient, prefixRange } from '@etcd-agent/etcd';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { runSuggestedCommand } from '../support/advice.js';
import {
  type EtcdVersion,
  expectExit,
  programPaths,
  rotatingEtcdVersion,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import { etcdCredentials, raiseAlarm } from '../worlds/loopback/etcd-access.js';

const bytes = (text: string) => Buffer.from(text, 'latin1');
const numbered = (prefix: string, count: number, value: string) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}${at}`, value]));

describe('data restore with clientCertificates: require', () =>
  defineTests('require', rotatingEtcdVersion('3.5.30')));

describe('data restore with clientCertificates: identify', { tags: 'extended' }, () =>
  defineTests('identify', rotatingEtcdVersion('3.7.5', '3.3.25')),
);

function defineTests(mode: 'require' | 'identify', version: EtcdVersion): void {
  let cluster: TestCluster;
  let keys: KeyClient;
  let snapshot: string;
  let revision: string;
  const confirmed = ['--yes', '--confirm', 'test'];
  /** More keys than `max-txn-ops`, and more bytes than `max-request-bytes`. */
  const original: Record<string, string> = {
    ...numbered('/app/small/', 40, 'secret-value'),
    ...numbered('/app/large/', 5, 'x'.repeat(30_000)),
    '/app/\x00\xff\n': '\x00\xfe\xff',
    '/app/empty': '',
    '/app/changed': 'second',
    '/app/same': 'same',
  };

  async function etcdctl(...args: string[]): Promise<string> {
    const outcome = await cluster.etcdctl(args);
    expectExit(outcome, 0);
    return outcome.stdout;
  }
  async function contents(prefix: string, ...options: string[]): Promise<Record<string, string>> {
    const { kvs = [] } = JSON.parse(await etcdctl('get', '--prefix', prefix, '-w', 'json', ...options));
    return Object.fromEntries(
      kvs.map(({ key, value = '' }: { key: string; value?: string }) => [atob(key), atob(value)]),
    );
  }
  async function create(pairs: Record<string, string>): Promise<void> {
    for (const [key, value] of Object.entries(pairs))
      await keys.putIfUnchanged([{ key: bytes(key), value: bytes(value), modRevision: '0' }]);
  }
  const remove = (prefix: string) => keys.deleteRange(prefixRange(bytes(prefix)));
  const currentRevision = async () => (await keys.count(prefixRange(bytes('/')), '0')).revision;
  async function restore(code: number, ...args: string[]) {
    const outcome = await cluster.coordinator(['-o', 'json', 'data', 'restore', ...args]);
    expectExit(outcome, code);
    expect(outcome.stdout + outcome.stderr).not.toContain('secret-value');
    return { ...JSON.parse(outcome.stdout || '{}'), stderr: outcome.stderr };
  }

  /** Runs an overwriting restore on a terminal, and calls `meanwhile` while the prompt is waiting. */
  async function restoreAfterPrompt(args: readonly string[], meanwhile: () => Promise<unknown>) {
    const result = join(cluster.dir, 'result.json');
    const words = [
      process.execPath,
      programPaths.coordinator,
      '--state',
      cluster.stateDir,
      '-o',
      'json',
      'data',
      'restore',
      '--overwrite',
      ...args,
    ];
    const command = `${words.map((word) => `'${word}'`).join(' ')} > '${result}'`;
    const child = spawn('script', ['-qec', command, '/dev/null'], {
      env: { PATH: process.env.PATH, NO_COLOR: '1' },
    });
    const closed = once(child, 'close');
    let screen = '';
    child.stdout.on('data', (chunk) => (screen += chunk));
    await waitFor('the prompt', () => screen.includes('(test)') || child.exitCode !== null, 60_000);
    await meanwhile();
    child.stdin.write('test\n');
    const [code] = await closed;
    return { code, screen, ...JSON.parse(readFileSync(result, 'utf8') || '{}') };
  }

  beforeAll(async () => {
    cluster = await testCluster({ version, nodes: 1 });
    const settings = `clientCertificates: ${mode}, maxRequestBytes: 65536, options: { max-txn-ops: 16 }`;
    cluster.writeTopology(cluster.topologyText().replace('etcd: { ', `etcd: { ${settings}, `));
    await cluster.prepare();
    expectExit(await cluster.bootstrap(), 0);
    const endpoint = cluster.nodes[0]!.clientURL;
    keys = await connectKeyClient({
      endpoint,
      ...(await etcdCredentials(cluster)),
      deadlineMs: 60_000,
      responseBytesMax: 1e6,
    });
    await create({ '/app/changed': 'first', '/app/gone': 'deleted before the snapshot' });
    await Promise.all([remove('/app/changed'), remove('/app/gone')]);
    await create({ ...original, '/app': 'outside', '/app0': 'outside' });
    const [, lease] = (await etcdctl('lease', 'grant', '3600')).split(' ');
    await etcdctl('put', '/app/lock', 'holder', '--lease', lease!);
    revision = await currentRevision();
    snapshot = join(cluster.dir, 'before.db');
    await cluster.must(['snapshot', 'save', snapshot]);
  });
  afterAll(() => {
    keys?.close();
    return cluster.close();
  });

  test.each(['--from', '--revision'])(
    '%s restores the missing keys and touches nothing else',
    async (option) => {
      const source = ['/app/', option, option === '--from' ? snapshot : revision];
      await remove('/app');
      const live = { '/app/changed': 'third', '/app/same': 'same', '/app/new': 'new' };
      await create(live);
      const counts = { missing: 47, changed: 1, identical: 1, leased: 1, onlyInCluster: 1 };
      const planned = await restore(0, ...source, '--dry-run');
      expect(planned).toMatchObject({ outcome: 'planned', counts, samples: { leased: ['/app/lock'] } });
      expect(planned.samples.missing).toHaveLength(5);
      expect(await contents('/app')).toEqual(live);
      expect(await restore(0, ...source, '--yes')).toMatchObject({
        counts,
        created: 47,
        overwritten: 0,
        conflicts: 0,
      });
      expect(await contents('/app')).toEqual({ ...original, ...live });
    },
  );

  test('--overwrite skips keys that clients write or delete while the command waits for confirmation', async () => {
    await remove('/app/small/');
    await create({ '/app/small/1': 'changed', '/app/small/2': 'changed' });
    const result = await restoreAfterPrompt(['/app/', '--from', snapshot], async () => {
      await create({ '/app/small/0': 'concurrent' });
      await etcdctl('put', '/app/small/1', 'concurrent');
      await etcdctl('del', '/app/small/2');
    });
    expect(result).toMatchObject({ code: 3, created: 37, overwritten: 1, conflicts: 3 });
    const { '/app/small/2': _, ...expected } = original;
    expect(await contents('/app')).toEqual({
      ...expected,
      '/app/small/0': 'concurrent',
      '/app/small/1': 'concurrent',
      '/app/new': 'new',
    });
  });

  test('a prefix without a final slash changes its siblings only with --with-siblings', async () => {
    const before = { '/s/size': '1', '/s/size-max': '1', '/s/db1/a': '1', '/s/db10/a': '1' };
    await create(before);
    const source = ['--revision', await currentRevision(), '--overwrite', ...confirmed];
    for (const key of ['/s/size', '/s/size-max']) await etcdctl('put', key, '2');
    const refused = await cluster.coordinator(['data', 'restore', '/s/size', ...source]);
    expectExit(refused, 6, '/s/size-max');
    expectExit(await runSuggestedCommand(refused, ...confirmed), 0);
    expect(await contents('/s/size')).toEqual({ '/s/size': '1', '/s/size-max': '2' });
    await restore(0, '/s/size', '--with-siblings', ...source);

    const deletion = ['data', 'delete', '/s/db1', '--snapshot', cluster.dir, ...confirmed];
    const refusedDeletion = await cluster.coordinator(deletion);
    expectExit(refusedDeletion, 6, '/s/db10/');
    expect(await contents('/s/')).toEqual(before);
    expectExit(await runSuggestedCommand(refusedDeletion, ...confirmed), 0);
    expect(await contents('/s/db')).toEqual({ '/s/db10/a': '1' });
  });

  test("a running Patroni's keys are neither overwritten nor deleted", async () => {
    const sync = (standby: string) => JSON.stringify({ leader: 'pg1', sync_standby: standby });
    const prefix = '/service/db1/';
    await create({ [`${prefix}initialize`]: '7312345678901234567', [`${prefix}sync`]: sync('pg2') });
    const [, lease] = (await etcdctl('lease', 'grant', '3600')).split(' ');
    await etcdctl('put', `${prefix}members/pg1`, '{"api_url":"","conn_url":""}', '--lease', lease!);
    const source = ['--revision', await currentRevision(), '--overwrite', ...confirmed];
    await etcdctl('put', `${prefix}sync`, sync('pg3'));
    const live = await contents(prefix);
    expect(await restore(0, prefix, ...source)).toMatchObject({
      samples: { controlsPostgres: [`${prefix}sync`] },
    });
    await restore(3, `${prefix}sync`, ...source);
    expectExit(
      await cluster.coordinator(['data', 'delete', prefix, ...confirmed]),
      6,
      'pause --wait db1',
      '--force',
    );
    expect(await contents(prefix)).toEqual(live);
    await cluster.must(['data', 'delete', prefix, '--force', ...confirmed]);
    expect(await contents(prefix)).toEqual({});
  });

  test('bad input changes nothing', { tags: 'extended' }, async () => {
    const file = readFileSync(snapshot);
    const altered = Buffer.from(file);
    altered[file.indexOf('secret-value')]! ^= 1;
    const alteredPath = join(cluster.dir, 'altered.db');
    const truncatedPath = join(cluster.dir, 'truncated.db');
    writeFileSync(alteredPath, altered);
    writeFileSync(truncatedPath, file.subarray(0, -32));
    const before = await contents('/app');
    await restore(2, '/app/', '--yes');
    for (const selection of [[], [''], ['/app/', '--all']])
      await restore(2, ...selection, '--from', snapshot, '--yes');
    await restore(2, '/app/', '--from', snapshot, '--revision', revision, '--yes');
    await restore(2, '/app/', '--revision', '9000000000', '--yes');
    await restore(1, '/typo/', '--from', snapshot, '--yes');
    await restore(1, '/app/', '--from', alteredPath, '--yes');
    await restore(1, '/app/', '--from', truncatedPath, '--yes');
    expect(await contents('/app')).toEqual(before);
  });

  for (const option of ['--from', '--revision'])
    test(`--all with ${option} restores keys that share no prefix`, { tags: 'extended' }, async () => {
      const scattered = { '!first': 'a', '/other': 'b', zlast: 'c' };
      await create(scattered);
      const file = join(cluster.dir, 'all.db');
      if (option === '--from') await cluster.must(['snapshot', 'save', file]);
      const source = ['--all', option, option === '--from' ? file : await currentRevision()];
      for (const key of Object.keys(scattered)) await remove(key);
      expect((await restore(0, ...source, '--dry-run')).stderr).toContain('data restore --all');
      expect(await restore(0, ...source, '--yes')).toMatchObject({ created: 3 });
      for (const [key, value] of Object.entries(scattered))
        expect(await contents(key)).toEqual({ [key]: value });
    });

  test('one exact key is read in full at an earlier point, and reverted without the keys that it prefixes', {
    tags: 'extended',
  }, async () => {
    const key = '/app/small/3';
    for (const each of [key, `${key}0`, '/app/large/0']) await etcdctl('put', each, 'edited');
    for (const source of [
      ['--until', revision],
      ['--from', snapshot],
    ])
      expect((await cluster.must(['data', 'get', '/app/large/0', ...source])).stdout).toBe(
        original['/app/large/0'],
      );
    expectExit(
      await cluster.coordinator(['data', 'get', '/app/large/', '--revision', revision]),
      1,
      `does not exist in revision ${revision}`,
    );
    await restore(2, '--all', '--exact', '--until', revision);
    expect(await restore(0, key, '--exact', '--until', revision, '--overwrite', ...confirmed)).toMatchObject({
      overwritten: 1,
    });
    expect(await contents(key)).toMatchObject({ [key]: 'secret-value', [`${key}0`]: 'edited' });
  });

  test('an interrupted restore is completed by a rerun', { tags: 'extended' }, async () => {
    const many = numbered('/many/', 400, 'value');
    await create(many);
    const source = ['/many/', '--revision', await currentRevision(), '--yes'];
    await remove('/many/');
    const running = cluster.startCoordinator(['data', 'restore', ...source]);
    const count = async () => (await keys.count(prefixRange(bytes('/many/')), '0')).count;
    await waitFor('the first keys', async () => (await count()) > 0, 60_000, 5);
    running.kill('SIGINT');
    const { code } = await running.ended;
    const identical = await count();
    // The last batch may be written before the signal arrives.
    if (identical < 400) expect(code).toBe(130);
    expect(await restore(0, ...source)).toMatchObject({
      counts: { identical, missing: 400 - identical },
    });
    expect(await contents('/many/')).toEqual(many);
  });

  test('a NOSPACE alarm stops the restore, which succeeds once the alarm is disarmed', {
    tags: 'extended',
  }, async () => {
    const source = ['/app/large/', '--revision', revision, '--yes'];
    await remove('/app/large/');
    await raiseAlarm(cluster, cluster.nodes[0]!, 'NOSPACE', cluster.record()!.members[0]!.memberId);
    expect((await restore(1, ...source)).stderr).toContain('alarm disarm NOSPACE');
    await cluster.must(['alarm', 'disarm', 'NOSPACE']);
    expect(await restore(0, ...source)).toMatchObject({ created: 5 });
  });

  test('--revision fails and suggests a snapshot if etcd is compacted while the command waits for confirmation', async () => {
    const result = await restoreAfterPrompt(['/app/', '--revision', revision], async () =>
      etcdctl('compact', await currentRevision()),
    );
    expect(result).toMatchObject({ code: 1, screen: expect.stringContaining('data restore /app/ --from') });
  });

  test('works with authentication enabled', { tags: 'extended' }, async () => {
    await remove('/app');
    await etcdctl('user', 'add', 'root:secret');
    await etcdctl('user', 'grant-role', 'root', 'root');
    await cluster.must(['auth', 'enable', '--yes']);
    expect(await restore(0, '/app/', '--from', snapshot, '--overwrite', ...confirmed)).toMatchObject({
      created: 49,
    });
    expect(await contents('/app', '--user', 'root:secret')).toEqual(original);
  });
}
