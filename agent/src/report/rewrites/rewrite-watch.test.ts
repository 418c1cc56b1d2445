import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { linuxAccounts, linuxFiles, silentLogger, systemClock, systemdServices } from '@etcd-agent/platform';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { adoptionDirectory, saveTakeoverJournal } from '../../adopt/journal.js';
import type { AgentHost } from '../../host/agent-host.js';
import { type AgentConfig, type AgentPaths, agentPaths, configSchema } from '../../host/config.js';
import { Mutex } from '../../host/mutex.js';
import { openEventLog } from '../../host/state/events.js';
import { confHeader, setClusterStateExisting } from '../../member/config/etcd-files.js';
import { etcdUnit } from '../../member/service/etcd-unit.js';
import { foreignCopiesMax, foreignCopyBytesMax } from './foreign-copies.js';
import { ManagedFiles } from './managed-files.js';
import { FileRewriteWatcher } from './rewrite-watch.js';

const conf = (count: number, state = 'existing') =>
  `${confHeader}\nETCD_SNAPSHOT_COUNT="${count}"\nETCD_INITIAL_CLUSTER_STATE="${state}"\n`;

const systemctl = async () =>
  ({ kind: 'exited', code: 0, stdout: 'LoadState=loaded\nActiveState=inactive\n', stderr: '' }) as never;

let dir: string;
let config: AgentConfig;
let paths: AgentPaths;
let dropIn: string;
let isMember: boolean;
let healing: { mode: string; pause?: { until: string } };

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'rewrites-'));
  const stateDir = join(dir, 'agent');
  const etcdConfigDir = join(dir, 'etc');
  config = configSchema.parse({
    stateDir,
    etcdConfigDir,
    runDir: dir,
    etcdUser: '',
    etcdBinary: '/bin/true',
  });
  paths = agentPaths(config);
  dropIn = join(dir, 'etcd.service.d', 'zz-etcd-agent.conf');
  healing = { mode: 'auto' };
  isMember = true;
  for (const each of [stateDir, etcdConfigDir, dirname(dropIn)]) mkdirSync(each);
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

/** Starts the watch with its loop already stopped, so that the test decides when it polls. */
async function agent(run = 1) {
  const ports = { paths, clock: systemClock, log: silentLogger, files: linuxFiles };
  const managed = await ManagedFiles.open(ports, { unit: join(dir, 'etcd.service'), dropIns: [dropIn] }, run);
  const write = (path: string, text: string) => managed.files.writeAtomic(path, text, { mode: 0o600 });
  const spec = () => ({ healing, cluster: { bootstrapId: 'b' }, etcd: { dataDir: join(dir, 'data') } });
  const host = {
    ...{ ...ports, config, files: managed.files, accounts: linuxAccounts },
    store: { spec: async () => (isMember ? spec() : undefined), trial: async () => undefined },
    heal: { read: async () => healing, journal: async () => undefined },
    services: systemdServices({ files: managed.files, unitDirectory: dir, systemctl }),
  } as unknown as AgentHost;
  const watch = new FileRewriteWatcher(
    host,
    managed,
    await openEventLog({ ...ports, path: paths.events }),
    new Mutex(),
  );
  watch.start();
  await watch.close();
  await watch.poll();
  return { host, watch, write };
}

test("the agent's own writes are not reported, even if they overlap with checks", async () => {
  const { watch, write } = await agent();
  await Promise.all(
    [1, 2, 3, 4, 5].flatMap((at) => [
      write(paths.etcdConf, conf(at)),
      write(paths.etcdKey, `${at}`),
      watch.poll(),
    ]),
  );
  expect(await watch.report()).toEqual([]);
});

test("another program's version of etcd.conf is reported and saved even if the agent overwrites it before the next poll", async () => {
  const { watch, write } = await agent();
  await write(paths.etcdConf, conf(1));
  writeFileSync(paths.etcdConf, `${conf(2)}ETCD_AUTH_TOKEN="hunter2"\n`);
  await write(paths.etcdConf, conf(3));
  const [file] = await watch.report();
  expect(file).toMatchObject({
    ...{ path: paths.etcdConf, count: 1, restorePending: false },
    settings: ['ETCD_AUTH_TOKEN', 'ETCD_SNAPSHOT_COUNT'],
  });
  expect(readFileSync(file!.copy!, 'utf8')).toContain('hunter2');
  expect(statSync(file!.copy!).mode & 0o777).toBe(0o600);
  expect(readFileSync(paths.events, 'utf8')).not.toContain('hunter2');
});

test('a file deleted while the agent is stopped is reported once, even across agent restarts', async () => {
  const first = await agent(1);
  await first.write(paths.peerCrl, 'list');
  await first.watch.close();
  rmSync(paths.peerCrl);
  for (const run of [2, 3])
    expect(await (await agent(run)).watch.report()).toMatchObject([
      { path: paths.peerCrl, count: 1, deleted: true, restorePending: true },
    ]);
});

test('a file that the agent wrote just before a crash, or that an earlier agent release wrote, is not reported as rewritten', async () => {
  const first = await agent(1);
  await first.write(paths.etcdConf, conf(1));
  await first.watch.poll();
  await first.write(paths.etcdConf, conf(2));
  expect(await (await agent(2)).watch.report()).toEqual([]);
  // Run 3 is an agent that does not maintain the record.
  writeFileSync(paths.etcdConf, conf(3));
  const { watch } = await agent(4);
  expect(await watch.report()).toEqual([]);
  writeFileSync(paths.etcdConf, conf(4));
  expect(await watch.report()).toMatchObject([{ count: 1 }]);
});

