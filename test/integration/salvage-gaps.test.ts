/** `snapshot save --data-dir` on files of which none is complete, or whose log is not the database's whole history. */

import { execFileSync } from 'node:child_process';
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { etcdBinaries, rotatingEtcdVersion } from '../support/etcd-binaries.js';
import { describeOutcome, programPaths, runProgram } from '../support/programs.js';
import { createWorkspace } from '../support/workspace.js';
import { GatewayEtcd } from '../worlds/damage/gateway-etcd.js';
import { branchPages, keyPages } from '../worlds/damage/page-faults.js';
import { fillFirstWalFile, saveSnapshot, walFiles } from '../worlds/damage/salvage/aged-member.js';
import { defragment, editFile, truncateDatabase } from '../worlds/damage/salvage/directory-faults.js';
import { salvageArguments } from '../worlds/damage/salvage/salvage-trials.js';
import { restoreSnapshot, type ServedState, servedState } from '../worlds/damage/salvage/served-state.js';
import { withMember } from '../worlds/damage/stopped-member.js';

const version = rotatingEtcdVersion('3.7.5', '3.5.37', '3.4.23', '3.6.18');
const binaries = etcdBinaries(version === '3.3.25' ? '3.4.23' : version);
const databaseOf = (dataDir: string): string => join(dataDir, 'member/snap/db');

/** Three members that were restored from `original`, so their log lacks most of their keys. */
let members: string[];
let original: string;
let afterRestore: string;
let served: ServedState;

const put = (etcd: GatewayEtcd, key: string, value: string) =>
  etcd.call('kv/put', { key: btoa(key), value: btoa(value) });

/** Also commits the open transaction. */
async function putKeys(etcd: GatewayEtcd, prefix: string, count: number): Promise<void> {
  for (let at = 0; at < count; at++)
    await put(etcd, `/${prefix}/${at}`, `<${prefix} ${at}>`.padEnd(1_500, '.'));
  await etcd.call('maintenance/hash', {});
}

async function createCluster(size: number): Promise<GatewayEtcd[]> {
  const directory = createWorkspace('members');
  const cluster = await Promise.all(
    Array.from({ length: size }, (_, at) => GatewayEtcd.create(join(directory, `m${at}`))),
  );
  for (const [at, etcd] of cluster.entries())
    etcd.settings = {
      ETCD_NAME: `m${at}`,
      ETCD_INITIAL_CLUSTER: cluster.map(({ peerURL }, each) => `m${each}=${peerURL}`).join(','),
      ETCD_INITIAL_ADVERTISE_PEER_URLS: etcd.peerURL,
      ETCD_HEARTBEAT_INTERVAL: '100',
      ETCD_ELECTION_TIMEOUT: '3000',
    };
  return cluster;
}

beforeAll(async () => {
  const directory = createWorkspace('cluster');
  original = join(directory, 'original.db');
  afterRestore = join(directory, 'after-restore.db');
  await withMember(binaries, undefined, async (etcd) => {
    await put(etcd, '/large', '<large>'.padEnd(24_000, '.'));
    await putKeys(etcd, 'old', 1_000);
    await saveSnapshot(etcd, binaries, original);
  });
  const cluster = await createCluster(3);
  members = cluster.map(({ dataDir }) => dataDir);
  for (const { dataDir, peerURL, settings } of cluster) {
    const options = [
      `--initial-cluster=${settings.ETCD_INITIAL_CLUSTER}`,
      `--name=${settings.ETCD_NAME}`,
      `--initial-advertise-peer-urls=${peerURL}`,
    ];
    await restoreSnapshot(binaries, [original, ...options], dataDir, 120_000);
  }
  try {
    await Promise.all(cluster.map((etcd) => etcd.start(binaries)));
    const etcd = cluster[0]!;
    await saveSnapshot(etcd, binaries, afterRestore);
    await etcd.call('kv/deleterange', { key: btoa('/old/50'), range_end: btoa('/old/51') });
    await put(etcd, '/zeros', '\0'.repeat(10_000));
    await putKeys(etcd, 'middle', 8);
    await etcd.call('kv/compaction', { revision: await etcd.revision(), physical: true });
    await putKeys(etcd, 'new', 10);
    for (const each of cluster) {
      served = await servedState(each);
      await each.call('maintenance/defragment', {});
    }
  } finally {
    await Promise.all(cluster.map((etcd) => etcd.kill()));
  }
}, 300_000);

function copyOf(dataDir: string, damage: (file: Buffer) => unknown = () => {}): string {
  const copy = join(createWorkspace('copy'), 'data');
  execFileSync('cp', ['-a', '--sparse=always', dataDir, copy]);
  editFile(databaseOf(copy), damage);
  return copy;
}

