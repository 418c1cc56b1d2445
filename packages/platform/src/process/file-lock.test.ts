import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { removeTranspiledSources, runChildProgram } from '../testing/child-program.js';
import { fileHandlePrototype } from '../testing/file-handles.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { acquireLock, LockedError, lockHolder } from './file-lock.js';
import * as processes from './processes.js';
import { processIdentity } from './processes.js';

afterAll(removeTranspiledSources);

const holder = `
  import { acquireLock } from './process/file-lock.js';
  const lock = await acquireLock(process.argv[2], 'bootstrap of etcd-cluster');
  console.log('held');
  setInterval(() => undefined, 1000);
`;

test("acquiring a lock held by another process fails with the holder's PID, time and purpose", async () => {
  const path = join(temporaryDirectory(), 'lock');
  const beforeMs = Date.now();
  const child = runChildProgram(holder, [path]);
  await child.line();
  const error = await acquireLock(path, 'mine').catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(LockedError);
  expect(error).toMatchObject({ path, holderPid: child.pid, purpose: 'bootstrap of etcd-cluster' });
  expect((error as LockedError).since.getTime()).toBeGreaterThanOrEqual(beforeMs);
  expect((error as LockedError).since.getTime()).toBeLessThanOrEqual(Date.now());
});

test('lockHolder reports the holder without creating files that could block an acquirer', async () => {
  const directory = temporaryDirectory();
  const path = join(directory, 'lock');
  expect(await lockHolder(join(directory, 'nowhere', 'lock'))).toBeUndefined();
  expect(await lockHolder(path)).toBeUndefined();
  expect(readdirSync(directory)).toEqual([]);
  const beforeMs = Date.now();
  const lock = await acquireLock(path, 'mine');
  const holder = await lockHolder(path);
  expect(holder).toMatchObject({ pid: process.pid, purpose: 'mine' });
  expect(holder!.since.getTime()).toBeGreaterThanOrEqual(beforeMs);
  expect(holder!.since.getTime()).toBeLessThanOrEqual(Date.now());
  await lock.release();
  expect(await lockHolder(path)).toBeUndefined();
  expect(readdirSync(directory)).toEqual(['lock.1']);
});

test('lockHolder reports no holder after a kill, and fails on an unrecognized lock file', async () => {
  const path = join(temporaryDirectory(), 'lock');
  const child = runChildProgram(holder, [path]);
  await child.line();
  expect(await lockHolder(path)).toMatchObject({ pid: child.pid });
  await child.kill();
  expect(await lockHolder(path)).toBeUndefined();
  writeFileSync(`${path}.9`, 'precious');
  await expect(lockHolder(path)).rejects.toMatchObject({ name: 'FileError', code: 'EBADMSG' });
});

test('the lock of a killed process can be acquired immediately, without cleanup', async () => {
  const path = join(temporaryDirectory(), 'lock');
  const child = runChildProgram(holder, [path]);
  await child.line();
  await child.kill();
  const lock = await acquireLock(path, 'mine');
  await expect(acquireLock(path, 'again')).rejects.toMatchObject({
    holderPid: process.pid,
    purpose: 'mine',
  });
  await lock.release();
});

test('a released lock can be reacquired, and a repeated release does not affect the new holder', async () => {
  const directory = temporaryDirectory();
  const path = join(directory, 'lock');
  const first = await acquireLock(path, 'first');
  await first.release();
  const second = await acquireLock(path, 'second');
  await first.release();
  await expect(acquireLock(path, 'third')).rejects.toThrow('(second)');
  await second.release();
  expect(readdirSync(directory)).toHaveLength(1);
});

test('a lock from before a reboot or with a reused PID is stale', async () => {
  const directory = temporaryDirectory();
  const self = await processIdentity(process.pid);
  if (self.kind === 'gone') {
    throw new Error('expected the process to be running');
  }
  const { identity } = self;
  const stale = [
    { ...identity, bootId: 'earlier' },
    { ...identity, startTicks: identity.startTicks - 1 },
  ];
  for (const [index, holder] of stale.entries()) {
    const path = join(directory, `lock-${index}`);
    const content = { holder, since: new Date().toISOString(), purpose: 'x', released: false };
    writeFileSync(`${path}.3`, JSON.stringify(content));
    const lock = await acquireLock(path, 'mine');
    expect(JSON.parse(readFileSync(`${path}.4`, 'utf8')).purpose).toBe('mine');
    await lock.release();
  }
});

test('an unrecognized lock file is reported and left unchanged', async () => {
  const path = join(temporaryDirectory(), 'lock');
  writeFileSync(`${path}.1`, 'precious');
  await expect(acquireLock(path, 'mine')).rejects.toMatchObject({ name: 'FileError', code: 'EBADMSG' });
  expect(readFileSync(`${path}.1`, 'utf8')).toBe('precious');
});

