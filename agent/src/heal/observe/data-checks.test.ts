import { readFileSync, rmSync, statSync, utimesSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MemberId } from '@etcd-agent/etcd';
import { FileError } from '@etcd-agent/platform';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { WalTracker } from '../../member/data/wal-tracker.js';
import { writeFile } from '../../member/testing/fake-node.js';
import type { ObservedState } from '../plan/observed-state.js';
import { planHeal } from '../plan/plan-heal.js';
import { observed, peer, stoppedState, unreachablePeer } from '../plan/testdata/observed-states.js';
import { StepFixture } from '../testing/step-fixture.js';
import { DatabaseCheck } from './checks/database-check.js';
import { ObservationHistory } from './cluster/observation-history.js';
import { DataChecks } from './data-checks.js';

let node: StepFixture;
let tracker: WalTracker;
let checks: DataChecks;
const onRead = vi.fn();
function startAgent() {
  tracker = new WalTracker(node.host);
  const database = new DatabaseCheck(node.host, { onVerdict() {}, onDoubt() {} });
  checks = new DataChecks(node.host, database, tracker, new ObservationHistory([]), onRead);
}
beforeEach(() => {
  node = new StepFixture();
  node.blockingSleepMs = 0;
  node.writeData();
  node.host.database.check = async () => ({ kind: 'sound', warnings: [] });
  startAgent();
});

/** Without `index`, no peer responds. With `pid`, etcd waits for its first quorum. */
async function observe(index?: string, pid?: number, change: Partial<ObservedState> = {}) {
  const remembered = [{ memberId: node.spec.memberId, term: '2', index: index ?? '' }];
  const peers = change.peers ?? [index === undefined ? unreachablePeer(0) : peer(0, { remembered })];
  const facts = observed({
    service: { ...observed().service, kind: pid ? 'activating' : 'conditionFailed', hasServed: false },
    own: { kind: 'silent', why: '' },
    cluster: { kind: 'unknown', why: '', responding: 0 },
    ...change,
  });
  const { disk } = await checks.observe(node.spec, facts, { ...node.etcd.observation(), peers }, pid);
  if (disk.kind === 'notChecked') return 'unchecked';
  return disk.behind ? 'behind' : 'current';
}
async function check(index?: string, change?: Partial<ObservedState>) {
  await checks.checkDisk(node.spec, undefined);
  return observe(index, undefined, change);
}
/** Waits for the next tick of the file system's clock. */
async function rewrite(entries: string) {
  await sleep(15);
  node.writeData({ entries: [...entries] });
}
const serving = { service: observed().service, own: observed().own };
const override = () => writeFile(node.host.paths.diskVerified, '\n');

describe('a read of the WAL', () => {
  it('does not expire, and is compared with each new report', async () => {
    expect(await check('3')).toBe('current');
    node.nowMs += 3_600_000;
    expect(await observe('3')).toBe('current');
    expect(await observe('4')).toBe('behind');
  });

  it('is outdated by a copy that has the same size and modification time', async () => {
    utimesSync(node.segment, 1, 1);
    const { size, ino } = statSync(node.segment);
    await check();
    await sleep(15);
    writeFile(node.segment, readFileSync(node.segment));
    utimesSync(node.segment, 1, 1);
    expect(statSync(node.segment)).toMatchObject({ size, ino });
    expect(await observe()).toBe('unchecked');
  });

  it('eventually counts although another process keeps writing, but proves no rollback', async () => {
    const results = [];
    for (const entries of ['abcd', 'abcde', 'abcdef', 'abcdefg']) {
      await check();
      await rewrite(entries);
      results.push(await observe(String(entries.length)));
    }
    expect(results).toEqual(['unchecked', 'unchecked', 'unchecked', 'current']);
    const service = { ...observed().service, kind: 'conditionFailed', isStartWaiting: true } as const;
    expect(await observe('7', undefined, { service }), 'a requested start').toBe('unchecked');
  });

  it('serves the position, the WAL mark and the comparison with the cluster', async () => {
    writeFile(node.host.paths.diskVerified, 'boot\n');
    await tracker.follow({ pid: 1, dataDir: node.dataDir, memberId: node.spec.memberId as MemberId });
    const cluster = await node.assess();
    const logEntry = vi.fn(async () => null);
    node.host.peers.logEntry = logEntry;
    const readRange = vi.spyOn(node.host.files, 'readRange');
    await checks.readAhead(node.spec);
    await checks.checkDisk(node.spec, cluster);
    await checks.compareLog(node.spec, cluster);
    expect(await check('3')).toBe('current');
    expect(logEntry).toHaveBeenCalled();
    expect(
      readRange.mock.calls.filter(([path, offset]) => path === node.segment && offset === 0),
    ).toHaveLength(1);
  });

  it('is discarded once etcd runs, unless etcd truncated its WAL', async () => {
    await check();
    expect(await observe('4', 1, serving)).toBe('unchecked');
    vi.spyOn(tracker, 'hasForgotten').mockReturnValue(true);
    expect(await observe('3', 1, serving)).toBe('behind');
  });
});

