/** `monitoring export` can be repeated, and never destroys a file that it did not write. */
import {
  appendFileSync,
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { runSuggestedCommand } from '../support/advice.js';
import {
  createWorkspace,
  expectExit,
  fingerprintDirectory,
  type TestCluster,
  testCluster,
} from '../support/index.js';

let cluster: TestCluster;
let home: string;
let dir: string;

beforeAll(async () => {
  home = createWorkspace('export');
  dir = join(home, 'prod');
  cluster = await testCluster();
  await cluster.prepare();
  expectExit(await cluster.coordinator(['monitoring', 'export', dir]), 1);
  expectExit(await cluster.bootstrap(), 0);
  return () => cluster.close();
});

test('monitoring export changes nothing if given a wrong directory or option, and the command it suggests works', async () => {
  const other = join(home, 'prometheus');
  mkdirSync(other);
  writeFileSync(join(other, 'prometheus.yml'), 'mine');
  const before = fingerprintDirectory(home);
  const attempt = (...args: string[]) => cluster.coordinator(['monitoring', 'export', ...args]);
  for (const args of [
    [''],
    [join(home, 'no', 'such')],
    [join(other, 'prometheus.yml')],
    [dir, '--path', 'etc'],
  ])
    expectExit(await attempt(...args), 2);
  const refused = await attempt(other);
  expectExit(refused, 6);
  expect(fingerprintDirectory(home)).toEqual(before);
  expect((await cluster.must(['certs', 'list'])).stdout).not.toContain('monitor/');
  expectExit(await runSuggestedCommand(refused, '--name', 'advised'), 0);
  expect(read('prometheus.yml', other)).toBe('mine');
});

test('a second export keeps the certificate and the options', async () => {
  const first = await exportFiles(
    '--path',
    '/etc/prometheus/etcd/',
    '--docs-url',
    'https://wiki.example/etcd',
  );
  expect(first.changes).toHaveLength(8);
  expect(statSync(join(dir, 'monitor-key.pem')).mode & 0o777).toBe(0o600);
  expect(read('scrape.yml')).toContain('/etc/prometheus/etcd/monitor-key.pem');
  expect(read('rules.yml')).toContain('https://wiki.example/etcd#etcdnoquorum');
  expect(await exportFiles()).toMatchObject({ changed: false, changes: [], serial: first.serial });
});

test('certs check suggests a monitoring export command with the directory of the previous export', async () => {
  const { stdout } = await cluster.must(['certs', 'check', '-o', 'json']);
  expect(stdout).toContain(`"monitoring export ${dir}"`);
});

test('an edited file is kept, and the generated version is written next to it', async () => {
  appendFileSync(join(dir, 'rules.yml'), '# mine\n');
  const result = await exportFiles('--docs-url', 'https://wiki.example/moved', '--path', '.');
  expect(result.changes).toEqual(['scrape.yml updated', 'rules.yml edited']);
  expect(result.warnings).toHaveLength(1);
  expect(read('rules.yml')).toContain('# mine');
  expect(read('rules.yml.new')).toContain('/moved#');
  writeFileSync(join(dir, 'rules.yml'), read('rules.yml.new'));
  expect((await exportFiles()).changes).toEqual([]);
});

test("a repeated export replaces a revoked monitoring certificate and its key, and keeps the key file's permissions", async () => {
  const { serial } = await exportFiles();
  const key = read('monitor-key.pem');
  chmodSync(join(dir, 'monitor-key.pem'), 0o640);
  await cluster.must(['certs', 'revoke', serial, '--yes']);
  const result = await exportFiles();
  expect(result).toMatchObject({
    changes: ['monitor.pem updated', 'monitor-key.pem updated'],
    warnings: [],
  });
  expect(result.serial).not.toBe(serial);
  expect(read('monitor-key.pem')).not.toBe(key);
  expect(statSync(join(dir, 'monitor-key.pem')).mode & 0o777).toBe(0o640);
});

test('an export to another directory warns that the previous certificate stays valid', async () => {
  const { serial } = await exportFiles();
  const { stdout } = await cluster.must(['monitoring', 'export', join(home, 'typo'), '-o', 'json']);
  expect(JSON.parse(stdout).warnings).toEqual([expect.stringContaining(`certs revoke ${serial}`)]);
  await cluster.must(['certs', 'revoke', JSON.parse(stdout).certificate.serial, '--yes']);
});

test('an export saves an unrecognized monitor-key.pem under another name before it writes a new key', async () => {
  writeFileSync(join(dir, 'monitor-key.pem'), 'another key');
  expect((await exportFiles()).warnings).toHaveLength(1);
  const saved = readdirSync(dir).filter((name) => name.includes('.saved-'));
  expect(saved.map((name) => read(name))).toEqual(['another key']);
  expect(existsSync(join(dir, 'monitor-key.pem'))).toBe(true);
});

test('after a member is removed, a repeated export changes only the Prometheus targets file', async () => {
  expectExit(await cluster.coordinator(['member', 'remove', 'etcd2', '--yes']), 3, 'restart --pending');
  expect((await exportFiles()).changes).toEqual(['targets.json updated']);
  const groups = JSON.parse(read('targets.json')) as { labels: { node: string } }[];
  expect(groups.map(({ labels }) => labels.node)).toEqual(['etcd0', 'etcd1']);
});

function read(name: string, directory = dir): string {
  return readFileSync(join(directory, name), 'utf8');
}

async function exportFiles(...options: string[]) {
  const { stdout } = await cluster.must(['monitoring', 'export', dir, '-o', 'json', ...options]);
  const { files, certificate, changed, warnings } = JSON.parse(stdout) as {
    files: { path: string; action: string }[];
    certificate: { serial: string };
    changed: boolean;
    warnings: string[];
  };
  const changes = files
    .filter(({ action }) => action !== 'unchanged')
    .map(({ path, action }) => `${path.slice(dir.length + 1)} ${action}`);
  return { changes, changed, warnings, serial: certificate.serial };
}
