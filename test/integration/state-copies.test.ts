/** The agents keep the coordinator's encrypted state. The tests run in order. */
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { beforeAll, expect, test } from 'vitest';
import { runSuggestedCommand } from '../support/advice.js';
import { expectPrinted } from '../support/expectations.js';
import { expectExit, runProgram, type TestCluster, testCluster, waitFor } from '../support/index.js';
import { previousRelease, releasedPrograms } from '../support/releases.js';
import { needs } from '../tools/needs.js';

let cluster: TestCluster;
const path = (name: string) => join(cluster.dir, name);
const copyOn = (node: string) => join(cluster.node(node).stateDir, 'coordinator.state');
const copies = () => cluster.nodes.map((node) => node.read('agent', 'coordinator.state'));
const run = (...args: string[]) => cluster.coordinator(args);
const on = (state: string, ...args: string[]) => cluster.coordinator(args, { stateDir: path(state) });
const withKey = (name = 'vault') => ['--recovery-file', path(name)];
const issue = (name: string) => ['certs', 'client', name, '--out', path(name)];

async function stateNotes(): Promise<string[]> {
  const { problems } = JSON.parse((await cluster.must(['status', '-o', 'json'])).stdout);
  return (problems as { id: string; cause: string }[]).flatMap(({ id, cause }) =>
    id === 'stateNotBackedUp' ? cause : [],
  );
}

beforeAll(async () => {
  cluster = await testCluster({ version: '3.5.30' });
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  return () => cluster.close();
});

test('without a recovery file, the agents get nothing, and status asks for an export after each change', async () => {
  expect(await stateNotes()).toEqual([expect.stringContaining('latest version')]);
  writeFileSync(path('passphrase'), 'correct horse battery staple\n');
  await cluster.must(['state', 'export', path('export'), '--passphrase-file', path('passphrase')]);
  expect(await stateNotes()).toEqual([]);
  await cluster.must(issue('app'));
  expect(await stateNotes()).toHaveLength(1);
  expectExit(await run('backup', 'state'), 6, 'backup init');
  expectExit(await run('backup', 'verify', ...withKey()), 2, 'cannot read the recovery file');
  expect(copies()).toEqual([undefined, undefined, undefined]);
});

test('backup init needs no S3, and status notes the recovery file until it is moved', async () => {
  const { stdout } = await cluster.must(['backup', 'init', ...withKey('recovery.txt')]);
  expect(stdout).toContain('is on etcd0, etcd1, etcd2');
  expect(await stateNotes()).toEqual(['the recovery file is still on this host']);
  renameSync(path('recovery.txt'), path('vault'));
  expect(await stateNotes()).toEqual([]);
  expectExit(await run('backup', 'verify', ...withKey()), 0);
});

test('neither a copy nor a support bundle reveals the state', async () => {
  const { content } = JSON.parse(copies()[0]!);
  expect(copies()[0] + Buffer.from(content, 'base64').toString('latin1')).not.toContain('PRIVATE KEY');
  await cluster.must(['support-bundle', path('bundle.tar.gz')]);
  const bundle = gunzipSync(readFileSync(path('bundle.tar.gz'))).toString();
  const passphrase = /^# passphrase: (.*)/m.exec(readFileSync(path('vault'), 'utf8'))![1]!;
  for (const secret of [content.slice(0, 60), passphrase]) expect(bundle).not.toContain(secret);
});

test('an altered copy fails verification and cannot be imported, and the daily timer replaces it', async () => {
  const copy = JSON.parse(copies()[1]!);
  writeFileSync(copyOn('etcd1'), JSON.stringify({ ...copy, content: `AAAA${copy.content.slice(4)}` }));
  expectExit(await run('backup', 'verify', ...withKey()), 3, 'etcd1: the copy is damaged');
  expectExit(await on('altered', 'state', 'import', copyOn('etcd1'), ...withKey()), 7, 'cannot be decrypted');
  await cluster.must(['certs', 'renew', '--due']);
  expectExit(await run('backup', 'verify', ...withKey()), 0);
});

