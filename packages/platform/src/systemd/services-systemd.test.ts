/** Tests the systemd adapter with a scripted systemctl and real unit files in a temporary directory. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Clock } from '../host/clock.js';
import type { ProgramResult } from '../process/run-program.js';
import { type EtcdUnit, observationAgeMsMax } from '../services/service-manager.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { systemdServices } from './services-systemd.js';
import { parseSystemctlShow, stateFromProperties } from './systemctl-show.js';
import { renderBaseUnit, renderDropIn, renderUnitScript } from './unit-file.js';
import { renderSandbox } from './unit-sandbox.js';

const unit: EtcdUnit = {
  binary: '/usr/bin/etcd',
  environmentFile: '/etc/etcd/etcd.conf',
  dataDir: '/var/lib/etcd/default.etcd',
  firstStartPermitFile: '/var/lib/etcd-agent/permit',
};

const exited = (stdout: string, code = 0, stderr = ''): ProgramResult => ({
  kind: 'exited',
  code,
  stdout,
  stderr,
});

function scripted(shown: () => string, responses: Record<string, ProgramResult> = {}) {
  const unitDirectory = temporaryDirectory();
  const calls: string[] = [];
  const services = systemdServices({
    unitDirectory,
    async systemctl(args) {
      const [verb = ''] = args;
      if (verb === 'show') {
        return exited(shown());
      }
      calls.push(args.join(' '));
      return responses[verb] ?? exited('');
    },
  });
  return { services, calls, unitDirectory, at: (name: string) => join(unitDirectory, name) };
}

/** A fake clock whose `sleep` returns immediately. */
function skippingClock(): Clock {
  let nowMs = 0;
  return {
    now: () => new Date(nowMs),
    monotonicMs: () => nowMs,
    sleep: async (ms) => {
      nowMs += ms;
    },
  };
}

const stateOf = (text: string) => stateFromProperties(parseSystemctlShow(text), new Date(100_000), 50_000);
const loaded = 'LoadState=loaded\n';

test.each([
  ['LoadState=not-found\nActiveState=inactive\n', { kind: 'missing' }],
  ['LoadState=masked\nActiveState=inactive\n', { kind: 'masked' }],
  [
    `${loaded}ActiveState=active\nSubState=running\nMainPID=42\nExecMainStartTimestampMonotonic=40000000\n`,
    { kind: 'active', pid: 42, startedAt: new Date(90_000) },
  ],
  [`${loaded}ActiveState=activating\nSubState=start\nMainPID=42\n`, { kind: 'activating', pid: 42 }],
  [
    `${loaded}ActiveState=activating\nSubState=start\nMainPID=42\nExecMainStartTimestampMonotonic=40000000\n`,
    { kind: 'activating', pid: 42, startedAt: new Date(90_000) },
  ],
  [
    `${loaded}ActiveState=activating\nSubState=start-pre\nMainPID=0\nExecMainStartTimestampMonotonic=40000000\n`,
    { kind: 'activating' },
  ],
  [
    `${loaded}ActiveState=activating\nSubState=start-pre\nMainPID=0\nInactiveExitTimestampMonotonic=45000000\n`,
    { kind: 'activating', requestedAt: new Date(95_000) },
  ],
  [
    `${loaded}ActiveState=activating\nSubState=auto-restart\nMainPID=0\nExecMainCode=1\nExecMainStatus=2\n`,
    { kind: 'restarting', lastExit: { kind: 'exited', code: 2 }, exitsInARow: 0 },
  ],
  [
    `${loaded}ActiveState=deactivating\nSubState=stop-sigterm\nMainPID=42\n`,
    { kind: 'deactivating', pid: 42 },
  ],
  [
    `${loaded}ActiveState=failed\nResult=start-limit-hit\nExecMainCode=2\nExecMainStatus=9\nNRestarts=3\nUnitFileState=disabled\n`,
    {
      kind: 'failed',
      result: 'start-limit-hit',
      lastExit: { kind: 'signalled', signal: 'SIGKILL' },
      exitsInARow: 3,
      enabled: 'no',
    },
  ],
  [
    `${loaded}ActiveState=inactive\nResult=success\nConditionResult=no\nConditionTimestampMonotonic=0\nUnitFileState=enabled\n`,
    { kind: 'inactive', result: 'success', stoppedCleanly: true, enabled: 'yes' },
  ],
  [
    `${loaded}ActiveState=inactive\nResult=success\nInactiveExitTimestampMonotonic=0\nUnitFileState=enabled\n`,
    { kind: 'inactive', result: 'success', stoppedCleanly: true, hasNotRun: true, enabled: 'yes' },
  ],
  [
    `${loaded}ActiveState=inactive\nResult=success\nUnitFileState=disabled\n`,
    { kind: 'inactive', result: 'success', stoppedCleanly: true, enabled: 'no' },
  ],
  [
    `${loaded}ActiveState=inactive\nResult=success\nUnitFileState=static\n`,
    { kind: 'inactive', result: 'success', stoppedCleanly: true, enabled: 'unknown' },
  ],
  [
    `${loaded}ActiveState=inactive\nResult=success\nConditionResult=no\nConditionTimestampMonotonic=7\n`,
    { kind: 'conditionFailed', why: expect.stringContaining('start conditions were not met') },
  ],
  [
    'LoadState=bad-setting\nLoadError=org.x "Unit has a bad setting"\n',
    { kind: 'unknown', why: expect.any(String) },
  ],
])('systemctl show output is mapped to a service state: %j', (text, state) => {
  expect(stateOf(text)).toEqual(state);
});

