import { expect, test } from 'vitest';
import { describeProgramResult, runProgram } from './run-program.js';

test('a program can share the process group of its caller, and is still killed at its timeout', async () => {
  const leadsGroup = (sharesGroup: boolean) =>
    runProgram(process.execPath, ['-e', 'process.kill(-process.pid, 0)'], { timeoutMs: 60_000, sharesGroup });
  expect(await leadsGroup(false)).toMatchObject({ code: 0 });
  expect(await leadsGroup(true)).toMatchObject({ code: 1 });
  expect(await runProgram('sleep', ['600'], { timeoutMs: 10, sharesGroup: true })).toMatchObject({
    kind: 'timedOut',
  });
}, 120_000);

test('a long error message keeps its cause', () => {
  const stderr = `Error: write ${'/directory'.repeat(100)}: disk quota exceeded`;
  expect(describeProgramResult('etcdutl', { kind: 'exited', code: 1, stdout: '', stderr })).toMatch(
    /^etcdutl exited with 1: Error: write .{1,500}: disk quota exceeded$/,
  );
});