test('a long audit log is trimmed, and an oversized state only warns and keeps the previous copies', async () => {
  const log = join(cluster.stateDir, 'audit.jsonl');
  const lines = readFileSync(log, 'utf8');
  writeFileSync(log, lines.repeat(Math.ceil((3.9 * 1024 ** 2) / lines.length)));
  expect((await cluster.must(issue('logged'))).stderr).not.toContain('warning');
  writeFileSync(log, lines);
  const before = copies();
  const large = join(cluster.stateDir, 'ca', 'notes.txt');
  writeFileSync(large, 'x'.repeat(4 * 1024 ** 2));
  expectExit(await run('backup', 'state'), 3, 'an agent keeps at most');
  expect(copies()).toEqual(before);
  rmSync(large);
  await cluster.must(['backup', 'state']);
});

test('an unreachable agent fails no command, and an import of its copy continues with the newer ones', async () => {
  await cluster.node('etcd2').terminateAgent();
  expectExit(await run(...issue('late')), 0, 'etcd2 lacks the current state');
  expectExit(await run('backup', 'state'), 0, 'etcd2 lacks the current state');
  await cluster.node('etcd2').startAgent();
  expectPrinted(await on('old', 'state', 'import', copyOn('etcd2'), ...withKey()), 0, 'issued to late');
  expectExit(await run('backup', 'verify', ...withKey()), 0);
});

test('conflicting changes replace no copy until the operator confirms --discard-newer', async () => {
  writeFileSync(path('old/ca/notes.txt'), 'a change that cannot be merged');
  cluster.writeTopology(cluster.topologyText(undefined, '{ hang: 45s }'));
  await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
  const before = copies();
  expectPrinted(
    await on('old', 'state', 'refresh'),
    3,
    'ca/notes.txt: removed',
    '--discard-local',
    '--discard-newer',
  );
  expectExit(await on('old', 'backup', 'state'), 3, 'has diverged');
  expectExit(await on('old', 'backup', 'state', '--discard-newer'), 2, 'no terminal');
  expect(copies()).toEqual(before);
  expectExit(await on('old', 'backup', 'state', '--discard-newer', '--yes'), 0);
  expect(readFileSync(path('old/cluster.yaml'), 'utf8')).toContain('hang: 45s');
  const kept = readdirSync(path('old/discarded')).map((name) =>
    readFileSync(path(`old/discarded/${name}`), 'utf8'),
  );
  expect(kept).toEqual(before);
  expect(await stateNotes()).toEqual([expect.stringContaining('is behind')]);
  await cluster.must(['state', 'refresh']);
  expectExit(await run('backup', 'verify', ...withKey()), 0);
});

test('an import restores the issued certificates and the revocations, and later changes replace the copies', async () => {
  await cluster.must(['certs', 'revoke', 'late', '--yes']);
  const pids = cluster.etcdPids();
  const ledger = () =>
    ['issued', 'ledger'].map((name) => readFileSync(join(cluster.stateDir, 'ca', `${name}.json`)));
  const before = ledger();
  rmSync(cluster.stateDir, { recursive: true });
  expectExit(
    await runSuggestedCommand(await cluster.must(['state', 'import', copyOn('etcd1'), ...withKey()])),
    0,
  );
  expect(ledger()).toEqual(before);
  expect((await cluster.must(issue('next'))).stderr).not.toContain('warning');
  expectExit(await run('backup', 'verify', ...withKey()), 0);
  expect(cluster.etcdPids()).toEqual(pids);
});