test('the state is unknown, not inactive, if systemd is unavailable', async () => {
  const services = systemdServices({
    systemctl: async () => exited('', 1, 'System has not been booted with systemd as init system (PID 1).'),
  });
  expect(await services.observe()).toEqual({
    kind: 'unknown',
    why: expect.stringContaining('has not been booted'),
  });
  expect(await services.readUnit()).toMatchObject({ kind: 'unknown' });
  await expect(services.start()).rejects.toMatchObject({ name: 'ServiceError', operation: 'start' });
});

test('the cached state is refreshed when it expires, after a start, and when etcd exits', async () => {
  const etcd = spawn('sleep', ['60']);
  onTestFinished(() => void etcd.kill('SIGKILL'));
  const clock = skippingClock();
  let queryCount = 0;
  let kind = 'active';
  const services = systemdServices({
    clock,
    async systemctl([verb]) {
      if (verb === 'show') queryCount += 1;
      return exited(`${loaded}ActiveState=${kind}\nMainPID=${etcd.pid}\n`);
    },
  });
  const countQueries = async (count: number) => {
    const before = queryCount;
    for (let each = 0; each < count; each += 1)
      expect(await services.observeCached()).toMatchObject({ kind, pid: etcd.pid });
    return queryCount - before;
  };
  expect(await countQueries(3)).toBe(1);
  await clock.sleep(observationAgeMsMax);
  expect(await countQueries(3)).toBe(0);
  await clock.sleep(1);
  expect(await countQueries(3)).toBe(1);
  await services.start();
  expect(await countQueries(3)).toBe(1);
  kind = 'activating';
  await clock.sleep(observationAgeMsMax + 1);
  expect(await countQueries(2)).toBe(2);
  kind = 'active';
  expect(await countQueries(2)).toBe(1);
  etcd.kill('SIGKILL');
  await once(etcd, 'exit');
  expect(await countQueries(2)).toBe(2);
});

test('the cached unit state is discarded when the unit is masked, and when an uncached query returns a different state', async () => {
  const clock = skippingClock();
  const unitDirectory = temporaryDirectory();
  const active = `${loaded}ActiveState=active\nMainPID=${process.pid}\n`;
  let shown = active;
  const services = systemdServices({
    name: 'cached.service',
    clock,
    unitDirectory,
    systemctl: async () => exited(shown),
  });
  const cachedKind = async () => (await services.observeCached()).kind;
  await services.observe();
  shown = `${loaded}ActiveState=deactivating\n`;
  expect(await cachedKind()).toBe('active');
  await services.observe();
  expect(await cachedKind()).toBe('deactivating');

  shown = active;
  await services.observe();
  shown = 'LoadState=masked\n';
  await clock.sleep(5_000);
  expect(await cachedKind()).toBe('active');
  symlinkSync('/dev/null', join(unitDirectory, 'cached.service'));
  await clock.sleep(5_000);
  expect(await cachedKind()).toBe('masked');
});

