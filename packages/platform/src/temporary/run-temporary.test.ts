import { chownSync, linkSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { processesWithArgument } from '../process/processes.js';
import { minimalEnvironment } from '../process/run-program.js';
import { removeTranspiledSources, runChildProgram } from '../testing/child-program.js';
import { needsRoot } from '../testing/prerequisites.js';
import { eventually, temporaryDirectory } from '../testing/scratch.js';
import { runTemporaryProgram } from './run-temporary.js';
import type { LauncherConfig, SharedPaths, TemporaryProgram } from './temporary-program.js';
import { parseExitStatus, renderTemporaryUnit } from './temporary-unit-file.js';

afterAll(removeTranspiledSources);

const launcher: LauncherConfig = { serviceManager: 'process', runDir: '/run/etcd-agent', priority: 'normal' };

/** The script receives the shared directory as $1 and the input as $2. */
function shell(script: string, more: Partial<TemporaryProgram> = {}): TemporaryProgram {
  return {
    binary: '/bin/sh',
    args: ({ directory, input }) => ['-c', script, 'sh', directory, input],
    environment: minimalEnvironment,
    timeoutMs: 60_000,
    ...more,
  };
}

test.each([
  ['normal', 0],
  ['low', 10],
] as const)(
  "a program of %s priority is the OOM killer's first choice, and is nicer by %i",
  async (priority, nice) => {
    const { stdout } = await runTemporaryProgram(
      { ...launcher, priority },
      shell('cat /proc/self/oom_score_adj; nice'),
    );
    expect(stdout).toBe(`1000\n${Math.min(19, getPriority() + nice)}\n`);
  },
);

test('a failure of the program differs from a kill, a timeout and a missing binary', async () => {
  const programs = [
    shell('exit 2'),
    shell('kill -9 $$'),
    shell('sleep 600', { timeoutMs: 50 }),
    shell('', { binary: '/missing' }),
  ];
  const results = await Promise.all(programs.map((program) => runTemporaryProgram(launcher, program)));
  expect(results.map(({ kind }) => kind)).toEqual(['exited', 'signalled', 'timedOut', 'notStarted']);
});

test('a program does not outlive a caller that is killed', async () => {
  const marker = temporaryDirectory();
  const caller = runChildProgram(`
    import { runTemporaryProgram } from './temporary/run-temporary.js';
    const args = () => ['-c', 'sleep 100; true', '${marker}'];
    process.on('SIGUSR2', () => console.log('idle'));
    await runTemporaryProgram(${JSON.stringify(launcher)}, { ...${JSON.stringify(shell(''))}, args });
  `);
  await eventually(async () => (await processesWithArgument(marker)).length > 0);
  caller.child.kill('SIGUSR2');
  await caller.line();
  await caller.kill();
  await expect.poll(() => processesWithArgument(marker), { timeout: 20_000 }).toEqual([]);
});

describe.runIf(needsRoot())('as another user', () => {
  const owner = { uid: 65_534, gid: 65_534 };
  const unprivileged: LauncherConfig = { ...launcher, user: { name: 'nobody', owner } };

  function privatePaths(): SharedPaths {
    const parent = temporaryDirectory();
    const paths = { directory: join(parent, 'scratch'), input: join(parent, 'snapshot') };
    mkdirSync(paths.directory);
    writeFileSync(paths.input, 'data', { mode: 0o600 });
    return paths;
  }

  test('a program works below a directory that only root can enter, and cannot change its input', async () => {
    const paths = privatePaths();
    const result = await runTemporaryProgram(
      unprivileged,
      shell('id -u; cat "$2" >"$1/copy"; echo changed >"$2"', paths),
    );
    expect(result.stdout).toBe('65534\n');
    for (const path of [paths.input, join(paths.directory, 'copy')]) {
      expect(readFileSync(path, 'utf8')).toBe('data');
      expect(statSync(path)).toMatchObject({ uid: 0, gid: 0, mode: 0o100600 });
    }
  });

  test.each(['ln -s ../snapshot', 'mkfifo'])('a result created with %s is rejected', async (command) => {
    await expect(
      runTemporaryProgram(unprivileged, shell(`${command} "$1/db"`, privatePaths())),
    ).rejects.toThrow('scratch/db is not a regular file');
  });

  test('a hard-linked database keeps its owner', async () => {
    const { directory, input: database } = privatePaths();
    chownSync(database, owner.uid, owner.gid);
    linkSync(database, join(directory, 'db'));
    await runTemporaryProgram(unprivileged, shell('exit 1', { directory }));
    expect(statSync(database)).toMatchObject(owner);
  });
});

test('an argument cannot add a setting to the unit, or expand a variable or specifier', () => {
  const program = shell('', { args: () => ['"\nUser=root', '$HOME %n\\', ';'] });
  expect(renderTemporaryUnit('name', launcher, program, []).split('\n')).toContain(
    String.raw`ExecStart="-/bin/sh" "\x22\x0aUser=root" "$$HOME %%n\x5c" ";"`,
  );
});

test("systemd's failure to start a program is not reported as the program's exit", () => {
  const kinds = ['exited 1\n', 'killed KILL\n', 'exited 226\n', ' \n'].map(
    (text) => parseExitStatus(text, { stdout: '', stderr: '' })?.kind,
  );
  expect(kinds).toEqual(['exited', 'signalled', 'notStarted', undefined]);
});