test('a key rotation replaces the copies, and names the agent that it missed', async () => {
  await cluster.node('etcd2').terminateAgent();
  const rotated = await run('backup', 'init', '--rotate', ...withKey('second'));
  expectExit(rotated, 3, 'etcd2 keeps a copy that the previous recovery file opens');
  await cluster.node('etcd2').startAgent();
  expectExit(
    await on('rotated', 'state', 'import', copyOn('etcd0'), ...withKey()),
    7,
    'another recovery file',
  );
  expectExit(await on('rotated', 'state', 'import', copyOn('etcd0')), 2, '--recovery-file');
  expectExit(await on('rotated', 'state', 'import', copyOn('etcd2'), ...withKey()), 3, 'cannot decrypt');
  expectExit(await on('rotated', 'backup', 'state', '--discard-newer'), 2, 'brings the previous key back');
  expectExit(
    await run('backup', 'verify', ...withKey('second')),
    3,
    'etcd2: the copy is damaged, or needs another',
  );
  await cluster.must(['backup', 'state']);
  expectExit(await run('backup', 'verify', ...withKey('second')), 0);
});

test.runIf(needs(`release ${previousRelease}`))(
  'the previous release imports a copy and changes the state, and a refresh takes that change',
  async () => {
    const { coordinator } = await releasedPrograms(previousRelease);
    for (const args of [
      ['state', 'import', copyOn('etcd0'), ...withKey('second')],
      issue('rollback'),
      ['status'],
    ]) {
      const outcome = await runProgram(process.execPath, [coordinator, '--state', path('previous'), ...args]);
      expectExit(outcome, 0);
      expect(outcome.stderr).not.toContain('newer copy');
    }
    expectExit(await run(...issue('refused')), 6, 'is behind');
    expectPrinted(await run('state', 'refresh'), 0, 'issued to rollback');
  },
);

test('a directory that missed a CA rotation cannot discard the copies that have the new keys', async () => {
  expectExit(await on('missed', 'state', 'import', copyOn('etcd0'), ...withKey('second')), 0);
  await Promise.all(cluster.nodes.map((node) => node.terminateAgent('SIGTERM')));
  expectExit(await on('missed', ...issue('offline')), 0);
  await cluster.startAgents();
  await cluster.must(['certs', 'rotate-ca', 'peer', '--yes']);
  const conflict = await on('missed', 'state', 'refresh');
  expectExit(conflict, 3, 'cannot be kept');
  expectExit(await on('missed', 'backup', 'state', '--discard-newer', '--yes'), 6, 'newer CAs');
  expectExit(await runSuggestedCommand(conflict, '--yes'), 0);
  expectPrinted(await run('state', 'refresh'), 0, 'issued to offline');
});

test('a coordinator that is lost during a CA rotation has left the new CAs with the agents', async () => {
  const rotate = ['certs', 'rotate-ca', '--stolen', '--yes'];
  const caFile = (name: string) => join(cluster.stateDir, 'ca', name);
  const isDropping = () =>
    existsSync(caFile('rotation.json')) && readFileSync(caFile('rotation.json'), 'utf8').includes('dropping');
  const running = cluster.startCoordinator(rotate);
  await waitFor('the rotation to drop the previous CAs', isDropping, 120_000, 20);
  running.kill('SIGKILL');
  await running.ended;
  const key = readFileSync(caFile('etcd-root-ca-key.pem'), 'utf8');
  rmSync(cluster.stateDir, { recursive: true });
  await cluster.must(['state', 'import', copyOn('etcd0'), ...withKey('second')]);
  expect(readFileSync(caFile('etcd-root-ca-key.pem'), 'utf8')).toBe(key);
  await cluster.must(rotate);
  expectExit(await run('status'), 0);
  expectExit(await run('backup', 'verify', ...withKey('second')), 0);
});

test('a retired node deletes its copy', async () => {
  cluster.writeTopology(cluster.topologyText().replace(/^.*name: etcd2.*\n/m, ''));
  await cluster.must(['apply', '-f', cluster.topologyFile, '--remove', 'etcd2', '--yes', '--no-restart']);
  expect(existsSync(copyOn('etcd2'))).toBe(false);
  expectExit(await run('backup', 'verify', ...withKey('second')), 0);
});