it('a running etcd is behind only if an undamaged read after the observation shows it', async () => {
  expect(await observe('3', 1)).toBe('unchecked');
  node.writeData({ entries: ['a', 'b', 'third', 'd'] });
  writeFile(
    node.segment,
    Buffer.from(readFileSync(node.segment, 'latin1').replace('third', 'THIRD'), 'latin1'),
  );
  expect(await observe('4', 1)).toBe('unchecked');
  await rewrite('abcd');
  expect(await observe('4', 1)).toBe('unchecked');
  expect(await observe('5', 1)).toBe('behind');
  expect(await observe(), 'after its stop').toBe('behind');
});

it('a report counts even if its sender has gone before the WAL is read', async () => {
  await observe('4');
  expect(await check()).toBe('behind');
});

it('an override that only skipped the wait does not cover a later proof', async () => {
  override();
  expect(await observe('5', 1)).toBe('behind');
  expect(await observe('5', 1)).toBe('behind');
});

it('a proof that cannot be stored applies, and is stored later', async () => {
  const write = vi
    .spyOn(node.host.files, 'writeAtomic')
    .mockRejectedValue(new FileError('write', '', 'ENOSPC', ''));
  expect(await check('5')).toBe('behind');
  write.mockRestore();
  await observe();
  startAgent();
  expect(await check()).toBe('behind');
});

describe('a proven rollback', () => {
  beforeEach(async () => {
    await check('5');
    startAgent();
  });

  it('outlasts its witness and the agent, until the right disk is back', async () => {
    expect(await check()).toBe('behind');
    await rewrite('abcd');
    expect(await check()).toBe('behind');
    await rewrite('abcde');
    expect(await check()).toBe('current');
  });

  it('does not apply to the new member of a replacement or restore, but does after an undo', async () => {
    const { data } = observed();
    const replaced = { data: { ...data, wal: { ...data.wal, memberId: 'ff' } } as typeof data };
    expect(await check(undefined, replaced)).toBe('current');
    await observe(undefined, 1, { ...serving, ...replaced });
    expect(await check()).toBe('behind');
  });

  it('applies to an etcd that started without an override', async () => {
    writeFile(node.host.paths.diskVerified, 'boot\n');
    expect(await observe(undefined, 1)).toBe('behind');
  });

  it("ends with the operator's override, which does not cover later writes", async () => {
    await check();
    override();
    const service = { ...observed().service, kind: 'activating' } as const;
    expect(await observe('5', undefined, { service }), 'before etcd has a process').toBe('unchecked');
    expect(await observe('5', 1)).toBe('unchecked');
    startAgent();
    expect(await check('5')).toBe('current');
    expect(await check('6')).toBe('behind');
  });
});

it('a proof that could not be read is read again', async () => {
  await check('5');
  startAgent();
  const read = vi.spyOn(node.host.files, 'readText').mockRejectedValue(new FileError('read', '', 'EIO', ''));
  await observe();
  read.mockRestore();
  expect(await check()).toBe('behind');
});

describe('after an override of a proof at index 100', () => {
  const reports = (...indexes: string[]) => ({
    peers: indexes.map((index, at) =>
      peer(at, { remembered: [{ memberId: node.spec.memberId, term: '2', index }] }),
    ),
  });
  beforeEach(async () => {
    await check('100');
    override();
    await observe('100', 1);
  });

  it('a second rollback is detected below that index, and the right disk ends it', async () => {
    await observe(undefined, 1, { ...serving, ...reports('100', '3') });
    startAgent();
    expect(await check(undefined, reports('100', '5'))).toBe('behind');
    expect(await check(undefined, reports('100', '5'))).toBe('behind');
    await rewrite('abcde');
    expect(await check(undefined, reports('100', '5'))).toBe('current');
    writeFile(node.host.paths.diskVerified, 'boot\n');
    await observe(undefined, 2, serving);
    expect(await check('100'), 'the first loss stays accepted').toBe('current');
  });

  it('a second override accepts both losses', async () => {
    await observe(undefined, 1, { ...serving, ...reports('100', '3') });
    await check(undefined, reports('100', '5'));
    await observe(undefined, 2);
    startAgent();
    expect(await check(undefined, reports('100', '5'))).toBe('current');
  });

  it('an agent that returns later with a record of the accepted loss blocks no start', async () => {
    expect(await check(undefined, reports('100', '99'))).toBe('current');
    startAgent();
    expect(await check(undefined, reports('100', '99'))).toBe('current');
  });
});

