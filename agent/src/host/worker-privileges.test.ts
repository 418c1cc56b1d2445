/** Runs real worker processes, whose program reports its privileges. */
import { lchownSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nobodyUser, setSymlinkGuard } from '@etcd-agent/platform';
import { buildSync } from 'esbuild';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import * as z from 'zod';
import { guardSymlinks } from './guard-symlinks.js';
import { ResidentWorker, runInWorker } from './worker-process.js';

const program = `
  import { isSafeLinkTarget } from '@etcd-agent/platform';
  import { serveJob, serveRequests } from './worker-process.js';
  const report = async ({ link }) => link
    ? { follows: await isSafeLinkTarget(link, '/') }
    : { uid: process.getuid(), groups: process.getgroups() };
  (process.send ? serveRequests : serveJob)(report);
`;
const timeoutMs = 60_000;
const options = {
  resultSchema: z.unknown(),
  timeoutMs,
  signal: new AbortController().signal,
  onNoResult: (exit: unknown) => exit,
};

describe.runIf(process.getuid?.() === 0)('a worker', () => {
  let directory: string;
  beforeAll(() => {
    const { argv } = process;
    directory = mkdtempSync(join(tmpdir(), 'worker-'));
    const outfile = join(directory, 'worker.cjs');
    const stdin = { contents: program, resolveDir: import.meta.dirname };
    buildSync({ stdin, outfile, bundle: true, platform: 'node', logLevel: 'error' });
    process.argv = [process.execPath, outfile];
    return () => {
      process.argv = argv;
      rmSync(directory, { recursive: true });
    };
  });

  test("has the agent's symlink guard", async () => {
    const link = join(directory, 'link');
    symlinkSync('/', link);
    lchownSync(link, nobodyUser.owner.uid, 0);
    guardSymlinks({ etcdUser: nobodyUser.name, trustedDirectories: [] });
    const resident = new ResidentWorker('archive');
    onTestFinished(() => {
      resident.kill();
      guardSymlinks({ etcdUser: '', trustedDirectories: [] });
      setSymlinkGuard(undefined);
    });
    expect(await runInWorker('history', { link }, options)).toEqual({ follows: false });
    expect(await resident.request({ link }, timeoutMs)).toEqual({ follows: false });
  });

  test('runs its job as the requested user', async () => {
    const runAs = { uid: 77, gid: 78 };
    expect(await runInWorker('database', { runAs }, options)).toEqual({ uid: 77, groups: [78] });
  });
});