async function salvage(dataDirs: readonly string[], base?: string, programs = binaries) {
  const cwd = createWorkspace('output');
  const args = [...salvageArguments('out.db', dataDirs, programs), ...(base ? ['--base', base] : [])];
  const outcome = await runProgram(programPaths.coordinator, args, { cwd });
  expect([0, 3], describeOutcome(outcome)).toContain(outcome.code);
  const report = JSON.parse(outcome.stdout);
  const state = await withMember(programs, report.file, servedState);
  expect(report.keys).toBe(state.keys.size);
  expect(outcome.code === 3).toBe(report.grade === 'incomplete');
  return { ...report, state };
}

const zeroHeader = (file: Buffer) => file.fill(0, 0, 8192);

function zeroInLargeValue(file: Buffer): void {
  keyPages(file)
    .find(({ bytes }) => bytes.includes('<large>'))!
    .bytes.fill(0, 8192, 12_288);
}

describe('a lost range', () => {
  test('is recovered from members that have each lost another branch', async () => {
    const dataDirs = members.map((each, at) =>
      copyOf(each, (file) => branchPages(file)[at + 1]!.bytes.fill(0)),
    );
    const result = await salvage(dataDirs);
    expect(result).toMatchObject({ grade: 'noDamageFound', keys: 1_009, unverified: { count: 0 } });
    expect(result.state).toEqual(served);
  });

  test('is filled from the leaves of a truncated file, and the keys are listed', async () => {
    const dataDir = copyOf(members[0]!);
    defragment({ dataDir, binaries });
    truncateDatabase(databaseOf(dataDir), 0.99);
    const { grade, state, unverified } = await salvage([dataDir]);
    expect(grade).toBe('incomplete');
    expect(state.keys).toEqual(served.keys);
    const listed = readFileSync(unverified.file, 'utf8').trimEnd().split('\n');
    expect(listed).toHaveLength(unverified.count);
    expect(listed).toContain('/old/999');
    expect((await salvage([databaseOf(dataDir)])).keys).toBeGreaterThan(997);
  });

  test('is filled from a backup that the log does not continue', async () => {
    const dataDir = copyOf(members[0]!, (file) =>
      keyPages(file)
        .find(({ bytes }) => bytes.includes('<old 300>'))!
        .bytes.fill(0),
    );
    const result = await salvage([dataDir], original);
    expect(result).toMatchObject({
      grade: 'incomplete',
      backup: { keys: 1_001, isBetter: false },
      unverified: { count: 2, keys: expect.arrayContaining(['/old/300']), file: null },
    });
    expect(result.state).toEqual(served);
  });
});

describe('a block of zeros in a value', () => {
  test('is named, unless another member or a backup has the value', async () => {
    const dataDir = copyOf(members[0]!, zeroInLargeValue);
    const alone = await salvage([dataDir, copyOf(dataDir)]);
    expect(alone).toMatchObject({ grade: 'incomplete', keys: 1_009 });
    expect(alone.caveats[0]).toMatch(/the value of \/large at revision 2 has a block of zeros\.$/);
    for (const result of [await salvage([dataDir, members[1]!]), await salvage([dataDir], original)]) {
      expect(result.grade).toBe('noDamageFound');
      expect(result.state).toEqual(served);
    }
  });

  test('is accepted if the log or another member confirms it', async () => {
    expect((await salvage([members[0]!])).grade).toBe('noDamageFound');
    expect((await salvage(members.map((each) => copyOf(each, zeroInLargeValue)))).grade).toBe(
      'noDamageFound',
    );
  });
});

test('the snapshot from just after a restore is an unconfirmed base, which a sound database replaces', async () => {
  const result = await salvage([join(members[0]!, 'member/wal')], afterRestore);
  expect(result).toMatchObject({ grade: 'incomplete', base: { kind: 'snapshot' } });
  expect(result.state).toEqual(served);
  expect(await salvage([members[0]!], afterRestore)).toMatchObject({ grade: 'noDamageFound', keys: 1_009 });
});

test('two sound members outvote a changed value', async () => {
  const changed = copyOf(members[0]!, (file) => file.write('!', file.indexOf('<large>')));
  expect((await salvage([changed, ...members.slice(1)])).state).toEqual(served);
});

test("another cluster's file is not recommended as a backup, or combined with a damaged database", async () => {
  const foreign = join(createWorkspace('foreign'), 'foreign.db');
  await withMember(binaries, undefined, async (etcd) => {
    await putKeys(etcd, 'foreign', 1_100);
    await saveSnapshot(etcd, binaries, foreign);
  });
  expect(await salvage([members[0]!], foreign)).toMatchObject({
    grade: 'noDamageFound',
    backup: { isBetter: false },
  });
  const args = salvageArguments('out.db', [copyOf(members[0]!, zeroHeader), foreign], binaries);
  const outcome = await runProgram(programPaths.coordinator, args, { cwd: createWorkspace('output') });
  expect(outcome.code, describeOutcome(outcome)).toBe(6);
});

