/**
 * `coordinator snapshot` on a real cluster. A saved snapshot matches the members' data, corrupt snapshots
 * are reported as such, and no partial file is left behind.
 */
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { acquireLock, PartialFile } from '@etcd-agent/platform';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  createWorkspace,
  describeOutcome,
  etcdBinaries,
  expectExit,
  mountSmallDisk,
  rotatingEtcdVersion,
  runProgram,
  type SmallDisk,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import { needs } from '../tools/needs.js';

type Document = Record<string, unknown>;

const version = rotatingEtcdVersion('3.7.5', '3.3.25', '3.6.18', '3.4.23');
const canMount = needs('root');

describe(`with etcd ${version}`, () => {
  let cluster: TestCluster;
  let file: string;

  async function json(args: readonly string[], code = 0): Promise<Document> {
    const outcome = await cluster.coordinator([...args, '-o', 'json']);
    expect(outcome.code, describeOutcome(outcome)).toBe(code);
    return JSON.parse(outcome.stdout) as Document;
  }
  const named = (name: string) => join(cluster.dir, name);
  const parts = () => readdirSync(cluster.dir).filter((name) => name.includes('.part'));

  beforeAll(async () => {
    cluster = await testCluster({ version });
    await cluster.prepare();
    expectExit(await cluster.bootstrap(), 0);
    for (let each = 0; each < 5; each += 1) await put(`/k/${each % 3}`, `value ${each}`);
    await cluster.etcdctl(['del', '/k/1']);
    await put('/k/2', 'the last one');
    // The cluster stays idle after the compaction. Some versions do not hash the compacted revision, which is then the
    // newest.
    await cluster.must(['compact', '--yes']);
    return () => cluster.close();
  });

  async function put(key: string, value: string): Promise<void> {
    const outcome = await cluster.etcdctl(['put', key, value]);
    if (outcome.code !== 0) throw new Error(describeOutcome(outcome));
  }

  test('save takes a snapshot from a follower, and reports its size and revision', async () => {
    const saved = await json(['snapshot', 'save', cluster.dir]);
    file = saved.file as string;
    expect(file).toMatch(/\/test-\d{8}T\d{6}Z-rev\d+\.snapshot\.db$/);
    expect(saved).toMatchObject({
      role: 'follower',
      bytes: statSync(file).size,
      verified: null,
    });
    expect(statSync(file).mode & 0o777).toBe(0o600);
    const { etcdctl, etcdutl } = etcdBinaries(version);
    const env = { ETCDCTL_API: '3' };
    const theirs = await runProgram(etcdutl ?? etcdctl, ['snapshot', 'status', file, '-w', 'json'], { env });
    expect(String((JSON.parse(theirs.stdout) as Document).revision)).toBe(saved.revision);
    expect(parts()).toEqual([]);
    const listed = await json(['snapshot', 'list']);
    expect(listed.here).toMatchObject([{ file, there: true, verified: null }]);
  });

  test('verify restores the snapshot and finds the expected keys, revision and member hash', async () => {
    const verified = await json(['snapshot', 'verify', file]);
    const hashResult = await cluster.etcdctl(['endpoint', 'hashkv', '-w', 'json']);
    const hashes = (JSON.parse(hashResult.stdout) as { HashKV: { hash: number } }[]).map(
      ({ HashKV }) => HashKV.hash,
    );
    const listed = await json(['snapshot', 'list']);
    const [here] = listed.here as { revision: string; keys: number; verified: object }[];
    expect(verified).toMatchObject({
      ofThisCluster: true,
      seal: 'right',
      content: { revision: here!.revision, keys: here!.keys, hash: hashes[0] },
    });
    expect(here!.verified).toMatchObject({ content: verified.content });
    // The copy that was uploaded for verification has been deleted.
    expect((listed.nodes as { snapshots: object[] }[]).flatMap(({ snapshots }) => snapshots)).toEqual([]);
  });

  test('save does not overwrite an existing file', async () => {
    const before = readFileSync(file);
    const refused = await cluster.coordinator(['snapshot', 'save', file]);
    expectExit(refused, 6);
    expect(refused.stderr).toMatch(/already exists/);
    expect(readFileSync(file)).toEqual(before);
  });

  test('verify rejects an altered or truncated snapshot', async () => {
    const intact = readFileSync(file);
    const flipped = Buffer.from(intact);
    flipped[intact.length >> 1]! ^= 1;
    for (const [name, bytes] of [
      ['flipped.db', flipped],
      ['torn.db', intact.subarray(0, intact.length - 7)],
    ] as const) {
      writeFileSync(named(name), bytes);
      const outcome = await cluster.coordinator(['snapshot', 'verify', named(name)]);
      expectExit(outcome, 1);
      expect(outcome.stderr, name).toMatch(/not a valid snapshot[\s\S]*checksum does not match/);
    }
  });

  test('verify accepts a database copy without a checksum, with a warning', async () => {
    writeFileSync(named('copy.db'), readFileSync(file).subarray(0, -32));
    const outcome = await cluster.coordinator(['snapshot', 'verify', named('copy.db')]);
    expectExit(outcome, 0);
    expect(outcome.stderr).toMatch(/it has no checksum/);
  });

  test('save and verify work with authentication enabled', async () => {
    for (const args of [
      ['user', 'add', 'root:secret'],
      ['user', 'grant-role', 'root', 'root'],
      ['auth', 'enable'],
    ])
      expectExit(await cluster.etcdctl(args), 0);
    try {
      const saved = await json(['snapshot', 'save', named('auth.db'), '--verify']);
      expect(saved).toMatchObject({
        file: named('auth.db'),
        verified: { content: { revision: saved.revision } },
      });
    } finally {
      expectExit(await cluster.etcdctl(['auth', 'disable']), 0);
    }
  });

  test('prune removes old snapshots once a newer one is verified, and a dry run only lists them', async () => {
    // Two snapshots are verified: the first one, and the one saved with authentication enabled.
    const prune = (...more: string[]) => cluster.coordinator(['snapshot', 'prune', '--yes', ...more]);
    expectExit(await prune('--max-age', '3m'), 2, 'is 3 minutes; for 3 months, use 91d', 'use 180s');
    expectExit(await prune(), 2, '--keep or --max-age is required', 'lower snapshots.keep');
    const planned = await json(['snapshot', 'prune', '--keep', '1', '--dry-run']);
    expect(planned).toMatchObject({ removed: false, snapshots: [{ where: 'here', file }] });
    expect(existsSync(file)).toBe(true);
    expect(await json(['snapshot', 'prune', '--keep', '1', '--yes'])).toMatchObject({ removed: true });
    expect([existsSync(file), existsSync(named('auth.db'))]).toEqual([false, true]);
    expect(await json(['snapshot', 'prune', '--keep', '1', '--yes'])).toMatchObject({ snapshots: [] });
  });

  test('agents take scheduled snapshots in turn and keep the configured number', async () => {
    const policy = 'snapshots: { every: 10s, keep: 1, minFreeBytes: 0 }\n';
    cluster.writeTopology(cluster.topologyText() + policy);
    await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge']);
    const listed = async () =>
      (await json(['snapshot', 'list'])).nodes as {
        node: string;
        schedule: { last: { ok: boolean; text: string } | null };
        snapshots: { name: string; sha256: string; origin: string; verified: object | null }[];
      }[];
    const ever = new Set<string>();
    await waitFor(
      'two nodes to have taken three snapshots',
      async () => {
        const now = await listed();
        for (const { snapshots } of now) {
          expect(snapshots.length).toBeLessThanOrEqual(2);
          for (const { name, verified } of snapshots) if (verified !== null) ever.add(name);
        }
        return ever.size >= 3 && now.filter(({ snapshots }) => snapshots.length > 0).length >= 2;
      },
      240_000,
      5_000,
    );
    cluster.writeTopology(cluster.topologyText());
    await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge']);
    // A snapshot that was already in progress can still replace the listed one.
    const { kept, outcome } = await waitFor(
      'a snapshot that is not pruned',
      async () => {
        const all = async () =>
          (await listed()).flatMap(({ node, snapshots }) => snapshots.map((each) => ({ node, ...each })));
        const kept = (await all())[0]!;
        const outcome = await cluster.coordinator([
          'snapshot',
          'verify',
          `${kept.node}:${kept.name}`,
          '-o',
          'json',
        ]);
        return (await all()).some(({ name }) => name === kept.name) && { kept, outcome };
      },
      120_000,
    );
    expect(outcome.code, outcome.stderr).toBe(0);
    expect(JSON.parse(outcome.stdout)).toMatchObject({
      sha256: kept.sha256,
      origin: 'scheduled',
      on: kept.node,
    });
    const eventsOutput = (await cluster.must(['events'])).stdout;
    expect(eventsOutput).toMatch(/take a snapshot: no snapshot exists yet/);
    expect(eventsOutput).toMatch(/revision \d+, \d+ keys/);
  });

  test('a lower snapshots.keep frees the disks of the nodes without waiting for a snapshot', {
    tags: 'extended',
  }, async () => {
    const schedule = async (settings: string) => {
      cluster.writeTopology(`${cluster.topologyText()}snapshots: { ${settings}, minFreeBytes: 0 }\n`);
      return cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge']);
    };
    const mostOnOneNode = async () => {
      const { nodes } = (await json(['snapshot', 'list'])) as {
        nodes: { snapshots: { verified: unknown }[] }[];
      };
      return Math.max(...nodes.map(({ snapshots }) => snapshots.filter(({ verified }) => verified).length));
    };
    expectExit(await schedule('every: 10s, keep: 30'), 0);
    await waitFor('three snapshots on a node', async () => (await mostOnOneNode()) >= 3, 300_000, 5_000);
    expectExit(await schedule('every: 24h'), 6, 'snapshots.keep: 30 -> 8');
    expectExit(await schedule('every: 24h, keep: 1'), 0);
    await waitFor('one snapshot on each node', async () => (await mostOnOneNode()) === 1, 120_000, 2_000);
    cluster.writeTopology(cluster.topologyText());
    await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge']);
  });

  test('save succeeds with a warning if the state is locked and cannot record the snapshot', async () => {
    const lock = await acquireLock(join(cluster.stateDir, 'lock'), 'another command');
    try {
      const outcome = await cluster.coordinator(['snapshot', 'save', named('unlisted.db')]);
      expectExit(outcome, 0);
      expect(outcome.stderr).toMatch(/saved but will not appear in .* snapshot list: another coordinator/);
      expect(existsSync(named('unlisted.db'))).toBe(true);
    } finally {
      await lock.release();
    }
  });

  test.runIf(canMount)('save reports a full disk and leaves no partial file', async (context) => {
    const disk = mountSmallDisk(named('small'), '8m', (why) => context.skip(why));
    try {
      disk.fill();
      const outcome = await cluster.coordinator(['snapshot', 'save', join(disk.path, 'x.db')]);
      expectExit(outcome, 1);
      expect(outcome.stderr).toMatch(/(only \d+ bytes are free|no disk space left) in \S+/);
      expect(readdirSync(disk.path)).toEqual(['filler']);
    } finally {
      disk.unmount();
    }
  });
});

test.runIf(canMount)(
  'a partial file fails with ENOSPC when the disk fills up, and discarding it leaves nothing',
  async (context) => {
    const disk: SmallDisk = mountSmallDisk(join(createWorkspace('snapshots'), 'small'), '4m', (why) =>
      context.skip(why),
    );
    try {
      const file = await PartialFile.begin(join(disk.path, 'x.part'));
      const grow = async () => {
        for (let each = 0; each < 20; each += 1) await file.append(Buffer.alloc(700_000, 7));
        await file.sync();
      };
      await expect(grow()).rejects.toMatchObject({ code: 'ENOSPC' });
      await file.discard();
      expect(readdirSync(disk.path)).toEqual([]);
    } finally {
      disk.unmount();
    }
  },
);
