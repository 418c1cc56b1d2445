/** `snapshot save --data-dir` on the files of an etcd that no agent manages. */

import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { readBackend } from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { etcdBinaries, rotatingEtcdVersion } from '../support/etcd-binaries.js';
import { fingerprintDirectory } from '../support/fingerprint.js';
import { freePorts } from '../support/ports.js';
import { processesUsingDir } from '../support/process-table.js';
import {
  describeOutcome,
  programPaths,
  type RunningProgram,
  runProgram,
  startProgram,
} from '../support/programs.js';
import { mountSmallDisk } from '../support/small-disk.js';
import { waitFor } from '../support/wait.js';
import { createWorkspace } from '../support/workspace.js';
import { needs } from '../tools/needs.js';
import { GatewayEtcd, readerOf } from '../worlds/damage/gateway-etcd.js';
import { damageDatabase, pagesInUse } from '../worlds/damage/page-faults.js';
import { keysAndLeases, withMember } from '../worlds/damage/stopped-member.js';
import { fillDatabase, recordVersions } from '../worlds/damage/workload.js';
import { SimChance } from '../worlds/simulated/chance.js';

const version = rotatingEtcdVersion('3.6.18', '3.4.23', '3.5.37', '3.7.5');
const binaries = etcdBinaries(version === '3.3.25' ? '3.4.23' : version);
const chance = new SimChance('salvage directories');

interface Source {
  readonly dataDir: string;
  readonly snapshot: string;
  /** The state some writes after the snapshot, and the last one. */
  readonly middle: Awaited<ReturnType<typeof keysAndLeases>>;
  readonly end: Source['middle'];
  /** The database after a transaction that wrote keys. The directory's last transaction only grants leases. */
  readonly afterWrite: Buffer;
}

/** Its log starts with an empty database, and ends with users, roles and authentication. */
let young: Source;
/** It was restored from a snapshot of `young`, so its log alone is not enough. */
let restored: Source;

function createSource(from: string | undefined): Promise<Source> {
  return withMember(binaries, from, async (etcd, etcdctl) => {
    const snapshot = `${etcd.dataDir}.db`;
    if (from === undefined) await fillDatabase(etcd, chance);
    await recordVersions(etcd, chance, 4);
    await etcdctl('snapshot', 'save', snapshot);
    await recordVersions(etcd, chance, 2);
    const middle = await keysAndLeases(etcd);
    await etcd.call('lease/grant', { TTL: 86_400 });
    await etcd.call('kv/put', { key: btoa('late'), value: btoa('a late value') });
    await recordVersions(etcd, chance, 3);
    const put = () => etcd.call('kv/put', { key: btoa('last'), value: btoa(chance.hex(8)) });
    const afterWrite = (await recordVersions(etcd, chance, 2, undefined, put)).at(-1)!;
    await recordVersions(etcd, chance, 3, undefined, () => etcd.call('lease/grant', { TTL: 86_400 }));
    const end = await keysAndLeases(etcd);
    const access = [
      'user add root:secret',
      'role add root',
      'user grant-role root root',
      'role add app',
      'role grant-permission app read late',
      'user add app:secret',
      'user grant-role app app',
      'auth enable',
    ];
    if (from === undefined) for (const command of access) await etcdctl(...command.split(' '));
    return { dataDir: etcd.dataDir, snapshot, middle, end, afterWrite };
  });
}

beforeAll(async () => {
  young = await createSource(undefined);
  restored = await createSource(young.snapshot);
}, 300_000);

function copyOf({ dataDir }: Source, ...removed: string[]): string {
  const copy = join(createWorkspace('copy'), 'data');
  execFileSync('cp', ['-a', '--sparse=always', dataDir, copy]);
  for (const path of removed) rmSync(join(copy, 'member', path), { recursive: true });
  return copy;
}

/** `directory` is also the home directory, so any state or temporary file would show up in it. */
function start(directory: string, args: readonly string[]): RunningProgram {
  const env = { HOME: directory, ETCD_BIN: binaries.etcd };
  return startProgram(programPaths.coordinator, ['snapshot', 'save', 'out.db', '--data-dir', ...args], {
    cwd: directory,
    env,
  });
}