test('exactly one of several concurrent callers acquires a stale lock', async () => {
  const directory = temporaryDirectory();
  const holder = { pid: 1, startTicks: 1, bootId: 'earlier' };
  const content = JSON.stringify({ holder, since: new Date().toISOString(), purpose: 'x', released: false });
  for (let round = 0; round < 40; round += 1) {
    const path = join(directory, `lock-${round}`);
    writeFileSync(`${path}.1`, content);
    const contenders = Array.from({ length: 8 }, async (_, number) => acquireLock(path, `taker ${number}`));
    const outcomes = await Promise.allSettled(contenders);
    expect(outcomes.filter((outcome) => outcome.status === 'fulfilled')).toHaveLength(1);
    for (const outcome of outcomes) {
      expect(outcome.status === 'fulfilled' || outcome.reason instanceof LockedError).toBe(true);
    }
  }
});

test('competing processes never hold the lock at the same time, even if holders are killed', async () => {
  const directory = temporaryDirectory();
  mkdirSync(join(directory, 'arena'));
  // Each holder claims the witness file. An existing claim by a live process means that two processes hold the lock.
  const contender = `
    import { readFileSync, unlinkSync, writeFileSync } from 'node:fs';
    import { acquireLock, LockedError, lockHolder } from './process/file-lock.js';
    import { processIdentity } from './process/processes.js';
    const [, , lockPath, witness, rounds] = process.argv;
    let taken = 0;
    while (taken < Number(rounds)) {
      let lock;
      try { lock = await acquireLock(lockPath, 'fight'); }
      catch (error) {
        if (!(error instanceof LockedError)) { console.log('ERROR ' + error.message); process.exit(); }
        continue;
      }
      try { writeFileSync(witness, String(process.pid), { flag: 'wx' }); }
      catch {
        const owner = Number(readFileSync(witness, 'utf8'));
        // Not kill(pid, 0): it also finds the zombie of a killed holder.
        const alive = (await processIdentity(owner)).kind === 'running';
        if (alive) { console.log('TWO HOLDERS'); process.exit(); }
        writeFileSync(witness, String(process.pid));
      }
      taken += 1;
      await new Promise((resolve) => setTimeout(resolve, Math.random() * 3));
      if (Math.random() < 0.15) process.kill(process.pid, 'SIGKILL');
      if (readFileSync(witness, 'utf8') !== String(process.pid)) { console.log('TWO HOLDERS'); process.exit(); }
      unlinkSync(witness);
      await lock.release();
    }
    console.log('done');
  `;
  const verdicts: string[] = [];
  const contend = async () => {
    for (let round = 0; round < 4; round += 1) {
      const child = runChildProgram(contender, [
        join(directory, 'arena', 'lock'),
        join(directory, 'witness'),
        '12',
      ]);
      const line = await child.line().catch(() => 'killed');
      verdicts.push(line);
      await child.kill();
    }
  };
  await Promise.all([contend(), contend(), contend(), contend()]);
  expect(verdicts.filter((line) => line !== 'done' && line !== 'killed')).toEqual([]);
  expect(verdicts).toContain('killed');
});

function writeLock(path: string, pid: number, bootId: string): void {
  const holder = { pid, startTicks: 0, bootId };
  writeFileSync(path, JSON.stringify({ holder, since: new Date(), purpose: 'other', released: false }));
}

test('only the highest number counts, and a holder that is known only by its PID keeps the lock while it runs', async () => {
  const directory = temporaryDirectory();
  const path = join(directory, 'lock');
  for (const name of ['lock.9', 'lock.old', 'pack.11'])
    writeLock(join(directory, name), process.pid, 'earlier');
  writeLock(`${path}.10`, process.pid, 'unknown');
  await expect(acquireLock(path, 'mine')).rejects.toThrow(LockedError);
  writeLock(`${path}.10`, 99_999_999, 'unknown');
  expect((await acquireLock(path, 'mine')).number).toBe(11);
  expect(readdirSync(directory).sort()).toEqual(['lock.11', 'lock.old', 'pack.11']);
});

test.each([2, 3])(
  'a caller yields if number %i is acquired while it inspects the stale number 1',
  async (number) => {
    const directory = temporaryDirectory();
    const path = join(directory, 'lock');
    writeLock(`${path}.1`, process.pid, 'earlier');
    const inspection = vi.spyOn(processes, 'isSameProcess').mockImplementationOnce(async () => {
      writeLock(`${path}.${number}`, process.pid, 'unknown');
      return false;
    });
    onTestFinished(() => inspection.mockRestore());
    await expect(acquireLock(path, 'mine')).rejects.toMatchObject({ purpose: 'other' });
    expect(readdirSync(directory).sort()).toEqual(['lock.1', `lock.${number}`]);
  },
);

test('a failed release keeps the lock and fails for every caller, and a retry frees the lock', async () => {
  const path = join(temporaryDirectory(), 'lock');
  const lock = await acquireLock(path, 'mine');
  const diskFull = Object.assign(new Error('no space left'), { code: 'ENOSPC' });
  vi.spyOn(await fileHandlePrototype(), 'sync').mockRejectedValueOnce(diskFull);
  const results = await Promise.allSettled([lock.release(), lock.release()]);
  expect(await lockHolder(path)).toMatchObject({ purpose: 'mine' });
  await lock.release();
  expect(await lockHolder(path)).toBeUndefined();
  expect(results.map(({ status }) => status)).toEqual(['rejected', 'rejected']);
});