test('installing over a distribution unit writes only drop-ins, reloads systemd and is idempotent', async () => {
  const { services, calls, at } = scripted(() => `${loaded}ActiveState=inactive\nNeedDaemonReload=no\n`);
  const script = at('etcd.service.d/etcd-agent.sh');
  expect(await services.install(unit)).toEqual({ changed: true });
  expect(readFileSync(at('etcd.service.d/zz-etcd-agent.conf'), 'utf8')).toBe(renderDropIn(unit, script));
  expect(readFileSync(script, 'utf8')).toBe(renderUnitScript(unit));
  expect(readFileSync(at('etcd.service.d/00-etcd-agent-sandbox.conf'), 'utf8')).toBe(renderSandbox(unit));
  expect(existsSync(at('etcd.service'))).toBe(false);
  expect(calls).toEqual(['daemon-reload --no-ask-password']);
  expect(await services.install(unit)).toEqual({ changed: false });
  expect(calls).toHaveLength(1);
  expect(await services.install({ ...unit, user: 'etcd' })).toEqual({ changed: true });
});

test.each([
  ['etcd.service', '#OOMScoreAdjust=-999', ['OOMScoreAdjust=-900']],
  ['etcd.service', 'OOMScoreAdjust=-999', []],
  ['0-site.conf', ' OOMScoreAdjust = 0', []],
  ['override.conf', 'OOMScoreAdjust=0', ['OOMScoreAdjust=-900']],
])('if %s has "%s", the first drop-in, which later files override, sets %j', async (name, line, expected) => {
  const path = join(temporaryDirectory(), name);
  writeFileSync(path, `[Service]\n${line}\n`);
  const property = name === 'etcd.service' ? 'FragmentPath=' : 'DropInPaths=/missing/0.conf ';
  const { services, at } = scripted(() => `${loaded}${property}${path}\n`);
  await services.install(unit);
  const scores = (file: string) =>
    readFileSync(at(`etcd.service.d/${file}`), 'utf8').match(/^OOMScore.*/gm) ?? [];
  expect(scores('00-etcd-agent-sandbox.conf')).toEqual(expected);
  expect(scores('zz-etcd-agent.conf')).toEqual([]);
});

test('a full unit is written and kept up to date if there is no etcd.service', async () => {
  let shown = 'LoadState=not-found\n';
  const { services, at } = scripted(() => shown);
  await services.install(unit);
  shown = loaded;
  await services.install({ ...unit, binary: '/opt/etcd' });
  expect(readFileSync(at('etcd.service'), 'utf8')).toBe(renderBaseUnit({ ...unit, binary: '/opt/etcd' }));
});

test("an administrator's own etcd.service is not replaced", async () => {
  const { services, at } = scripted(() => loaded);
  writeFileSync(at('etcd.service'), '[Service]\nExecStart=/usr/local/bin/etcd --name x\n');
  await services.install(unit);
  expect(readFileSync(at('etcd.service'), 'utf8')).toContain('--name x');
});

test('a pending daemon-reload is run even if no file changes', async () => {
  let reload = 'no';
  const { services, calls } = scripted(() => `${loaded}NeedDaemonReload=${reload}\n`);
  await services.install(unit);
  reload = 'yes';
  expect(await services.install(unit)).toEqual({ changed: false });
  expect(calls).toHaveLength(2);
});

test('installing over a masked unit fails with the unmask command and writes no file', async () => {
  const { services, at } = scripted(() => 'LoadState=masked\n');
  await expect(services.install(unit)).rejects.toThrow('systemctl unmask etcd.service');
  expect(existsSync(at('etcd.service.d'))).toBe(false);
});

test('an invalid path fails the installation before the unit is written', async () => {
  const { services, at } = scripted(() => 'LoadState=not-found\n');
  await expect(services.install({ ...unit, firstStartPermitFile: 'relative' })).rejects.toMatchObject({
    name: 'ServiceError',
  });
  expect(existsSync(at('etcd.service'))).toBe(false);
});

test('a start clears an earlier failure first and does not wait for etcd to join', async () => {
  const responses = { 'reset-failed': exited('', 1, 'Unit etcd.service not loaded.') };
  const { services, calls } = scripted(() => loaded, responses);
  await services.start();
  expect(calls).toEqual([
    'reset-failed --no-ask-password etcd.service',
    'start --no-block --no-ask-password etcd.service',
  ]);
});