describe('a rollback that only the WAL mark proves', () => {
  function reboot() {
    rmSync(node.host.paths.diskVerified, { force: true });
    startAgent();
  }
  beforeEach(async () => {
    node.writeData({ entries: [...'abcde'] });
    writeFile(node.host.paths.diskVerified, 'boot\n');
    await tracker.follow({ pid: 1, dataDir: node.dataDir, memberId: node.spec.memberId as MemberId });
    await rewrite('abc');
  });

  it('outlasts a reboot, until the right disk is back', async () => {
    expect(await check()).toBe('behind');
    reboot();
    expect(await check()).toBe('behind');
    expect((await checks.compareDisk(node.spec, undefined, undefined)).disk).toMatchObject({ behind: true });
    await rewrite('ab');
    expect(await check()).toBe('behind');
    await rewrite('abcde');
    expect(await check()).toBe('current');
  });

  it('ends with a disk that has only a later commit index', async () => {
    node.writeData({ entries: [...'abc'], commitsLate: true });
    await check();
    reboot();
    await rewrite('abc');
    expect(await check()).toBe('current');
  });

  it('ends once the WAL matches the mark again, even at the same position', async () => {
    await rewrite('abcdX');
    expect(await check()).toBe('behind');
    await rewrite('abcde');
    expect(await check()).toBe('current');
    reboot();
    expect(await check()).toBe('current');
  });

  it("ends with the operator's override", async () => {
    await check();
    reboot();
    override();
    expect(await observe(undefined, 2)).toBe('unchecked');
    reboot();
    expect(await check()).toBe('current');
  });

  it('is not confused with an unsynced tail that a power cut discarded', async () => {
    reboot();
    expect(await check()).toBe('current');
  });
});

describe('a slow read of the WAL', () => {
  const stopped = stoppedState({ kind: 'conditionFailed', override: 'echo >cleared' });
  let gate: { resolve(): void; reject(error: Error): void };
  async function plan(change: Partial<ObservedState> = {}) {
    const facts = observed({ ...stopped, peers: [peer(0), peer(1)], ...change });
    const results = await checks.observe(node.spec, facts, node.etcd.observation(), undefined);
    return planHeal({ ...facts, ...results });
  }
  beforeEach(async () => {
    const database = { kind: 'accepted' } as const;
    vi.spyOn(DatabaseCheck.prototype, 'observe').mockResolvedValue(database);
    onTestFinished(() => void vi.restoreAllMocks());
    const opened = new Promise<void>((resolve, reject) => {
      gate = { resolve, reject };
    });
    const checksums = tracker.checksums.bind(tracker);
    vi.spyOn(tracker, 'checksums').mockImplementation((dataDir) => opened.then(() => checksums(dataDir)));
    node.blockingSleepMs = Number.POSITIVE_INFINITY;
    onRead.mockClear();
    await checks.checkDisk(node.spec, undefined);
    node.blockingSleepMs = 0;
    await vi.waitFor(() => expect(tracker.checksums).toHaveBeenCalled());
  });

  it('continues in the background, while the plan shows the wait and how to skip it', async () => {
    expect(await plan()).toMatchObject({
      decision: undefined,
      waiting: [{ rule: 'startEtcd', evidence: { check: 'wal', override: 'echo >cleared' } }],
    });
    gate.resolve();
    await vi.waitFor(() => expect(onRead).toHaveBeenCalled());
    expect((await plan()).decision?.step.kind, 'the comparison with the cluster').toBe('checkDisk');
    expect(await check('4')).toBe('behind');
    expect(tracker.checksums).toHaveBeenCalledOnce();
  });

  it('permits the start in the next observation if there is no quorum to compare the log with', async () => {
    gate.resolve();
    await vi.waitFor(() => expect(onRead).toHaveBeenCalled());
    const cluster = { kind: 'unknown', why: '', responding: 0 } as const;
    expect((await plan({ cluster })).decision?.step.kind).toBe('startEtcd');
  });

  it('fails the next check if it fails', async () => {
    gate.reject(new FileError('read', '', 'EIO', ''));
    await vi.waitFor(() => expect(onRead).toHaveBeenCalled());
    vi.mocked(tracker.checksums).mockRestore();
    expect((await plan()).decision?.step.kind).toBe('checkDisk');
    await expect(checks.checkDisk(node.spec, undefined)).rejects.toThrow(FileError);
    expect(await check()).toBe('current');
  });

  it('does not count for a WAL that has changed since', async () => {
    gate.resolve();
    await vi.waitFor(() => expect(onRead).toHaveBeenCalled());
    await rewrite('ab');
    expect(await observe('3')).toBe('unchecked');
    expect(await check('3')).toBe('behind');
  });
});
