/** Runs real processes. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../testing/scratch.js';

/** Runs a shell command in which `program` executes `body`. */
function run(body: string, command = 'program') {
  const outfile = join(temporaryDirectory(), 'program.cjs');
  const contents = `import { exitNow, flushAndExit, handleImplicitExits } from './exit.js';
    handleImplicitExits();
    ${body}`;
  buildSync({
    stdin: { contents, resolveDir: import.meta.dirname },
    outfile,
    bundle: true,
    platform: 'node',
    tsconfigRaw: {},
  });
  const script = `program() { timeout -s KILL 60 '${process.execPath}' '${outfile}'; }; ${command}`;
  return spawnSync('/bin/sh', ['-c', script], { encoding: 'utf8' });
}

test.each([
  ['a requested exit', 'exitNow(130)', 130, /^$/],
  [
    'an exit without a shell',
    "const { execve } = process; process.execve = (_, ...rest) => execve('/nonexistent', ...rest); exitNow(4)",
    4,
    /^$/,
  ],
  ['an idle event loop', 'process.exitCode = 3', 3, /^$/],
  ['an uncaught error', "throw new Error('planted')", 1, /^Error: planted\n +at /],
  ['an unhandled rejection', "Promise.reject(new Error('planted'))", 1, /^Error: planted\n +at /],
])('%s keeps its exit code and runs the exit listeners', (_, body, status, stderr) => {
  expect(run(`process.on('exit', (code) => console.log(code)); ${body}`)).toMatchObject({
    status,
    stdout: `${status}\n`,
    stderr: expect.stringMatching(stderr),
  });
});

test('a slow reader receives all output', () => {
  const body = "process.stdout.write('x'.repeat(500_000)); flushAndExit()";
  expect(run(body, 'program | { sleep 0.5; wc -c; }').stdout).toBe('500000\n');
});

test('output that a full disk rejects is a failure', () => {
  const { status, stderr } = run("process.stdout.write('x'); flushAndExit()", 'program >/dev/full');
  expect({ status, stderr }).toEqual({ status: 1, stderr: expect.stringContaining('ENOSPC') });
});

test('the next command of a script finds its pipes in blocking mode', () => {
  const flags = 'grep -h ^flags /proc/self/fdinfo/0 /proc/self/fdinfo/1';
  const { stdout } = run('process.stdin; flushAndExit()', `true | { ${flags}; program; ${flags}; } | cat`);
  const lines = stdout.trim().split('\n');
  expect(lines).toHaveLength(4);
  expect(lines.slice(2)).toEqual(lines.slice(0, 2));
});

/** With `process.exit`, this process hangs. */
test('a process exits while a file request hangs', () => {
  const fifo = join(temporaryDirectory(), 'fifo');
  const body = `require('node:fs').open('${fifo}', () => {}); setTimeout(() => exitNow(3), 200)`;
  expect(run(body, `mkfifo '${fifo}' && program`).status).toBe(3);
});
