/** Marks, rereading and reporting, with real files and a manual clock. */
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DatabaseVerdict } from '@etcd-agent/etcd';
import { FileError, linuxFiles } from '@etcd-agent/platform';
import { type StoredSnapshot, storedSnapshotSchema } from '@etcd-agent/protocol';
import { beforeEach, expect, test, vi } from 'vitest';
import { ActiveConditions } from '../../heal/active-conditions.js';
import type { AgentHost } from '../../host/agent-host.js';
import { listSegments, segmentPath } from '../history/archive/layout.js';
import { SegmentStore } from '../history/archive/segment-store.js';
import { linuxArchiveHost } from '../history/archive/worker.js';
import { listBaseSnapshots, writeBaseMarker } from '../history/base-snapshots.js';
import { Snapshots } from '../snapshots/snapshots.js';
import { snapshotDiskItems } from '../space/inventory.js';
import { DamagedBackups } from './damaged-backups.js';
import { Scrubber } from './scrubber.js';

const hourMs = 3_600_000;
const history = `${'a'.repeat(36)}-${'a'.repeat(16)}`;
const wrong = { kind: 'wrong', reason: 'two members differ' } as const;
let dir: string;
let nowMs: number;
let verdict: DatabaseVerdict;
let peerAgeMs: number | null;
let agent: Awaited<ReturnType<typeof startAgent>>;

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'damage-'));
  nowMs = 1_000 * hourMs;
  verdict = { kind: 'sound', warnings: [] };
  peerAgeMs = null;
  agent = await startAgent();
  return () => {
    vi.restoreAllMocks();
    rmSync(dir, { recursive: true });
  };
});

async function startAgent() {
  const host = {
    files: linuxFiles,
    clock: { now: () => new Date(nowMs), monotonicMs: () => nowMs, sleep: async () => {} },
    paths: { stateDir: dir, snapshotsDir: dir },
    store: { spec: async () => undefined },
    database: { check: async () => verdict },
    log: console,
  } as unknown as AgentHost;
  const snapshots = new Snapshots(host);
  const conditions = new ActiveConditions(host.clock);
  const lastAssessment = () => ({
    atMs: nowMs,
    spec: { cluster: {} },
    observed: { cluster: { kind: 'unknown' } },
    observation: { peers: [{ kind: 'up', view: { snapshotAgeMs: peerAgeMs } }] },
  });
  const damage = new DamagedBackups(
    host,
    { conditions, lastAssessment, events: { record() {} } } as never,
    snapshots,
  );
  const scrubber = new Scrubber(host, snapshots, {
    whileStopped: (change) => change(),
    onLoss: () => damage.suspectArchive(),
  });
  return { snapshots, store: await snapshots.store(), conditions, damage, scrubber };
}

async function reported(): Promise<string[]> {
  await agent.damage.refresh();
  return agent.conditions.waiting().map(({ rule }) => rule);
}

async function addSnapshot(): Promise<StoredSnapshot> {
  nowMs += 1;
  const body = randomBytes(512);
  writeFileSync(join(dir, 'part'), Buffer.concat([body, createHash('sha256').update(body).digest()]));
  const at = new Date(nowMs).toISOString();
  const added = await agent.store.add(join(dir, 'part'), {
    name: `c-rev${nowMs}.snapshot.db`,
    at,
    origin: 'scheduled',
  });
  const content = { revision: '1', keys: 1, hash: 1, compactRevision: '-1', dbSizeBytes: 1, tookMs: 1 };
  return agent.store.markVerified(added, { ...content, etcdMinor: '3.6', etcdVersion: '3.6.0' }, at);
}

function flipBit(path: string): void {
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.with(40, bytes[40]! ^ 1));
}

test('an agent that restarts every hour finds an altered snapshot within a day', async () => {
  const snapshot = await addSnapshot();
  for (const expected of [[], ['backupDamaged']]) {
    for (let hour = 0; hour < 24; hour += 1) {
      nowMs += hourMs;
      agent = await startAgent();
      await agent.scrubber.poll();
    }
    expect(await reported()).toEqual(expected);
    flipBit(agent.store.pathOf(snapshot));
  }
});