async function salvage(args: readonly string[], code = 0): Promise<{ file: string; sources: unknown[] }> {
  const directory = createWorkspace('output');
  const outcome = await start(directory, [...args, '-o', 'json']).ended;
  expect(outcome.code, describeOutcome(outcome)).toBe(code);
  expect(readdirSync(directory)).toEqual(['out.db']);
  return JSON.parse(outcome.stdout);
}

async function expectError(
  args: readonly string[],
  code: number,
  text: string,
  directory = createWorkspace('output'),
): Promise<void> {
  const outcome = await start(directory, args).ended;
  expect(outcome.stderr, describeOutcome(outcome)).toContain(text);
  expect(outcome.code, describeOutcome(outcome)).toBe(code);
  expect(readdirSync(directory)).toEqual([]);
}

const stateOf = ({ file }: { file: string }): Promise<Source['end']> =>
  withMember(binaries, file, keysAndLeases);

describe('a salvage', () => {
  test('returns every key, lease, user and role from a snapshot and the WAL, and changes no input', async () => {
    const dataDir = copyOf(young);
    damageDatabase(dataDir, 'zeroedLeaf');
    const inputs = (): string[] => [dataDir, young.snapshot].flatMap((path) => fingerprintDirectory(path));
    const before = inputs();
    const result = await salvage([dataDir, '--base', young.snapshot]);
    expect(result).toMatchObject({ grade: 'exact', lost: [], base: { kind: 'snapshot' }, authEnabled: true });
    expect(inputs()).toEqual(before);
    expect(statSync(result.file).mode & 0o777).toBe(0o600);
    const { members } = await withFileReader(result.file, readBackend);
    expect(members.map(({ name }) => name)).not.toContain('_replay');
    await withMember(binaries, result.file, async (etcd, etcdctl) => {
      await expect(etcd.revision()).rejects.toThrow('user name is empty');
      expect(await etcdctl('--user=app:secret', 'get', 'late')).toContain('a late value');
      await etcdctl('--user=root:secret', 'auth', 'disable');
      expect(await keysAndLeases(etcd)).toEqual(young.end);
    });
  });

  test('returns a sound database that the log contradicts, as incomplete', { tags: 'extended' }, async () => {
    const dataDir = copyOf(restored);
    const other = await withMember(binaries, undefined, async (etcd) => {
      for (let at = 0; at < 6; at++) await etcd.call('kv/put', { key: btoa(`other${at}`), value: btoa('x') });
      await etcd.call('maintenance/hash', {});
      return { file: etcd.database, state: await keysAndLeases(etcd) };
    });
    copyFileSync(other.file, join(dataDir, 'member/snap/db'));
    expect(await stateOf(await salvage([dataDir], 3))).toEqual(other.state);
  });

  test('needs only the WAL of a young cluster, and stops at --until', { tags: 'extended' }, async () => {
    const result = await salvage([
      join(young.dataDir, 'member/wal'),
      '--until',
      String(young.middle.revision),
    ]);
    expect(result).toMatchObject({ grade: 'exact', base: { kind: 'empty' }, authEnabled: false });
    expect(await stateOf(result)).toEqual(young.middle);
  });

  test('uses the previous transaction of a database alone, and everything with its separate WAL directory', {
    tags: 'extended',
  }, async () => {
    const dataDir = copyOf(restored, 'wal');
    const database = readFileSync(join(dataDir, 'member/snap/db'));
    pagesInUse(database)[0]!.bytes.fill(0);
    writeFileSync(join(dataDir, 'member/snap/db'), database);
    const result = await salvage([dataDir, '--data-dir', join(restored.dataDir, 'member/wal')]);
    expect(result).toMatchObject({ grade: 'noDamageFound', base: { kind: 'repaired' } });
    expect(await stateOf(result)).toEqual(restored.end);
    const withoutLog = await salvage([dataDir], 3);
    expect(withoutLog).toMatchObject({
      base: { kind: 'previousTransaction' },
      lost: [{ unit: 'entries' }],
    });
    expect((await stateOf(withoutLog)).keys).toEqual(restored.end.keys);
  });

  test('prefers a repair to the previous transaction if detached leaves have later writes', {
    tags: 'extended',
  }, async () => {
    const dataDir = copyOf(restored, 'wal');
    const database = Buffer.from(restored.afterWrite);
    const { revision } = await readBackend(readerOf(database));
    pagesInUse(database)[0]!.bytes.fill(0);
    writeFileSync(join(dataDir, 'member/snap/db'), database);
    const result = await salvage([dataDir], 3);
    expect(result).toMatchObject({ base: { kind: 'repaired' } });
    expect((await stateOf(result)).revision).toBe(Number(revision));
  });

  test('uses a leftover database from the leader after etcd rejects the newer one', {
    tags: 'extended',
  }, async () => {
    const dataDir = copyOf(restored);
    const path = join(dataDir, 'member/snap/0000000000000005.snap.db');
    writeFileSync(path, readFileSync(restored.snapshot).subarray(0, -32));
    const database = readFileSync(join(dataDir, 'member/snap/db'));
    const leases = pagesInUse(database).findLast(({ bucket }) => bucket === 'lease')!.bytes;
    const firstValue = 16 + leases.readUInt32LE(20) + leases.readUInt32LE(24);
    leases.fill(0xff, firstValue, firstValue + leases.readUInt32LE(28));
    writeFileSync(join(dataDir, 'member/snap/db'), database);
    const result = await salvage([dataDir]);
    expect(result).toMatchObject({ grade: 'noDamageFound', base: { path } });
    expect(result.sources[1]).toMatchObject({ used: false, problems: [expect.stringContaining('exit')] });
    expect(await stateOf(result)).toEqual(restored.end);
    rmSync(path);
    expect((await start(createWorkspace('output'), [dataDir]).ended).stderr).toContain('Repairing a copy');
  });

  test('repairs the tree if there is no other base, and reports the lost revisions', {
    tags: 'extended',
  }, async () => {
    const dataDir = copyOf(restored);
    const database = readFileSync(join(dataDir, 'member/snap/db'));
    pagesInUse(database)
      .filter(({ bucket }) => bucket === 'key')[20]!
      .bytes.fill(0);
    writeFileSync(join(dataDir, 'member/snap/db'), database);
    const result = await salvage([dataDir], 3);
    expect(result).toMatchObject({
      grade: 'incomplete',
      base: { kind: 'repaired' },
      lost: expect.arrayContaining([expect.objectContaining({ unit: 'revisions' })]),
    });
    const late = await withMember(binaries, result.file, (_, etcdctl) => etcdctl('get', 'late'));
    expect(late).toContain('a late value');
  });

  test('is incomplete after a gap in the WAL, and prints a restore command that works', async () => {
    const dataDir = copyOf(restored, 'snap/db');
    const path = join(dataDir, 'member/wal/0000000000000000-0000000000000000.wal');
    truncateSync(path, 16 * 1024 ** 2);
    const wal = readFileSync(path);
    wal.write('A', wal.indexOf('a late value'));
    writeFileSync(path, wal);
    const cwd = createWorkspace('output');
    const { code, stdout, stderr } = await start(cwd, [dataDir, '--base', restored.snapshot]).ended;
    expect(code, stderr).toBe(3);
    expect(stdout).toContain(`out.db: revision ${restored.middle.revision},`);
    expect(stdout).toMatch(/^Incomplete\..*\n {2}Raft entries \d+ to \d+ are lost/m);
    const outcome = await runProgram('sh', ['-c', /^next: (.*)/m.exec(stderr)![1]!], { cwd });
    expect(existsSync(join(cwd, 'restored.etcd/member/snap/db')), describeOutcome(outcome)).toBe(true);
  });

  test('refuses a directory in use, and then reports its alarm', { tags: 'extended' }, async () => {
    const dataDir = await withMember(binaries, undefined, async (etcd) => {
      await etcd.call('maintenance/alarm', { action: 'ACTIVATE', memberID: 1, alarm: 'NOSPACE' });
      await expectError([etcd.dataDir], 6, 'is using the data directory');
      await expectError([join(etcd.dataDir, 'member/wal')], 6, 'is using the data directory');
      return etcd.dataDir;
    });
    expect(await salvage([dataDir])).toMatchObject({ alarms: ['NOSPACE'] });
  });

  test('copies the database of etcd 3.3, or replays its log with etcd 3.4', {
    tags: 'extended',
  }, async () => {
    const old = etcdBinaries('3.3.25');
    const next = etcdBinaries('3.4.23');
    const { dataDir, state } = await withMember(old, undefined, async (etcd, etcdctl) => {
      await etcdctl('put', 'key', 'value');
      // A snapshot commits the open transaction.
      await etcdctl('snapshot', 'save', `${etcd.dataDir}.db`);
      const state = await keysAndLeases(etcd);
      // A restart adds entries that the database does not record.
      await etcd.kill();
      await etcd.start(old);
      return { dataDir: etcd.dataDir, state };
    });
    const copied = await salvage([dataDir]);
    expect(copied).toMatchObject({ grade: 'noDamageFound', etcdVersion: null });
    expect(await withMember(old, copied.file, keysAndLeases)).toEqual(state);
    const replayed = await salvage([dataDir, '--etcd', next.etcd]);
    expect(await withMember(next, replayed.file, keysAndLeases)).toEqual(state);
  });
});

