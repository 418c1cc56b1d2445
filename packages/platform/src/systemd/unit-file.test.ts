import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { runProgram } from '../process/run-program.js';
import type { EtcdUnit } from '../services/service-manager.js';
import { needsShellcheck, needsSystemdAnalyze } from '../testing/prerequisites.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { renderBaseUnit, renderDropIn, renderUnitScript, unitFileHeader } from './unit-file.js';

const unit: EtcdUnit = {
  binary: '/usr/bin/etcd',
  environmentFile: '/etc/etcd/etcd.conf',
  dataDir: '/var/lib/etcd/default.etcd',
  firstStartPermitFile: '/var/lib/etcd-agent/permit',
  diskVerifiedFile: '/run/etcd-agent/cleared',
};

test('the drop-in overrides the etcd command line, start conditions and restart policy', () => {
  const lines = renderDropIn({ ...unit, user: 'etcd', group: 'etcd' }).split('\n');
  expect(lines[0]).toBe(unitFileHeader);
  // The scripts themselves are tested in start-condition.test.ts.
  const settings = lines
    .filter((line) => /^[^#]/.test(line))
    .map((line) => line.replace('/bin/sh /etc/systemd/system/etcd.service.d/etcd-agent.sh ', ''));
  expect(settings).toEqual([
    '[Unit]',
    'StartLimitIntervalSec=60',
    'StartLimitBurst=3',
    'ConditionPathExists=',
    ...['DefaultDependencies=no', 'Requires=sysinit.target', 'After=sysinit.target basic.target'],
    ...['Conflicts=shutdown.target', 'Before=shutdown.target'],
    '[Service]',
    'Type=notify',
    ...['ExecCondition=', 'ExecStartPre=', 'ExecStartPost=', 'ExecReload=', 'ExecStop=', 'ExecStopPost='],
    ...['PassEnvironment=', 'UnsetEnvironment=', 'RootDirectory='],
    ...['RestartPreventExitStatus=', 'RestartForceExitStatus='],
    expect.stringMatching(/^UnsetEnvironment=.*\bhttps_proxy\b.*\bHTTPS_PROXY\b/),
    expect.stringMatching(/^UnsetEnvironment=.*\bETCD_CONFIG_FILE\b.*\bETCD_WAL_DIR\b/),
    'DynamicUser=no',
    ...['ExecStartPre=+wait', 'ExecStartPre=+check', 'ExecCondition=+fallback'],
    ...['ExecStop=-+stopping', 'ExecStopPost=-+stopped', 'ExecStartPre=+check-data'],
    'ExecStart=',
    'ExecStart=/usr/bin/etcd',
    'EnvironmentFile=',
    'EnvironmentFile=/etc/etcd/etcd.conf',
    'WorkingDirectory=/',
    'User=etcd',
    'Group=etcd',
    'ExecStartPost=-+/bin/rm -f /var/lib/etcd-agent/permit',
    expect.stringMatching(/^ExecStop=-\+.*reset-failed/),
    'Restart=on-abnormal',
    expect.stringMatching(/^RestartForceExitStatus=0 1 2 .* 255 SIGHUP SIGINT SIGPIPE SIGTERM$/),
    'RestartSec=100ms',
    'TimeoutStartSec=0',
    'LimitNOFILE=65536',
  ]);
});

test('the user is set only if given, and the start condition checks a separate WAL directory', () => {
  const text = renderDropIn({ ...unit, walDir: '/ssd/wal', workingDirectory: '/srv' });
  expect(text).not.toMatch(/^(User|Group)=/m);
  expect(renderUnitScript({ ...unit, walDir: '/ssd/wal' })).toContain("\nwal_dir='/ssd/wal'\n");
  expect(text).toContain('\nWorkingDirectory=/srv\n');
});

test("if the agent's approval of the data is not required, the drop-in's only start check is that a WAL exists", () => {
  const { diskVerifiedFile: _, ...without } = unit;
  expect(renderDropIn(without).match(/^(ExecCondition|ExecStartPre|ExecStopPost)=.+/gm)).toEqual([
    expect.stringMatching(/^ExecStartPre=\+.* check-data$/),
  ]);
});

test("a user without a group resets the group set by the distribution's unit", () => {
  expect(renderDropIn({ ...unit, user: 'etcd' })).toMatch(/^User=etcd\nGroup=$/m);
});

test('a percent sign in a path is escaped, and a binary path with a space is quoted', () => {
  const text = renderDropIn({ ...unit, binary: '/opt/my etcd/etcd', dataDir: '/data/100%/x' });
  expect(text).toContain('\nExecStart="/opt/my etcd/etcd"\n');
  expect(text).toContain('RequiresMountsFor=/data/100%%/x\n');
});

test.each([
  ['a relative path', { dataDir: 'var/lib/etcd' }],
  ['a line feed', { environmentFile: '/etc/x\nExecStart=/bin/sh' }],
  ['a glob', { walDir: '/var/*' }],
  ['a variable', { binary: '/usr/bin/$ETCD' }],
  ['a single quote', { bootPermitFile: "/var/'x" }],
  ['a quote', { binary: '/usr/bin/"etcd' }],
  ['a path with ..', { firstStartPermitFile: '/var/lib/../../tmp/permit' }],
  ['an empty path', { firstStartPermitFile: '' }],
  ['a path with the | prefix of a triggering condition', { diskVerifiedFile: '|/run/etcd-agent/cleared' }],
  ['a user with a line feed', { user: 'etcd\nUser=root' }],
])('rendering the etcd drop-in fails for a setting with %s', (_what, change) => {
  expect(() => [renderDropIn, renderUnitScript].map((render) => render({ ...unit, ...change }))).toThrow(
    expect.objectContaining({ name: 'ServiceError' }),
  );
});

test('any path is either rejected or written intact on a single line', async () => {
  const lines = renderDropIn(unit).split('\n').length;
  const segment = fc.string({
    unit: fc.constantFrom('a', '/', '%', ' ', '\n', '"', '*', '\\', '$', 'é', '.'),
    maxLength: 12,
  });
  await fc.assert(
    fc.property(segment, (tail) => {
      const environmentFile = `/${tail}`;
      let text: string;
      try {
        text = renderDropIn({ ...unit, environmentFile });
      } catch {
        return;
      }
      const assigned = text.split('\n').filter((line) => line.startsWith('EnvironmentFile=/'));
      expect(text.split('\n')).toHaveLength(lines);
      expect(assigned.map((line) => line.slice('EnvironmentFile='.length).replaceAll('%%', '%'))).toEqual([
        environmentFile,
      ]);
    }),
  );
});

const shellcheck = needsShellcheck();

test.runIf(shellcheck)('ShellCheck accepts the script as it is installed', async () => {
  const input = renderUnitScript({ ...unit, databaseCheckCommand: ['/opt/my node', 'database-worker'] });
  const result = await runProgram(shellcheck!, ['--shell=dash', '-'], { input, timeoutMs: 120_000 });
  expect(result.stdout).toBe('');
  expect(result).toMatchObject({ kind: 'exited', code: 0 });
});

test.runIf(needsSystemdAnalyze())('systemd-analyze verify accepts the unit with its drop-in', async () => {
  const directory = temporaryDirectory();
  const real = { ...unit, binary: '/bin/true', dataDir: '/data/100%/with space', user: 'daemon' };
  const verify = (name: string) =>
    runProgram('systemd-analyze', ['verify', '--man=no', join(directory, name)], { timeoutMs: 120_000 });
  writeFileSync(join(directory, 'etcd.service'), renderBaseUnit(real));
  mkdirSync(join(directory, 'etcd.service.d'));
  writeFileSync(join(directory, 'etcd.service.d', 'zz-etcd-agent.conf'), renderDropIn(real));
  const good = await verify('etcd.service');
  expect(good).toMatchObject({
    kind: 'exited',
    code: 0,
    stderr: expect.not.stringContaining('etcd.service'),
  });
  // Negative control: the same check must detect an error in the drop-in.
  const broken = renderDropIn(real).replace('TimeoutStartSec=0', 'TimeoutStartSec=soon');
  writeFileSync(join(directory, 'etcd.service.d', 'zz-etcd-agent.conf'), broken);
  expect((await verify('etcd.service')).stderr).toContain('TimeoutStartSec');
});
