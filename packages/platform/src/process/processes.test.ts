import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { eventually, temporaryDirectory } from '../testing/scratch.js';
import {
  isSameProcess,
  parseProcessStat,
  processesWithArgument,
  processIdentity,
  signalProcess,
} from './processes.js';

function sleeper() {
  const child = spawn('/bin/sleep', ['60']);
  onTestFinished(() => {
    child.kill('SIGKILL');
  });
  return child;
}

async function identityOf(pid: number | undefined) {
  const found = await processIdentity(pid ?? 0);
  if (found.kind !== 'running') {
    throw new Error('expected the process to be running');
  }
  return found.identity;
}

test('a process keeps its identity while it runs and is reported as gone after it exits', async () => {
  const child = sleeper();
  const identity = await identityOf(child.pid);
  expect(await identityOf(child.pid)).toEqual(identity);
  expect(await isSameProcess(identity)).toBe(true);
  const exited = once(child, 'exit');
  expect(await signalProcess(identity, 'SIGTERM')).toBe('sent');
  expect((await exited)[1]).toBe('SIGTERM');
  expect(await processIdentity(identity.pid)).toEqual({ kind: 'gone' });
  expect(await signalProcess(identity, 'SIGTERM')).toBe('gone');
});

test('a process that reuses the PID of an earlier one is not signalled', async () => {
  const child = sleeper();
  const identity = await identityOf(child.pid);
  expect(await signalProcess({ ...identity, startTicks: identity.startTicks - 1 }, 'SIGKILL')).toBe('gone');
  expect(await signalProcess({ ...identity, bootId: 'another boot' }, 'SIGKILL')).toBe('gone');
  expect(await isSameProcess(identity)).toBe(true);
});

test('a zombie counts as gone', async () => {
  // The shell execs sleep before its child exits, and sleep never reaps children.
  const parent = spawn('/bin/sh', ['-c', '/bin/sleep 0.2 & echo $!; exec /bin/sleep 60']);
  onTestFinished(() => {
    parent.kill('SIGKILL');
  });
  const [output] = (await once(parent.stdout, 'data')) as [Buffer];
  const pid = Number(output.toString().trim());
  await eventually(async () => (await processIdentity(pid)).kind === 'gone');
  expect(() => process.kill(pid, 0)).not.toThrow();
});

test('a process name cannot spoof the later fields of /proc/PID/stat', async () => {
  const name = fc.string({ unit: fc.constantFrom('a', ' ', '(', ')', 'Z', '1'), maxLength: 15 });
  await fc.assert(
    fc.property(name, fc.nat(), fc.nat(), (comm, sessionId, startTicks) => {
      const line = `12 (${comm}) S 1 12 ${sessionId} 0 -1 4194560 1 2 3 4 5 6 7 8 20 0 1 0 ${startTicks} 99 100\n`;
      expect(parseProcessStat(line)).toEqual({ sessionId, startTicks, frozen: false });
      expect(parseProcessStat(line.replace(`(${comm}) S`, `(${comm}) T`))?.frozen).toBe(true);
      expect(parseProcessStat(line.replace(`(${comm}) S`, `(${comm}) Z`))).toBeUndefined();
    }),
  );
});

test('a process is found by its directory or a parent, but not by a directory with a similar name', async () => {
  const parent = `--data-dir=${temporaryDirectory()}`;
  const child = spawn('/bin/sh', ['-c', 'echo; read line', 'sh', `${parent}/trial-live`]);
  onTestFinished(() => void child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  expect(await processesWithArgument(`${parent}/trial-live`)).toMatchObject([{ pid: child.pid }]);
  expect(await processesWithArgument(parent)).toMatchObject([{ pid: child.pid }]);
  expect(await processesWithArgument(`${parent}/trial`)).toEqual([]);
});

test('without free file descriptors, a process is neither reported as gone nor signalled', async () => {
  const identity = await identityOf(sleeper().pid);
  const error = Object.assign(new Error('too many open files'), { code: 'EMFILE' });
  const spy = vi.spyOn(fs, 'readFile').mockRejectedValue(error);
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  expect(await isSameProcess(identity)).toBe(true);
  await expect(signalProcess(identity, 'SIGKILL')).rejects.toThrow('cannot identify process');
});