describe('a salvage leaves no file', () => {
  test('with mixed clusters, a base from another history, or only the log of a restored cluster', async () => {
    await expectError([young.dataDir, '--data-dir', restored.dataDir], 6, 'different clusters');
    await expectError([young.dataDir, '--base', restored.snapshot], 6, 'does not match the history');
    await expectError([join(restored.dataDir, 'member/wal')], 1, 'nothing can be salvaged');
  });

  test('with unusable options', { tags: 'extended' }, async () => {
    const { dataDir, end, snapshot } = restored;
    await expectError([dataDir, '--until', '2'], 2, 'the oldest usable database or snapshot is at revision');
    await expectError([dataDir, '--until', String(end.revision + 1)], 2, `ends at revision ${end.revision}`);
    await expectError(
      [dataDir, '--etcd', etcdBinaries('3.3.25').etcd],
      2,
      `v${binaries.version.slice(0, 3)} release`,
    );
    await expectError([dataDir, '--verify'], 2, 'cannot be used with');
    copyFileSync(snapshot, `${snapshot}.cut`);
    truncateSync(`${snapshot}.cut`, statSync(snapshot).size - 1);
    await expectError([dataDir, '--base', `${snapshot}.cut`], 1, 'checksum does not match');
  });

  test.for(['SIGINT', 'SIGKILL'] as const)('and no temporary etcd after %s', async (signal) => {
    const directory = createWorkspace('output');
    // This etcd hangs, so the salvage cannot finish before the signal.
    const etcd = join(createWorkspace('bin'), 'etcd');
    const script = `[ "$1" = --version ] && exec ${binaries.etcd} "$1"; sleep 1; exec sh -c 'sleep 600; exit' ${directory}/hung`;
    writeFileSync(etcd, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    const tool = binaries.etcdutl ?? binaries.etcdctl;
    symlinkSync(tool, join(dirname(etcd), basename(tool)));
    const running = start(directory, [restored.dataDir, '--etcd', etcd]);
    const { pid } = await waitFor(
      'the temporary etcd',
      () => processesUsingDir(`${directory}/hung`)[0],
      120_000,
    );
    expect(readFileSync(`/proc/${pid}/status`, 'utf8')).toMatch(/^Uid:\s+[1-9]/m);
    expect(readdirSync(directory)).toHaveLength(1);
    running.kill(signal);
    await running.ended;
    await waitFor('the cleanup', () => processesUsingDir(directory).length === 0);
    expect(readdirSync(directory)).toEqual([]);
  });

  test.runIf(needs('root'))('on a disk that is too small', async ({ skip }) => {
    const disk = mountSmallDisk(join(createWorkspace('small'), 'disk'), '100m', skip);
    onTestFinished(() => disk.unmount());
    await expectError([young.dataDir], 1, 'not enough disk space', disk.path);
  });
});

describe('a directory of etcd 3.4 with the v2 API', () => {
  const old = etcdBinaries('3.4.23');
  const inShell = (directory: string, script: string) =>
    runProgram('sh', ['-ec', `cd "$DIRECTORY"; ${script}`], {
      env: { DIRECTORY: directory, PATH: `${dirname(old.etcd)}:${process.env.PATH}` },
    });

  /** etcd starts twice, because a log with two terms counts as complete from its first entry. */
  async function createDirectory(v2Keys: number, v3Keys: number, snapshotCount = 200): Promise<string> {
    const etcd = await GatewayEtcd.create(join(createWorkspace('member'), 'data'));
    etcd.settings = { ETCD_ENABLE_V2: 'true', ETCD_SNAPSHOT_COUNT: String(snapshotCount) };
    onTestFinished(() => etcd.kill());
    await etcd.start(old);
    await etcd.kill();
    await etcd.start(old);
    for (const method of ['PUT', 'DELETE']) await fetch(`${etcd.clientURL}/v2/keys/gone`, { method });
    for (let at = 0; at < v2Keys; at++)
      await fetch(`${etcd.clientURL}/v2/keys/flannel/${at}?value=x`, { method: 'PUT' });
    for (let at = 0; at < v3Keys; at++) await etcd.call('kv/put', { key: btoa(`key${at}`) });
    await etcd.copyDatabase();
    await etcd.kill();
    return etcd.dataDir;
  }

  async function backUp(dataDir: string, options = ''): Promise<string> {
    const outcome = await inShell(
      dataDir,
      `ETCDCTL_API=2 etcdctl backup ${options} --data-dir . --backup-dir ../backup`,
    );
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
    return join(dataDir, '..', 'backup');
  }

  test('with only v2 keys, is incomplete, and the printed commands export the keys', async () => {
    const directory = createWorkspace('output');
    const outcome = await start(directory, [await createDirectory(5, 0), '--etcd', old.etcd]).ended;
    expect(outcome.code, describeOutcome(outcome)).toBe(3);
    expect(outcome.stdout).toContain('omits the keys of the v2 API (/flannel/0,');
    expect(outcome.stdout + outcome.stderr).not.toMatch(/damaged|snapshot restore/);
    const [client, peer] = await freePorts(2);
    const [backup, serve, download] = [...outcome.stderr.matchAll(/^next: (.*)$/gm)].map(([, command]) =>
      command!.replaceAll(':12379', `:${client}`).replaceAll(':12380', `:${peer}`),
    );
    const exported = await inShell(
      directory,
      [backup, serve, 'trap "kill $!; wait" EXIT', download].join('\n'),
    );
    expect(exported.code, describeOutcome(exported)).toBe(0);
    const { node } = JSON.parse(readFileSync(join(directory, 'v2-keys.json'), 'utf8'));
    expect(node.nodes[0].nodes).toHaveLength(5);
  });

  test('with both kinds, keeps the v3 keys, and counts the v2 keys in the raft snapshot and the WAL', async () => {
    const dataDir = await createDirectory(25, 3, 20);
    expect(await salvage([dataDir, '--etcd', old.etcd], 3)).toMatchObject({
      grade: 'incomplete',
      keys: 3,
      omittedV2Keys: 25,
    });
  });

  test('from etcdctl backup, is refused instead of yielding an empty snapshot', async () => {
    const backup = await backUp(await createDirectory(2, 3));
    await expectError([backup, '--etcd', old.etcd], 1, 'it has keys of the v2 API (/flannel/0, /flannel/1)');
  });

  test('from etcdctl backup --with-v3, yields every key, although its log is renumbered', async () => {
    const backup = await backUp(await createDirectory(0, 5), '--with-v3');
    expect(await salvage([backup, '--etcd', old.etcd])).toMatchObject({
      keys: 5,
      lost: [],
      omittedV2Keys: 0,
    });
  });
});
