/** Tests that the state directory is private, existing state is never overwritten, and corrupt files are rejected. */
import { writeFileSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';
import { importStateAdvice, refusalAdvice } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { localDisk } from '../../base/local-disk.js';
import { certifiedCluster, testDirectory } from '../../testing/certified-cluster.js';
import { MemoryStateDir } from './memory-state.js';
import { commitFile, StateDir } from './state-dir.js';

const tempDirs: string[] = [];
async function scratch(): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'state-dir-'));
  tempDirs.push(dir);
  return dir;
}
afterAll(() => Promise.all(tempDirs.map((dir) => rm(dir, { recursive: true, force: true }))));

async function failure(act: Promise<unknown>): Promise<Failure> {
  const outcome = await act.then(
    () => 'no failure',
    (error: unknown) => error,
  );
  if (outcome instanceof Failure) return outcome;
  throw new Error(String(outcome));
}

const modeOf = async (path: string) => ((await stat(path)).mode & 0o777).toString(8);

describe('a state directory', () => {
  it('and all its files are private, regardless of the umask', async () => {
    const before = process.umask(0);
    try {
      const dir = join(await scratch(), 'state');
      const { state } = await StateDir.create(dir, 'test');
      await state.makeDirectory('ca');
      await state.write('x', 'ca', 'key.pem');
      await state.append('y', 'audit.jsonl');
      await state.writeJson({}, 'bootstrap.json');
      expect(await modeOf(dir)).toBe('700');
      expect(await modeOf(join(dir, 'ca'))).toBe('700');
      for (const name of ['ca/key.pem', 'audit.jsonl', 'bootstrap.json'])
        expect(await modeOf(join(dir, name))).toBe('600');
    } finally {
      process.umask(before);
    }
  });

  it.each([
    ['755', '755'],
    ['770', '750'],
    ['757', '755'],
  ])('that exists with mode %s loses only the write access of other users', async (before, after) => {
    const dir = await scratch();
    await chmod(dir, before);
    await StateDir.create(dir, 'test');
    expect(await modeOf(dir)).toBe(after);
  });

  it('can be the root of a new file system', async () => {
    const dir = await scratch();
    await mkdir(join(dir, 'lost+found'));
    await StateDir.create(dir, 'test');
    expect(await readdir(dir)).toEqual(['lock.1', 'lost+found']);
  });

  it.each(['ca', 'etcd'])(
    "is refused and left unchanged if it contains another program's %s directory",
    async (name) => {
      const dir = await scratch();
      await mkdir(join(dir, name));
      expect((await failure(StateDir.create(dir, 'test'))).exitCode).toBe(6);
      expect(await readdir(dir)).toEqual([name]);
    },
  );

  it('is refused and left unchanged if it contains other files', async () => {
    const dir = await scratch();
    await writeFile(join(dir, 'thesis.tex'), 'years of work');
    const { exitCode, parts } = await failure(StateDir.create(dir, 'test'));
    expect([exitCode, parts.what]).toEqual([6, `${dir} is not an empty directory`]);
    expect(await readdir(dir)).toEqual(['thesis.tex']);
  });

  it('is refused if it already contains a cluster, so that CA keys are never overwritten', async () => {
    const dir = await scratch();
    await writeFile(join(dir, 'cluster.yaml'), 'name: c1\n');
    await mkdir(join(dir, 'ca'));
    const { exitCode, parts } = await failure(StateDir.create(dir, 'test'));
    expect([exitCode, parts.what]).toEqual([6, `${dir} already contains cluster state`]);
  });

  it('is refused if the path is a file', async () => {
    const file = join(await scratch(), 'file');
    await writeFile(file, '');
    expect((await failure(StateDir.create(file, 'test'))).exitCode).toBe(6);
  });

  it('is reused after an interrupted init, whose files are moved aside', async () => {
    const dir = await scratch();
    await (await StateDir.create(dir, 'interrupted')).lock.release();
    await mkdir(join(dir, 'ca'));
    await writeFile(join(dir, 'ca', 'etcd-root-ca-key.pem'), 'half');
    await StateDir.create(dir, 'test');
    const [aside, ...more] = (await readdir(dir)).filter((name) => name !== 'lock.2');
    expect(more).toEqual([]);
    expect(aside).toMatch(/^unfinished-/);
    expect(await readFile(join(dir, aside!, 'ca', 'etcd-root-ca-key.pem'), 'utf8')).toBe('half');
  });

  it.each(['.bashrc', '.lock.notes', '.cluster.yaml.swp'])(
    'is refused and keeps its mode if it contains only %s',
    async (name) => {
      const dir = await scratch();
      await chmod(dir, 0o755);
      await writeFile(join(dir, name), '');
      expect((await failure(StateDir.create(dir, 'test'))).exitCode).toBe(6);
      expect([await modeOf(dir), await readdir(dir)]).toEqual(['755', [name]]);
    },
  );

  it('is created by one of two concurrent inits, and the second reports the lock holder', async () => {
    const dir = join(await scratch(), 'state');
    const first = await StateDir.create(dir, 'coordinator init');
    await first.state.makeDirectory('ca');
    const { exitCode, parts } = await failure(StateDir.create(dir, 'coordinator init'));
    expect([exitCode, parts.what]).toEqual([
      6,
      `another coordinator (process ${process.pid}: coordinator init) is changing ${dir}`,
    ]);
    expect(await readdir(dir)).toEqual(['ca', 'lock.1']);
    await first.lock.release();
  });

  it('is claimed by exactly one of several concurrent inits after an interrupted one', async () => {
    const dir = await scratch();
    await (await StateDir.create(dir, 'interrupted')).lock.release();
    await mkdir(join(dir, 'ca'));
    await writeFile(join(dir, 'ca', 'etcd-root-ca-key.pem'), 'half');
    const outcomes = await Promise.allSettled(
      Array.from({ length: 8 }, () => StateDir.create(dir, 'coordinator init')),
    );
    expect(outcomes.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
    for (const outcome of outcomes)
      if (outcome.status === 'rejected') expect(outcome.reason).toMatchObject({ exitCode: 6 });
  });

  it('that does not exist is a usage error that suggests init or --state', async () => {
    const { exitCode, parts } = await failure(StateDir.open('/nowhere/state'));
    expect(exitCode).toBe(2);
    expect(parts.what).toContain('/nowhere/state');
    expect(parts.next).toMatch(/coordinator apply -f .*\n.*--state DIR/);
  });

  it('reports a corrupt record instead of using it', async () => {
    const dir = await scratch();
    const { state } = await StateDir.create(dir, 'test');
    for (const text of ['', '{', '{"a": 1}', '{"a": "x", "b": 1}']) {
      await state.write(text, 'bootstrap.json');
      const { exitCode, parts } = await failure(
        state.json(z.strictObject({ a: z.string() }), 'bootstrap.json'),
      );
      expect(exitCode).toBe(1);
      expect(parts.what).toContain(`${dir}/bootstrap.json`);
      expect(parts).toMatchObject({
        cause: 'the file was corrupted or modified outside the coordinator',
        next: expect.stringContaining(`restore it from a backup, or ${importStateAdvice}`),
      });
    }
  });

  it('is locked by one coordinator at a time, and the second reports the lock holder', async () => {
    const { state, lock } = await StateDir.create(await scratch(), 'coordinator bootstrap');
    const { exitCode, parts } = await failure(state.lock('coordinator token'));
    expect(exitCode).toBe(6);
    expect(parts.what).toContain(`process ${process.pid}: coordinator bootstrap`);
    await lock.release();
    await (await state.lock('coordinator token')).release();
  });

  describe('during a confirmation prompt', () => {
    const prompted = async (duringPrompt: (state: StateDir) => unknown) => {
      const { state, lock } = await StateDir.create(await scratch(), 'coordinator restore');
      await state.makeDirectory('nodes');
      const answer = lock.whilePrompting(async () => {
        await duringPrompt(state);
        return 'yes';
      });
      return { state, lock, answer };
    };

    it('is unlocked, and is locked again after the answer', async () => {
      const { state, lock, answer } = await prompted(async (shared) => {
        const other = await shared.lock('coordinator snapshot save');
        await shared.writeJson([], 'snapshots.json');
        await other.release();
      });
      expect(await answer).toBe('yes');
      expect((await failure(state.lock('coordinator token'))).exitCode).toBe(6);
      await lock.release();
      await (await state.lock('coordinator token')).release();
    });

    it('rejects the confirmation if another command has changed the directory in the meantime', async () => {
      for (const parts of [['bootstrap.json'], ['cluster.yaml'], ['nodes', 'etcd3.json']]) {
        const { state, lock, answer } = await prompted((shared) => shared.write('{}', ...parts));
        expect((await failure(answer)).parts).toMatchObject({
          exit: 'refused',
          ...refusalAdvice.changedConcurrently(),
        });
        await lock.release();
        await (await state.lock('coordinator token')).release();
      }
    });

    it('rejects the confirmation if another command still holds the lock, and leaves that lock intact', async () => {
      const { state, lock, answer } = await prompted((shared) => shared.lock('coordinator defrag'));
      expect((await failure(answer)).parts.what).toContain('coordinator defrag');
      await lock.release();
      expect((await failure(state.lock('coordinator token'))).exitCode).toBe(6);
    });
  });
});

describe('concurrent changes', () => {
  it('a draft writes nothing if one of its files has changed since its first edit', async () => {
    const state = new MemoryStateDir('state', { a: 'old', b: 'old' });
    const draft = state.draft();
    await draft.remove('a');
    await draft.write('first', 'b');
    await state.write('concurrent', 'b');
    await draft.write('second', 'b');
    await expect(draft.commit()).rejects.toThrow('another command has changed');
    expect([await state.text('a'), await state.text('b')]).toEqual(['old', 'concurrent']);
    await state.write('old', 'b');
    await draft.commit();
    await draft.commit();
    expect([await state.names(), await state.text('b')]).toEqual([['b'], 'second']);
  });

  it('a pending commit is completed only under the lock, which is released after a failure', async () => {
    const { state } = await certifiedCluster();
    const interrupted = state.whileLocked('test', async () => {
      await state.writeJson([{ path: 'a', text: 'new' }], commitFile);
      await expect(StateDir.openWithoutLock(state.path)).rejects.toThrow('incomplete');
      expect(await (await StateDir.open(state.path)).text('a')).toBeUndefined();
      throw new Error('power cut');
    });
    await expect(interrupted).rejects.toThrow('power cut');
    expect(await (await StateDir.open(state.path)).text('a')).toBe('new');
  });

  it.each(['cluster.yaml', 'bootstrap.json', 'nodes/n0.json', 'tokens/n0.json'])(
    'a write to %s voids a confirmation',
    async (file) => {
      const { state } = await certifiedCluster();
      await state.makeDirectory('tokens');
      await expect(
        state.whileLocked('test', (lock) => lock.whilePrompting(() => state.write('changed', file))),
      ).rejects.toThrow('waiting for confirmation');
    },
  );
});

it('an init that loses the race for the directory keeps the new CAs and releases its lock', async () => {
  const path = testDirectory();
  const { acquireLock } = localDisk;
  const spy = vi.spyOn(localDisk, 'acquireLock').mockImplementationOnce((file, purpose) => {
    for (const name of ['ca', 'cluster.yaml']) writeFileSync(join(path, name), 'other');
    return acquireLock(file, purpose);
  });
  onTestFinished(() => spy.mockRestore());
  await expect(StateDir.create(path, 'test')).rejects.toThrow('already contains');
  const state = await StateDir.openWithoutLock(path);
  expect(await state.whileLocked('test', () => state.text('ca'))).toBe('other');
});