test('a pending start or one blocked by a pre-start check is not reported as a crash, and a stop deletes the start approval files', async () => {
  const directory = temporaryDirectory();
  const at = (name: string) => join(directory, name);
  let shown = 'ActiveState=activating\nSubState=start-pre\n';
  const services = systemdServices({
    markers: { diskVerifiedFile: at('cleared'), firstStartPermitFile: at('permit') },
    systemctl: async () => exited(`${loaded}${shown}`),
  });
  expect(await services.observe()).toEqual({ kind: 'activating' });
  for (const name of ['start-blocked', 'cleared', 'cleared.stopped', 'stop-mark'])
    writeFileSync(at(name), 'why\nnext: step\n');
  expect(await services.observe()).toEqual({ kind: 'conditionFailed', why: 'why' });
  shown += 'NRestarts=0\n';
  expect(await services.observe()).toEqual({ kind: 'conditionFailed', why: 'why', isRequested: true });
  shown = 'ActiveState=failed\nResult=exit-code\nNRestarts=0\n';
  expect(await services.observe()).toEqual({ kind: 'conditionFailed', why: 'why' });
  await services.stop(100);
  expect(readdirSync(directory)).toEqual(['start-blocked']);
  await services.start();
  expect(await services.observe()).toMatchObject({ kind: 'failed' });
});

test('an etcd that does not stop is killed after the grace period', async () => {
  let active = 'deactivating';
  const calls: string[] = [];
  const services = systemdServices({
    async systemctl(args) {
      if (args[0] === 'kill') {
        active = 'failed';
      }
      calls.push(args[0] ?? '');
      return exited(args[0] === 'show' ? `${loaded}ActiveState=${active}\nResult=signal\n` : '');
    },
  });
  await services.stop(150);
  expect(calls.filter((verb) => verb !== 'show')).toEqual(['stop', 'kill']);
});

test('a stop with no grace period requests the kill before systemd can send SIGTERM, and leaves no failed unit', async () => {
  const directory = temporaryDirectory();
  const at = (name: string) => join(directory, name);
  const verbs: string[] = [];
  const services = systemdServices({
    clock: skippingClock(),
    markers: { diskVerifiedFile: at('cleared'), firstStartPermitFile: at('permit') },
    async systemctl([verb = '']) {
      if (verb === 'stop') expect(readFileSync(at('kill-request'), 'utf8')).toBe('4\n');
      if (verb !== 'show') verbs.push(verb);
      const active = verbs.includes('kill') ? 'failed' : 'active';
      return exited(verb === 'show' ? `${loaded}ActiveState=${active}\nMainPID=4\nResult=signal\n` : '');
    },
  });
  await services.stop(0);
  expect(verbs).toEqual(['stop', 'kill', 'reset-failed']);
});

test('a restart kills the process without stopping the unit, so that systemd restarts it', async () => {
  const child = spawn('/bin/sleep', ['60']);
  // A zombie counts as exited, so the restart can return before Node.js has read the signal.
  const signal = new Promise((resolve) => child.once('exit', (_code, name) => resolve(name)));
  const verbs: string[] = [];
  const services = systemdServices({
    async systemctl(args) {
      verbs.push(args[0] ?? '');
      if (args[0] === 'kill') child.kill('SIGKILL');
      return exited(args[0] === 'show' ? `${loaded}ActiveState=active\nMainPID=${child.pid}\n` : '');
    },
  });
  await services.restart();
  expect(verbs).toEqual(['show', 'reset-failed', 'show', 'kill']);
  await services.restart();
  expect(verbs.slice(4), 'no kill once the process has exited').toEqual(['show']);
  expect(await signal).toBe('SIGKILL');
});

test('logTail returns the end of the journal within the size limit', async () => {
  const queryCount: string[] = [];
  const entry = (message: string) => `${JSON.stringify({ MESSAGE: message })}\n`;
  let response = exited(entry('panic: älter') + entry('goroutine 1'));
  const services = systemdServices({
    async journalctl(args) {
      queryCount.push(args.join(' '));
      return response;
    },
  });
  expect(await services.logTail(1_000)).toBe('panic: älter\ngoroutine 1\n');
  expect(await services.logTail(17)).toBe('lter\ngoroutine 1\n');
  expect(queryCount[0]).toMatch(/^-u etcd.service _PID=1 -o json --all --no-pager --quiet /);
  response = exited('', 1, 'No journal files were opened due to insufficient permissions.');
  await expect(services.logTail(17)).rejects.toMatchObject({
    name: 'ServiceError',
    message: expect.stringContaining('permissions'),
  });
});

