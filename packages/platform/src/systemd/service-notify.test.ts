import { expect, test } from 'vitest';
import type { ProgramResult } from '../process/run-program.js';
import { notifyArguments, notifySettings, systemdNotify } from './service-notify.js';

const socket = '/run/systemd/notify';
const unit = 'etcd-agent.service';
const done: ProgramResult = { kind: 'exited', code: 0, stdout: '', stderr: '' };

test('notification is disabled without a valid NOTIFY_SOCKET', () => {
  expect(notifySettings({}, 7)).toBeUndefined();
  expect(notifySettings({ NOTIFY_SOCKET: '' }, 7)).toBeUndefined();
  expect(notifySettings({ NOTIFY_SOCKET: 'relative', WATCHDOG_USEC: '1' }, 7)).toBeUndefined();
});

test.each([
  [{ NOTIFY_SOCKET: socket }, { socket, watchdogMs: undefined }],
  [{ NOTIFY_SOCKET: '@abstract' }, { socket: '@abstract', watchdogMs: undefined }],
  [
    { NOTIFY_SOCKET: socket, WATCHDOG_USEC: '90000000' },
    { socket, watchdogMs: 90_000 },
  ],
  [
    { NOTIFY_SOCKET: socket, WATCHDOG_USEC: '90000000', WATCHDOG_PID: '7' },
    { socket, watchdogMs: 90_000 },
  ],
  // Ignore a watchdog that was configured for the parent process.
  [
    { NOTIFY_SOCKET: socket, WATCHDOG_USEC: '90000000', WATCHDOG_PID: '6' },
    { socket, watchdogMs: undefined },
  ],
  [
    { NOTIFY_SOCKET: socket, WATCHDOG_USEC: '0' },
    { socket, watchdogMs: undefined },
  ],
  [
    { NOTIFY_SOCKET: socket, WATCHDOG_USEC: 'soon' },
    { socket, watchdogMs: undefined },
  ],
])('the socket and watchdog timeout are read from the environment: %j', (environment, settings) => {
  expect(notifySettings(environment, 7)).toEqual(settings);
});

test('a value cannot inject another assignment, and a long value is truncated', () => {
  expect(notifyArguments({ READY: '1', STATUS: 'all\nMAINPID=1\r\0is well' })).toEqual([
    'READY=1',
    'STATUS=all MAINPID=1 is well',
  ]);
  const [long] = notifyArguments({ STATUS: '😀'.repeat(1_000) });
  expect([...long!]).toHaveLength('STATUS='.length + 300);
  expect(long).toMatch(/😀…$/u);
});

test('systemd-notify runs with NOTIFY_SOCKET and an otherwise minimal environment', async () => {
  const calls: unknown[] = [];
  await systemdNotify({ socket, watchdogMs: undefined }, unit, async (args, env) => {
    calls.push(args, env);
    return done;
  })({ READY: '1' });
  expect(calls).toEqual([['READY=1'], { NOTIFY_SOCKET: socket, PATH: expect.any(String), LC_ALL: 'C' }]);
});

test('a failed notification throws an error with the reason', async () => {
  const notify = systemdNotify({ socket, watchdogMs: undefined }, unit, async () => ({
    ...done,
    code: 1,
    stderr: 'Failed to notify init system: Connection refused',
  }));
  await expect(notify({ READY: '1' })).rejects.toThrow('Connection refused');
});

test('a notification that systemd terminates while stopping the service is not an error', async () => {
  const endedBy = (signal: NodeJS.Signals) =>
    systemdNotify({ socket, watchdogMs: undefined }, unit, async () => ({
      ...done,
      kind: 'signalled',
      signal,
    }))({
      READY: '1',
    });
  await expect(endedBy('SIGTERM')).resolves.toBe('unknown');
  await expect(endedBy('SIGKILL')).rejects.toThrow('SIGKILL');
});

const microseconds = () => process.hrtime.bigint() / 1_000n;
const shown = (pid: number, pingedAt: bigint): ProgramResult => ({
  ...done,
  stdout: `MainPID=${pid}\nWatchdogTimestampMonotonic=${pingedAt}\n`,
});
const earlier = microseconds() - 1n;

test.each<[string, string, () => ProgramResult]>([
  ['confirmed', 'has recorded it', () => shown(process.pid, microseconds())],
  ['lost', 'has recorded only an earlier one', () => shown(process.pid, earlier)],
  ['unknown', 'runs another process under that name', () => shown(1, microseconds())],
  ['unknown', 'does not respond', () => ({ ...done, code: 1 })],
])('the delivery of a ping is %s if systemd %s', async (expected, _, systemctl) => {
  const notify = systemdNotify(
    { socket, watchdogMs: 90_000 },
    unit,
    async () => done,
    async () => systemctl(),
  );
  expect(await notify({ WATCHDOG: '1' })).toBe(expected);
});
