import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { ProgramResult } from '../process/run-program.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { systemdRunArguments, type TransientUnit, transientUnits } from './transient-unit.js';

const ok = (stdout = ''): ProgramResult => ({ kind: 'exited', code: 0, stdout, stderr: '' });
const bad = (stderr: string): ProgramResult => ({ kind: 'exited', code: 1, stdout: '', stderr });

/** A fake systemd that returns these states in order and then repeats the last one. */
function systemd(states: string[], started: ProgramResult = ok()) {
  const calls: string[] = [];
  const unit: TransientUnit = {
    name: 'etcd-agent-x',
    argv: ['/usr/bin/x', 'install', 'etcd'],
    timeoutMs: 1_500,
    outputFile: join(temporaryDirectory(), 'state', 'output'),
  };
  mkdirSync(dirname(unit.outputFile));
  const units = transientUnits({
    clock: { now: () => new Date(), monotonicMs: () => 0, sleep: async () => {} } as never,
    systemctl: async ([verb = '']) => {
      calls.push(verb);
      if (verb !== 'show') return ok();
      const state = states.length > 1 ? states.shift()! : states[0]!;
      return state === 'no answer' ? bad('Failed to get properties: Connection timed out') : ok(state);
    },
    systemdRun: async (args) => {
      calls.push(`run ${args.slice(args.indexOf('--') + 1).join(' ')}`);
      if (started.kind === 'exited' && started.code === 0) writeFileSync(unit.outputFile, 'E: it said why\n');
      return started;
    },
  });
  return { units, unit, calls };
}

describe('a transient unit', () => {
  it('is started once, awaited and cleaned up', async () => {
    const { units, unit, calls } = systemd([
      '',
      'ActiveState=activating',
      'ActiveState=active\nResult=success',
    ]);
    expect(await units.run(unit)).toEqual({ kind: 'succeeded' });
    expect(calls).toEqual([
      'show',
      'stop',
      'reset-failed',
      'run /usr/bin/x install etcd',
      'show',
      'show',
      'stop',
      'reset-failed',
    ]);
  });

  it('that is still queued is awaited', async () => {
    const queued = 'ActiveState=inactive\nJob=4711';
    const { units, unit } = systemd(['ActiveState=inactive', queued, queued, 'ActiveState=active']);
    expect(await units.run(unit)).toEqual({ kind: 'succeeded' });
  });

  it('is not stopped if a systemctl call times out', async () => {
    const { units, unit, calls } = systemd([
      'ActiveState=activating',
      'no answer',
      'ActiveState=activating',
      'ActiveState=active',
    ]);
    expect(await units.run(unit)).toEqual({ kind: 'succeeded' });
    expect(calls).toEqual(['show', 'show', 'show', 'show', 'stop', 'reset-failed']);
    const unresponsive = systemd(['no answer']);
    expect(await unresponsive.units.run(unresponsive.unit)).toMatchObject({ kind: 'failed', mayRun: true });
    expect(unresponsive.calls).toEqual(['show']);
  });

  it('left running by a previous agent is awaited and not started again', async () => {
    const { units, unit, calls } = systemd([
      'ActiveState=activating',
      'ActiveState=activating',
      'ActiveState=active',
    ]);
    expect(await units.run(unit)).toEqual({ kind: 'succeeded' });
    expect(calls.filter((call) => call.startsWith('run'))).toEqual([]);
  });

  it.each([
    ['ActiveState=failed\nResult=exit-code\nExecMainStatus=100', '/usr/bin/x exited with 100'],
    ['ActiveState=failed\nResult=timeout', '/usr/bin/x did not finish in time'],
    ['ActiveState=inactive', '/usr/bin/x was stopped'],
  ])('that finishes as %j fails with the tail of its output', async (state, why) => {
    const { units, unit } = systemd(['', state]);
    expect(await units.run(unit)).toEqual({ kind: 'failed', why, tail: 'E: it said why', mayRun: false });
  });

  it('that systemd-run cannot start is reported as failed', async () => {
    const { units, unit } = systemd([''], bad('Failed to connect to bus'));
    expect(await units.run(unit)).toMatchObject({
      kind: 'failed',
      why: expect.stringContaining('connect to bus'),
    });
  });

  it('gets its command line unchanged after the -- separator', () => {
    const { unit } = systemd(['']);
    const words = systemdRunArguments(unit);
    expect(words.slice(words.indexOf('--') + 1)).toEqual([...unit.argv]);
    expect(words).toContain('--unit=etcd-agent-x');
    expect(words).toContain('--property=TimeoutStartSec=2');
  });
});