test('an interrupted pass resumes after a restart, and turns a damaged segment into a gap', async () => {
  const { logDir } = agent.store;
  await addSnapshot();
  const segments = await SegmentStore.open(linuxArchiveHost, logDir, history);
  for (const after of [0, 10, 20])
    await segments.write({ history, after, last: after + 10, samples: [], entries: [] });
  flipBit(segmentPath(logDir, history, segments.current[1]!));
  vi.spyOn(linuxFiles, 'readRange').mockRejectedValueOnce(new FileError('read', dir, 'EMFILE', 'EMFILE'));
  agent.scrubber.request();
  await expect(agent.scrubber.poll()).rejects.toThrow('EMFILE');
  agent = await startAgent();
  expect(await reported()).toEqual([]);
  await agent.scrubber.poll();
  expect((await listSegments(logDir, history)).map(({ last }) => last)).toEqual([10, 30]);
  expect(await reported()).toEqual(['backupDamaged']);
});

test('only a snapshot from after the discovery replaces a wrong one, and a restart does not report it again', async () => {
  await agent.store.markDefective(await addSnapshot(), wrong);
  expect(await reported()).toEqual(['backupDamaged']);
  nowMs += 5_000;
  peerAgeMs = 6_000;
  expect(await reported()).toEqual(['backupDamaged']);
  peerAgeMs = 4_000;
  expect(await reported()).toEqual(['backupReplaced']);
  expect(agent.damage.pending()).toBeUndefined();
  nowMs += hourMs;
  expect(await reported()).toEqual([]);
  agent = await startAgent();
  expect(await reported()).toEqual([]);
});

test('a mark takes effect on a full disk, and is saved once there is space', async () => {
  const snapshot = await addSnapshot();
  vi.spyOn(linuxFiles, 'writeAtomic').mockRejectedValue(new FileError('write', dir, 'ENOSPC', 'ENOSPC'));
  await agent.store.markDefective(snapshot, wrong);
  expect(await reported()).toEqual(['backupDamaged']);
  vi.restoreAllMocks();
  await reported();
  expect(await (await startAgent()).store.list()).toMatchObject([{ verified: null }]);
});

test('a wrong snapshot is neither a base nor uploaded, and an earlier release reads it as unverified', async () => {
  const { store, snapshots } = agent;
  const snapshot = await addSnapshot();
  await writeBaseMarker(store, { history, index: 1, revision: 1, sha256: snapshot.sha256 }, linuxFiles);
  expect(await listBaseSnapshots(store)).toHaveLength(1);
  await store.markDefective(snapshot, wrong);
  await store.markVerified(snapshot, { ...snapshot.verified!.content, etcdVersion: '3.6.0' }, snapshot.at);
  expect(await listBaseSnapshots(store)).toEqual([]);
  expect(await snapshots.locate(snapshot.sha256)).toBeUndefined();
  const metadata = JSON.parse(readFileSync(store.pathOf(snapshot).replace(/db$/, 'json'), 'utf8'));
  expect(storedSnapshotSchema.parse(metadata).verified).toBeNull();
});

test('the disk budget gives up a wrong snapshot first, unless it is the last copy', async () => {
  const { store } = agent;
  const classes = async () =>
    (await snapshotDiskItems(store, await store.list(), hourMs, nowMs)).map(({ retention }) => retention);
  const good = await addSnapshot();
  await store.markDefective(await addSnapshot(), wrong);
  expect(await classes()).toEqual(['protected', 'abandoned']);
  await store.remove(good);
  expect(await classes()).toEqual(['protected']);
});

test('an unknown verdict marks nothing, and an altered file counts again once it is put back', async () => {
  const { store, snapshots } = agent;
  const snapshot = await addSnapshot();
  flipBit(store.pathOf(snapshot));
  verdict = { kind: 'damaged', reason: 'page 3' };
  expect(await snapshots.check(snapshot.sha256)).toMatchObject({ defect: { kind: 'altered' } });
  flipBit(store.pathOf(snapshot));
  verdict = { kind: 'unknown', reason: 'timed out' };
  expect(await snapshots.check(snapshot.sha256)).toEqual({ defect: null, warnings: [] });
  expect(await store.list()).toEqual([snapshot]);
});

test('a warning marks nothing, and every later check of the snapshot repeats it', async () => {
  const { sha256 } = await addSnapshot();
  const warnings = ['revision 7 is missing'];
  verdict = { kind: 'sound', warnings };
  await agent.snapshots.check(sha256);
  expect(await agent.snapshots.check(sha256)).toEqual({ defect: null, warnings });
});