test("a drop-in edited by the agent package's removal script is not reported as rewritten by another program", async () => {
  const first = await agent(1);
  await first.write(dropIn, 'unit');
  await first.watch.close();
  const script = join(import.meta.dirname, '../../../../packaging/etcd-agent/let-etcd-start.sh');
  writeFileSync(dropIn, /note='(.*)'/.exec(readFileSync(script, 'utf8'))![1]!);
  expect(await (await agent(2)).watch.report()).toEqual([]);
});

test('an etcd.conf that another program rewrote still needs restoring after the agent sets its cluster state to "existing"', async () => {
  const { host, watch, write } = await agent();
  await write(paths.etcdConf, conf(1));
  writeFileSync(paths.etcdConf, conf(2, 'new'));
  await setClusterStateExisting(host);
  expect(await watch.report()).toMatchObject([{ count: 1, restorePending: true }]);
});

test('a comment that another program adds to etcd.conf is reported, but the file does not need restoring', async () => {
  const { watch, write } = await agent();
  await write(paths.etcdConf, conf(1));
  writeFileSync(paths.etcdConf, `# Ansible managed\n${conf(1)}`);
  expect(await watch.report()).toMatchObject([{ count: 1, settings: [], restorePending: false }]);
});

test('an etcd.service file that another program writes is reported once for each version, and stays in place', async () => {
  const { watch } = await agent();
  const path = join(dir, 'etcd.service');
  for (const text of ['first', 'first', 'second']) {
    writeFileSync(path, text);
    await watch.poll();
  }
  expect(await watch.report()).toMatchObject([
    { path, response: 'override', count: 2, restorePending: false },
  ]);
  expect(readFileSync(path, 'utf8')).toBe('second');
});

test("the agent's own removals and renames are not reported", async () => {
  const { host, watch, write } = await agent();
  for (const path of [dropIn, paths.etcdConf, paths.etcdKey]) await write(path, conf(1));
  await host.files.remove(dropIn);
  await host.files.move(paths.etcdKey, join(dir, 'aside'));
  await host.files.move(paths.etcdConf, join(dir, 'etcd.service'));
  expect(await watch.report()).toEqual([]);
});

test('files are no longer watched once the agent does not manage the member', async () => {
  const { watch, write } = await agent();
  await write(paths.etcdConf, conf(1));
  isMember = false;
  await watch.poll();
  writeFileSync(paths.etcdConf, conf(2));
  await watch.poll();
  isMember = true;
  expect(await watch.report()).toEqual([]);
});

test('the manifest of an adopted static pod is reported when it returns, and is removed unless healing is off', async () => {
  const { host, watch } = await agent();
  const manifest = join(dir, 'etcd.yaml');
  const journal = {
    launcher: { kind: 'staticPod', manifest },
    clusterId: '0123456789abcdef',
    dataDir: dir,
    walDir: dir,
    owners: {},
  } as const;
  mkdirSync(adoptionDirectory(host));
  await saveTakeoverJournal(host, { ...journal, saved: [], stage: 'undoing' });
  writeFileSync(manifest, 'kind: Pod');
  await watch.poll();
  expect(await watch.report()).toEqual([]);
  await saveTakeoverJournal(host, { ...journal, saved: [], stage: 'finished' });
  healing = { mode: 'watch' };
  await watch.poll();
  expect(await watch.report()).toMatchObject([
    { path: manifest, response: 'block', count: 1, restorePending: true },
  ]);
  healing = { mode: 'auto' };
  await watch.poll();
  const [file] = await watch.report();
  expect(file).toMatchObject({ count: 1, restorePending: false });
  expect([existsSync(manifest), readFileSync(file!.copy!, 'utf8')]).toEqual([false, 'kind: Pod']);
});

test('the saved copies of files that other programs rewrote are limited in number and size', async () => {
  const { watch, write } = await agent();
  await write(paths.etcdCert, 'ours');
  const versions = Array.from({ length: foreignCopiesMax + 2 }, (_, at) => `version ${at}`);
  for (const text of [...versions, versions.at(-2)!, 'x'.repeat(foreignCopyBytesMax + 1)]) {
    writeFileSync(paths.etcdCert, text);
    await watch.poll();
  }
  expect(await watch.report()).toMatchObject([{ count: foreignCopiesMax + 4, copy: null }]);
  const kept = readdirSync(paths.rewrittenDir).map((name) =>
    readFileSync(join(paths.rewrittenDir, name), 'utf8'),
  );
  expect(kept).toHaveLength(foreignCopiesMax);
  expect(kept).toContain(versions.at(-1));
});

test.each([
  ['in watch mode', { mode: 'watch' }],
  ['during a pause', { mode: 'auto', pause: { until: '2999-01-01T00:00:00.000Z' } }],
])(
  'a drop-in that another program rewrote is only reported %s, and is restored once automatic healing resumes',
  async (_, blocked) => {
    const { host, watch } = await agent();
    await host.services.install(await etcdUnit(host, (await host.store.spec())!));
    const own = readFileSync(dropIn, 'utf8');
    healing = blocked;
    writeFileSync(dropIn, 'foreign');
    await watch.poll();
    expect(await watch.report()).toMatchObject([{ path: dropIn, count: 1, restorePending: true }]);
    expect(readFileSync(dropIn, 'utf8')).toBe('foreign');
    healing = { mode: 'auto' };
    await watch.poll();
    expect(await watch.report()).toMatchObject([{ path: dropIn, count: 1, restorePending: false }]);
    expect(readFileSync(dropIn, 'utf8')).toBe(own);
  },
);