test.each([
  ['it exited just before', 'failed', undefined],
  ['it is still stopping', 'deactivating', expect.stringContaining('not loaded')],
])(
  'a failed systemctl kill is an error only if etcd is still running: %s',
  async (_what, left, expectedError) => {
    let active = 'deactivating';
    const services = systemdServices({
      clock: skippingClock(),
      async systemctl(args) {
        if (args[0] === 'kill') {
          active = left;
          return exited('', 1, 'Failed to kill unit etcd.service: Unit etcd.service not loaded.');
        }
        return exited(args[0] === 'show' ? `${loaded}ActiveState=${active}\nResult=signal\n` : '');
      },
    });
    const outcome = await services.stop(150).then(
      () => undefined,
      (error: Error) => error.message,
    );
    expect(outcome).toEqual(expectedError);
  },
);

test("readUnit returns a distribution unit's command line and environment", async () => {
  const { services } = scripted(
    () =>
      `${loaded}FragmentPath=/lib/systemd/system/etcd.service\nDropInPaths=/etc/a.conf /etc/b.conf\nType=notify\nUser=etcd\nGroup=\n` +
      'ExecStart={ path=/usr/bin/etcd ; argv[]=/usr/bin/etcd $DAEMON_ARGS ; ignore_errors=no ; pid=0 }\n' +
      'Environment=ETCD_NAME=%H ETCD_DATA_DIR=/var/lib/etcd/default\n' +
      'EnvironmentFiles=/etc/default/etcd (ignore_errors=yes)\nEnvironmentFiles=/etc/b (ignore_errors=no)\nUnitFileState=enabled\n',
  );
  expect(await services.readUnit()).toEqual({
    kind: 'loaded',
    fragmentPath: '/lib/systemd/system/etcd.service',
    dropInPaths: ['/etc/a.conf', '/etc/b.conf'],
    type: 'notify',
    user: 'etcd',
    group: '',
    execStart: '{ path=/usr/bin/etcd ; argv[]=/usr/bin/etcd $DAEMON_ARGS ; ignore_errors=no ; pid=0 }',
    environment: 'ETCD_NAME=%H ETCD_DATA_DIR=/var/lib/etcd/default',
    environmentFiles: '/etc/default/etcd (ignore_errors=yes)\n/etc/b (ignore_errors=no)',
    unitFileState: 'enabled',
  });
});

test.each([
  ['enabled', []],
  ['disabled', ['enable --no-ask-password etcd.service']],
  // Enabled by a symlink in /run, which does not survive a reboot.
  ['enabled-runtime', ['enable --no-ask-password etcd.service']],
])('enabling a unit that is %s calls systemctl only if needed', async (state, expected) => {
  const { services, calls } = scripted(() => `UnitFileState=${state}\n`);
  await services.enable();
  expect(calls).toEqual(expected);
});

test.each([
  ['masked', false],
  ['loaded', true],
])(
  'disabling a %s unit removes its dependency symlinks directly only if it is masked',
  async (state, bySystemctl) => {
    const { services, calls, at } = scripted(() => `LoadState=${state}\n`);
    for (const directory of ['multi-user.target.wants', 'other.service.requires', 'etcd.service.d'])
      mkdirSync(at(directory));
    const wants = ['multi-user.target.wants/etcd.service', 'other.service.requires/etcd.service'];
    const others = ['multi-user.target.wants/ssh.service', 'etcd.service.d/etcd.service'];
    for (const each of [...wants, ...others]) symlinkSync('/lib/systemd/system/gone.service', at(each));
    await services.disable();
    expect(calls).toEqual([
      'disable --no-ask-password etcd.service',
      'reset-failed --no-ask-password etcd.service',
    ]);
    // systemctl removes the symlinks itself unless the unit is masked.
    const exists = (name: string) => lstatSync(at(name), { throwIfNoEntry: false }) !== undefined;
    expect(wants.map(exists)).toEqual([bySystemctl, bySystemctl]);
    expect(others.map(exists)).toEqual([true, true]);
  },
);

test('a blocked start is reported without a poll, and other marker files are not', async () => {
  const at = (name: string) => join(runDir, name);
  const runDir = temporaryDirectory();
  const markers = { diskVerifiedFile: at('cleared'), firstStartPermitFile: at('permit') };
  let reports = 0;
  onTestFinished(systemdServices({ markers }).onChange(() => reports++));
  mkdirSync(at('cleared'));
  mkdirSync(at('start-blocked'));
  await expect.poll(() => reports).toBe(1);
});
