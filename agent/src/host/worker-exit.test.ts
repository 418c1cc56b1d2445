/** Runs the real database worker with an `exit` listener that outlasts the test, which imitates a deadlock in Node.js. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import {
  currentBootId,
  databaseCheckKillSeconds,
  databaseCheckPaths,
  renderUnitScript,
} from '@etcd-agent/platform';
import { buildSync } from 'esbuild';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { databaseBytes } from '../backup/testing/data-files.js';
import { checkDatabaseFile } from '../member/data/check-database-file.js';
import { databasePath } from '../member/data/read-database.js';
import { crashRestartBlocker } from '../member/service/crash-restart.js';
import { workerCommand } from './worker-process.js';

/** A caller that waits for the exit gets the same verdict once it kills the worker, so the test must expire earlier. */
const timeout = (databaseCheckKillSeconds - 5) * 1_000;

const pageBytes = 4_096;

let directory: string;
beforeAll(() => {
  const { argv } = process;
  directory = mkdtempSync(join(tmpdir(), 'worker-exit-'));
  const outfile = join(directory, 'worker.cjs');
  const js = `require('node:fs').writeFileSync(${JSON.stringify(join(directory, 'pid'))}, String(process.pid));
    process.on('exit', () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${2 * timeout}));`;
  const entryPoints = [join(import.meta.dirname, '../database-worker.ts')];
  buildSync({ entryPoints, outfile, banner: { js }, bundle: true, platform: 'node', logLevel: 'error' });
  process.argv = [process.execPath, outfile];
  return () => {
    process.argv = argv;
    rmSync(directory, { recursive: true });
  };
});

/** A member that has crashed on a verified disk. Its database is damaged, and too large for a check without a worker. */
async function crashedMember() {
  const home = mkdtempSync(join(directory, 'member-'));
  const unit = {
    binary: '/bin/true',
    environmentFile: join(home, 'etcd.conf'),
    dataDir: join(home, 'data'),
    firstStartPermitFile: join(home, 'permit'),
    diskVerifiedFile: join(home, 'cleared'),
    databaseCheckCommand: workerCommand('database'),
  };
  const database = databasePath(unit.dataDir);
  const files = {
    [database]: Buffer.concat([databaseBytes()], 5 * 1024 ** 2).fill(0, 2 * pageBytes),
    [join(unit.dataDir, 'member/wal/0000000000000000-0000000000000000.wal')]: 'log',
    [unit.diskVerifiedFile]: `${await currentBootId()}\n`,
    [databaseCheckPaths(unit.diskVerifiedFile).due]: '',
  };
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
  }
  rmSync(join(directory, 'pid'), { force: true });
  return { unit, database };
}

/** A zombie also has an entry in /proc. */
async function expectWorkerReaped(): Promise<void> {
  const pid = readFileSync(join(directory, 'pid'), 'utf8');
  await vi.waitFor(() => expect(existsSync(`/proc/${pid}`)).toBe(false), { timeout });
}

describe('if a worker hangs in its exit', { timeout }, () => {
  test('the agent gets its result', async () => {
    const { database } = await crashedMember();
    expect(await checkDatabaseFile(database)).toMatchObject({ kind: 'damaged' });
    await expectWorkerReaped();
  });

  test('the process service manager gets its verdict', async () => {
    const { unit } = await crashedMember();
    expect(await crashRestartBlocker(unit)).toContain('the database is damaged');
    await expectWorkerReaped();
  });

  // The worker of the start hook changes its user, which requires root.
  describe.runIf(process.getuid?.() === 0).each(['sh', 'bash'])('the start hook in %s', (shell) => {
    /** The agent counts as running, and ends a wait at once without verifying the disk. */
    async function runHook(unit: Awaited<ReturnType<typeof crashedMember>>['unit']) {
      const script = `systemctl() { echo ActiveState=active; }
        sleep() { rm "$blocked"; }
        ${renderUnitScript(unit)}`;
      const hook = spawn(shell, ['-c', script, 'sh', 'wait'], { stdio: ['ignore', 'ignore', 'pipe'] });
      const [stderr, [code]] = await Promise.all([hook.stderr.toArray(), once(hook, 'exit')]);
      await expectWorkerReaped();
      return { code, stderr: stderr.join('') };
    }

    test('refuses a damaged database', async () => {
      const { unit } = await crashedMember();
      expect(await runHook(unit)).toEqual({ code: 1, stderr: '' });
      expect(existsSync(unit.diskVerifiedFile)).toBe(false);
    });

    test('records any other verdict and lets etcd start', async () => {
      const { unit, database } = await crashedMember();
      rmSync(database);
      expect(await runHook(unit)).toEqual({ code: 0, stderr: '' });
      const verdict = readFileSync(databaseCheckPaths(unit.diskVerifiedFile).verdict, 'utf8');
      expect(JSON.parse(verdict)).toEqual({ kind: 'unknown', reason: expect.stringContaining('ENOENT') });
    });
  });
});
