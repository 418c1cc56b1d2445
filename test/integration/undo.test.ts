/** Pastes the undo commands of `data log` on real etcd: from its history, from the archive and after a restore. */
import { beforeAll, expect, test } from 'vitest';
import { runSuggestedCommand } from '../support/advice.js';
import {
  expectExit,
  rotatingEtcdVersion,
  skewedClockEnv,
  skipWithoutFaketime,
  sleep,
  type TestCluster,
  testCluster,
} from '../support/index.js';
import {
  bootstrapWithArchiving,
  valuesWithPrefix,
  waitForRecoveryWindows,
} from '../worlds/history/archived-cluster.js';

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await testCluster({ version: rotatingEtcdVersion('3.6.18', '3.4.23'), nodes: 1 });
  await bootstrapWithArchiving(cluster);
  return () => cluster.close();
});

async function etcdctl(...args: string[]): Promise<string> {
  const outcome = await cluster.etcdctl(args);
  expectExit(outcome, 0);
  return outcome.stdout;
}
const write = async (...args: string[]): Promise<number> =>
  JSON.parse(await etcdctl(...args, '-w', 'json')).header.revision;

async function putLeased(key: string, seconds: number): Promise<void> {
  const lease = /lease (\w+)/.exec(await etcdctl('lease', 'grant', String(seconds)))![1]!;
  await etcdctl('put', key, 'leased', '--lease', lease);
}

/** Runs `data log`, and then the last command that it prints after `label`. */
async function pasteFromLog(args: string[], label: string, ...more: string[]) {
  const log = await cluster.must(['data', 'log', ...args]);
  expectExit(log, 0, label);
  const command = log.stderr.match(new RegExp(`(?<=^${label}.*?: ).*`, 'gm'))!.at(-1);
  const outcome = await runSuggestedCommand({ ...log, stderr: `  next: ${command}\n` }, ...more);
  expectExit(outcome, 0);
  return outcome;
}

test('among expiries, the undo of a prefix delete restores the newest values and no intended delete', async () => {
  const names = [...'123456'];
  for (const name of [...names, 'config', 'token']) await write('put', `/app/${name}`, name);
  await putLeased('/app/lock', 600);
  for (let round = 0; round < 10; round += 1) {
    await putLeased(`/app/session/${round}`, 5);
    if (round === 4) {
      await write('put', '/app/config', 'new config');
      await write('del', '/app/token');
    }
    await sleep(2_000);
  }
  await write('del', '--prefix', '/app/');
  const { stdout } = await pasteFromLog(['/app/'], 'to undo the delete of 7 keys', '--dry-run', '--keys');
  expect(stdout).toContain(
    `missing, restore:\n${[...names, 'config'].map((name) => `  /app/${name}\n`).join('')}\n`,
  );
  await pasteFromLog(['/app/'], 'to undo', '--yes');
  expect(await valuesWithPrefix(cluster, '/app/')).toEqual([...names, 'new config']);
});

test('the undo of one key omits a longer key that was deleted later', async () => {
  for (const key of ["/it's é\x1b", "/it's é\x1b2"]) await write('put', key, key);
  const revision = await write('del', "/it's é\x1b");
  await write('del', "/it's é\x1b2");
  await pasteFromLog(['/it'], `to undo the delete of 1 key at revision ${revision}`, '--yes');
  expect(await valuesWithPrefix(cluster, '/it')).toEqual(["/it's é\x1b"]);
});

test('a deleted leased key has no undo, even if its write was compacted', async () => {
  await putLeased('/lock', 600);
  await etcdctl('compact', String(await write('put', '/other', 'x')), '--physical');
  const revision = await write('del', '/lock');
  const log = await cluster.must(['data', 'log', '/lock', '--since', String(revision)]);
  expect(log.stdout).toMatch(/delete .* \/lock \(leased\)/);
  expect(log.stderr).not.toContain('to undo');
});

test.each([
  [['--deleted', '9-8'], 2, 'an ascending range'],
  [['--deleted', '1'], 2, 'a revision above 1'],
  [['--deleted', '9', '--until', '8'], 2, 'cannot be combined'],
  [['--deleted', '9999'], 2, 'revision 9999 does not exist yet'],
  [['--deleted', '9-9999'], 6, 'data log PREFIX'],
  [['--deleted', '9'], 1, 'no key under /app/ was deleted at revision 9'],
])('data restore %j is rejected', async (args, code, reason) => {
  expectExit(await cluster.coordinator(['data', 'restore', '/app/', ...args, '--yes']), code, reason);
});

test('after a compaction in the middle of a mass delete, the archive is searched and the undo is exact', async () => {
  const names = [...'abcdef'];
  for (const name of names) await write('put', `/mass/users/${name}`, name);
  for (const key of ['/mass/token', '/mass/users/kept/1', '/mass/users/kept/2'])
    await write('put', key, 'unwanted');
  for (const name of names) {
    await write('del', `/mass/users/${name}`);
    if (name === 'c') await etcdctl('compact', String(await write('del', '/mass/token')), '--physical');
  }
  await write('del', '--prefix', '/mass/');
  await pasteFromLog(['/mass/'], 'to undo', '--yes');
  expect(await valuesWithPrefix(cluster, '/mass/')).toEqual(names);
});

test('data log rejects a period that ends before it starts', async () => {
  expectExit(
    await cluster.coordinator(['data', 'log', '/app/', '--since', '1h', '--until', '2h']),
    2,
    'before --until',
  );
});

test.each([
  ['1', 'before the recovery window'],
  ['99999', 'after the end'],
])('revision %s is refused, and the suggested revision works', async (until, reason) => {
  const outcome = await cluster.coordinator(['snapshot', 'verify', '--until', until]);
  expectExit(outcome, 6, reason);
  expectExit(await runSuggestedCommand(outcome), 0);
});

test('after a restore, the previous history is listed, and its undo and its next page work', async () => {
  const point = await write('put', '/other', 'x');
  for (const name of ['a1', 'a2', 'b']) await write('put', `/old/${name}`, name);
  await waitForRecoveryWindows(cluster, await write('del', '--prefix', '/old/a'));
  await cluster.must(['restore', '--until', String(point), '--yes', '--confirm', 'test']);
  const page = await pasteFromLog(['/old/', '--limit', '1'], 'for older changes');
  expect(page.stdout).toMatch(/abandoned +create .* \/old\/b/);
  await pasteFromLog(['/old/'], 'to undo', '--yes');
  expect(await valuesWithPrefix(cluster, '/old/')).toEqual(['a1', 'a2']);
  const previous = await pasteFromLog(['/old/', '--limit', '2'], 'to search the history before a restore');
  expect(previous.stdout).toMatch(/abandoned +delete/);
});

test('an agent with a wrong clock resolves no time', async ({ skip }) => {
  skipWithoutFaketime(skip);
  await waitForRecoveryWindows(cluster);
  await cluster.nodes[0]!.terminateAgent();
  await cluster.nodes[0]!.startAgent(skewedClockEnv('+10m'));
  expectExit(
    await cluster.coordinator(['data', 'restore', '/app/', '--until', '1s', '--yes']),
    6,
    /clock of etcd0 is .* ahead/,
  );
});