describe('the log alone is not graded exact', () => {
  test('if the database was copied into a new member', async () => {
    const dataDir = await withMember(binaries, undefined, async (etcd) => etcd.dataDir);
    copyFileSync(databaseOf(members[0]!), databaseOf(dataDir));
    const { grade, keys } = await salvage([copyOf(dataDir, zeroHeader)]);
    expect(grade).toBe('incomplete');
    expect(keys).toBeGreaterThanOrEqual(1_008);
  });

  test('if the newest WAL file was deleted', async () => {
    const dataDir = await withMember(binaries, undefined, async (etcd) => {
      await putKeys(etcd, 'before', 5);
      await fillFirstWalFile(etcd);
      await putKeys(etcd, 'after', 5);
      return etcd.dataDir;
    });
    rmSync(walFiles(dataDir).at(-1)!);
    expect(await salvage([join(dataDir, 'member/wal')])).toMatchObject({ grade: 'incomplete', keys: 5 });
    expect(await salvage([copyOf(dataDir, zeroHeader)])).toMatchObject({ grade: 'incomplete', keys: 10 });
  });

  const old = etcdBinaries('3.5.16');

  /** `dropEntries` runs between a crash and the restart of the first member alone. */
  async function expectDatabaseToWin(size: number, dropEntries: (etcd: GatewayEtcd) => void): Promise<void> {
    const backup = join(createWorkspace('backup'), 'backup.db');
    const cluster = await createCluster(size);
    const etcd = cluster[0]!;
    const killAll = () => Promise.all(cluster.map((each) => each.kill()));
    onTestFinished(async () => void (await killAll()));
    await Promise.all(cluster.map((each) => each.start(old)));
    await putKeys(etcd, 'first', 5);
    await saveSnapshot(etcd, old, backup);
    await putKeys(etcd, 'second', 10);
    await killAll();
    dropEntries(etcd);
    expect(await etcd.start(old), etcd.log).toBe(true);
    await putKeys(etcd, 'third', 10);
    // A busy member's database is behind its WAL, which hides that it has more revisions.
    const lagging = await etcd.copyDatabase();
    await putKeys(etcd, 'fourth', 3);
    const state = await servedState(etcd);
    await etcd.kill();
    const withoutHeader = await salvage([copyOf(etcd.dataDir, zeroHeader)], undefined, old);
    writeFileSync(etcd.database, lagging);
    for (const result of [withoutHeader, await salvage([etcd.dataDir], backup, old)]) {
      expect(result.state).toEqual(state);
      expect(result.grade).not.toBe('exact');
    }
    expect((await salvage([join(etcd.dataDir, 'member/wal')], undefined, old)).grade).toBe('incomplete');
  }

  test('if --force-new-cluster has dropped an applied entry', async () => {
    await expectDatabaseToWin(2, (etcd) => {
      etcd.settings = { ...etcd.settings, ETCD_FORCE_NEW_CLUSTER: 'true' };
    });
  });

  test('if etcd has cut off its WAL at a zeroed sector', async () => {
    await expectDatabaseToWin(1, (etcd) =>
      editFile(walFiles(etcd.dataDir)[0]!, (file) => {
        const sector = Math.ceil(file.indexOf('<second 8>') / 512) * 512;
        file.fill(0, sector, sector + 512);
      }),
    );
  });
});

test('a database is repaired if etcd has run on a stale top page, although it then passes the check', async () => {
  const { dataDir, state } = await withMember(binaries, original, async (etcd) => {
    await putKeys(etcd, 'new', 10);
    await etcd.call('maintenance/defragment', {});
    const state = await servedState(etcd);
    await etcd.kill();
    editFile(etcd.database, (file) => {
      const [root, first] = branchPages(file);
      first!.bytes.copy(root!.bytes, 8, 8);
    });
    await etcd.start(binaries);
    expect((await servedState(etcd)).keys.size).toBeLessThan(500);
    return { dataDir: etcd.dataDir, state };
  });
  // etcd reuses the detached pages. If it commits during a read, it needs more of them and overwrites a leaf.
  const file = readFileSync(databaseOf(dataDir));
  const remaining = [...state.keys].filter(([, { value }]) => file.includes(atob(value!)));
  expect(remaining.length).toBeGreaterThan(950);
  const result = await salvage([dataDir]);
  expect(result.grade).toBe('incomplete');
  expect(result.state).toEqual({ ...state, keys: new Map(remaining) });
});
