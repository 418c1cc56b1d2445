import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { linuxFiles } from '../files/linux-files.js';
import { inheritedSettings } from '../systemd/inherited-settings.js';
import * as systemctl from '../systemd/systemctl.js';
import { renderSandbox } from '../systemd/unit-sandbox.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { runTemporaryProgram } from './run-temporary.js';
import type { LauncherConfig, TemporaryProgram } from './temporary-program.js';
import { removeAbandonedUnits } from './temporary-unit.js';
import { renderTemporaryUnit } from './temporary-unit-file.js';

const launcher: LauncherConfig = { serviceManager: 'systemd', runDir: '/run/a', priority: 'normal' };

function etcdLike(realTexts: readonly string[]): TemporaryProgram {
  return {
    binary: '/usr/bin/etcd',
    args: () => [],
    environment: ({ directory }) => ({ ETCD_NAME: 'r', ETCD_DATA_DIR: directory }),
    sandbox: inheritedSettings(realTexts),
    timeoutMs: 600_000,
  };
}

test('the unit of a temporary etcd inherits the limits and sandbox of etcd.service, but not its hooks, directories or environment', () => {
  const real = [
    '[Unit]',
    'OnFailure=live.service',
    '[Service]',
    'LimitMEMLOCK=1G',
    'SystemCallFilter=~@mount \\',
    '@swap',
    'RuntimeDirectory=live',
    'ExecStopPost=/bin/rm /run/live',
    'EnvironmentFile=/etc/live.conf',
    'Environment=ETCD_NAME=a ETCD_WAL_DIR=/wal',
  ];
  const text = renderTemporaryUnit('r', launcher, etcdLike([real.join('\n')]), [
    'PATH',
    'ETCD_LISTEN_METRICS_URLS',
  ]);
  expect(text).toContain('Environment="ETCD_DATA_DIR=/run/a/r/directory"');
  expect(text).toContain('LimitMEMLOCK=1G\nSystemCallFilter=~@mount  @swap\n');
  expect(text).toMatch(/^UnsetEnvironment=.* ETCD_PROXY ETCD_WAL_DIR ETCD_LISTEN_METRICS_URLS$/m);
  expect(text).not.toContain('live');
});

test('a temporary etcd needs no space on the root file system, and sees /tmp only if etcd.service does', () => {
  const lastTmpSetting = (dropIn: string) => {
    const program = etcdLike([renderSandbox({ dataDir: '/data' }), dropIn]);
    const text = renderTemporaryUnit('r', launcher, program, []);
    expect(text).not.toMatch(/^Private(Tmp|Devices)/m);
    return text.match(/^TemporaryFileSystem=.*/gm)?.at(-1);
  };
  expect(lastTmpSetting('')).toBe('TemporaryFileSystem=/tmp:mode=1777 /var/tmp:mode=1777');
  expect(lastTmpSetting('TemporaryFileSystem=')).toBe('TemporaryFileSystem=');
});

test('a unit file that systemd has overlooked is written and started again', async () => {
  const runDir = temporaryDirectory();
  const write = vi.spyOn(linuxFiles, 'writeAtomic').mockImplementation(vi.fn());
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(systemctl, 'callSystemctl').mockImplementation(async (args) => {
    const isFound = write.mock.calls.length > 1;
    if (isFound) writeFileSync(join(runDir, basename(args.at(-1)!, '.service'), 'status'), 'exited 7\n');
    return { kind: 'exited', code: isFound ? 0 : 5, stdout: '', stderr: '' };
  });
  expect(await runTemporaryProgram({ ...launcher, runDir }, etcdLike([]))).toMatchObject({
    kind: 'exited',
    code: 7,
  });
  expect(readdirSync(runDir)).toEqual([]);
});

/** Replaces systemd and its unit files. `systemctl start` is killed, and leaves its unit running. */
function runningUnits(...names: string[]): Set<string> {
  const running = new Set(names);
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(linuxFiles, 'writeAtomic').mockResolvedValue();
  vi.spyOn(linuxFiles, 'remove').mockResolvedValue();
  vi.spyOn(systemctl, 'callSystemctl').mockImplementation(async (args) => {
    running[args[0] === 'start' ? 'add' : 'delete'](basename(args.at(-1)!, '.service'));
    return { kind: 'signalled', signal: 'SIGKILL', stdout: '', stderr: '' };
  });
  return running;
}

test('a program is stopped if the systemctl that waits for it is killed', async () => {
  const running = runningUnits();
  const result = await runTemporaryProgram({ ...launcher, runDir: temporaryDirectory() }, etcdLike([]));
  expect(result).toMatchObject({ message: expect.stringContaining('no exit status') });
  expect([...running]).toEqual([]);
});

test('the cleanup stops and removes only the temporary units of callers that have exited', async () => {
  const runDir = temporaryDirectory();
  const kept = ['etcd', `etcd-temporary-${process.pid}-ab`];
  const running = runningUnits(...kept, 'etcd-temporary-99999999-ab');
  for (const name of running) mkdirSync(join(runDir, name));
  await removeAbandonedUnits(runDir);
  expect([[...running], readdirSync(runDir).sort()]).toEqual([kept, kept]);
});
