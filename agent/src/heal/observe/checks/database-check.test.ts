import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DatabaseVerdict } from '@etcd-agent/etcd';
import { damageOverrideFile, linuxFiles, silentLogger, systemClock } from '@etcd-agent/platform';
import { expect, onTestFinished, test, vi } from 'vitest';
import { checkDatabaseFile } from '../../../member/data/check-database-file.js';
import { databasePath } from '../../../member/data/read-database.js';
import { planHeal } from '../../plan/plan-heal.js';
import { observed } from '../../plan/testdata/observed-states.js';
import { DatabaseCheck } from './database-check.js';

const stopped = { ...observed().service, kind: 'conditionFailed' } as const;

function setUp(check: (path: string) => Promise<DatabaseVerdict>) {
  const dir = mkdtempSync(join(tmpdir(), 'database check-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  mkdirSync(join(dir, 'member', 'snap'), { recursive: true });
  writeFileSync(databasePath(dir), 'first');
  const clock = { ...systemClock };
  const host = {
    files: linuxFiles,
    clock,
    log: silentLogger,
    paths: { diskVerified: join(dir, 'cleared') },
    services: { kind: 'process' },
    database: { check },
  };
  const onDoubt = vi.fn();
  return { dir, clock, onDoubt, database: new DatabaseCheck(host as never, { onVerdict() {}, onDoubt }) };
}

test('a verdict lasts until the file changes, and an override until the file is sound', async () => {
  const check = vi
    .fn()
    .mockResolvedValueOnce({ kind: 'damaged', reason: 'page 5' })
    .mockResolvedValue({ kind: 'sound', warnings: [] });
  const { dir, database } = setUp(check);
  const facts = await database.run(dir, 60_000);
  if (facts.kind !== 'damaged') expect.unreachable(facts.kind);
  execFileSync('sh', ['-c', facts.override]);
  expect(await database.run(dir, 60_000)).toMatchObject({ kind: 'overridden' });
  writeFileSync(databasePath(dir), 'replaced');
  expect(await database.observe(dir, stopped, undefined)).toEqual({ kind: 'notChecked' });
  expect(await database.run(dir, 60_000)).toEqual({ kind: 'accepted' });
  expect(existsSync(damageOverrideFile(dir))).toBe(false);
});

test('an override is reported while etcd runs, until its file is deleted', async () => {
  const { dir, database } = setUp(checkDatabaseFile);
  writeFileSync(damageOverrideFile(dir), '');
  const facts = await database.observe(dir, observed().service, 7);
  expect(planHeal(observed({ database: facts })).waiting).toMatchObject([{ rule: 'damagedDatabase' }]);
  rmSync(damageOverrideFile(dir));
  expect(await database.observe(dir, observed().service, 7)).toBeUndefined();
});

test('an unknown verdict allows the start, and the member is then compared with the others', async () => {
  const { dir, database, onDoubt } = setUp(checkDatabaseFile);
  expect(await database.run(dir, 60_000)).toEqual({
    kind: 'accepted',
    doubt: expect.stringContaining('header'),
  });
  await database.observe(dir, observed().service, 7);
  expect(onDoubt).toHaveBeenCalledOnce();
});

test.each([
  ['{"kind":"sound","warnings":[]}', 0],
  ['{"kind":"sound","warnings":["revision 4 is missing"]}', 1],
  ['', 1],
])("the service manager's verdict %j causes %i comparisons", async (verdict, count) => {
  const { dir, database, onDoubt } = setUp(checkDatabaseFile);
  writeFileSync(join(dir, 'database-verdict'), verdict);
  for (const pid of [7, 8]) await database.observe(dir, observed().service, pid);
  expect(onDoubt).toHaveBeenCalledTimes(count);
});

test('a database that another process has locked is not read', async () => {
  const path = databasePath(setUp(checkDatabaseFile).dir);
  const holder = spawn('flock', [path, 'sh', '-c', 'echo; cat']);
  onTestFinished(() => void holder.stdin.end());
  await once(holder.stdout, 'data');
  expect(await checkDatabaseFile(path)).toEqual({
    kind: 'unknown',
    reason: `another process has ${path} open`,
  });
});

test('a database is accepted only after its check has finished, and only until etcd has run on it', async () => {
  let finish = (_verdict: DatabaseVerdict) => {};
  const { dir, database } = setUp(
    () =>
      new Promise((resolve) => {
        finish = resolve;
      }),
  );
  const state = async () => (await database.observe(dir, stopped, undefined))?.kind;
  expect(await state()).toBe('notChecked');
  await database.run(dir, 0);
  expect(await state()).toBe('checking');
  finish({ kind: 'unknown', reason: 'timeout' });
  await database.run(dir, 60_000);
  expect(await state()).toBe('accepted');
  await database.observe(dir, observed().service, 7);
  expect(await state()).toBe('notChecked');
});

test("the operator's override is kept while the database is damaged", async () => {
  const { dir, database } = setUp(async () => ({ kind: 'damaged', reason: 'page 5' }));
  writeFileSync(damageOverrideFile(dir), '');
  await database.run(dir, 60_000);
  expect(await database.observe(dir, stopped, undefined)).toMatchObject({ kind: 'overridden' });
});

test('the damage of a database that a recovery has replaced is not reported when etcd starts', async () => {
  const { dir, database, onDoubt } = setUp(async () => ({ kind: 'damaged', reason: 'page 5' }));
  await database.run(dir, 60_000);
  await database.forgetReplacedData();
  await database.observe(dir, observed().service, 7);
  expect(onDoubt).not.toHaveBeenCalled();
});

test('a bad block is read again every 30 s, and its verdict lasts until a check is conclusive', async () => {
  const badBlock = { kind: 'damaged', reason: 'EIO', hasBadBlock: true } as const;
  const pending: ((verdict: DatabaseVerdict) => void)[] = [];
  const check = vi.fn(() => new Promise<DatabaseVerdict>((resolve) => pending.push(resolve)));
  const { dir, clock, database } = setUp(check.mockResolvedValueOnce(badBlock));
  let nowMs = 0;
  clock.monotonicMs = () => nowMs;
  const state = async () => (await database.observe(dir, stopped, undefined))?.kind;
  await database.run(dir, 60_000);
  const verdicts: DatabaseVerdict[] = [
    badBlock,
    { kind: 'unknown', reason: 'timeout' },
    { kind: 'sound', warnings: [] },
  ];
  for (const verdict of verdicts) {
    nowMs += 29_000;
    expect([await state(), pending.length]).toEqual(['damaged', 0]);
    nowMs += 1_000;
    expect([await state(), await state(), pending.length]).toEqual(['damaged', 'damaged', 1]);
    expect(await database.run(dir, 0)).toMatchObject({ kind: 'damaged' });
    pending.pop()!(verdict);
    await new Promise(setImmediate);
  }
  await expect.poll(state).toBe('accepted');
  nowMs += 60_000;
  expect([await state(), pending.length]).toEqual(['accepted', 0]);
});
