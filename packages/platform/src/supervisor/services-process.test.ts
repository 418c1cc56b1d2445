/** Tests how the process manager starts, finds and stops real processes. A shell script stands in for the etcd binary. */
import { spawn } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { currentBootId, processIdentity, processStat } from '../process/processes.js';
import type { EtcdUnit, ServiceManager, ServiceState } from '../services/service-manager.js';
import { removeTranspiledSources, runChildProgram } from '../testing/child-program.js';
import { needsRoot } from '../testing/prerequisites.js';
import { eventually, temporaryDirectory } from '../testing/scratch.js';
import { restartDelayMs } from './restart-delay.js';
import { openProcessServices } from './services-process.js';

afterAll(removeTranspiledSources);

const isRoot = needsRoot();

/**
 * Records its PID, then acts according to ETCD_BEHAVIOUR. `polite` records SIGTERM immediately. `stubborn` spawns
 * children and ignores SIGTERM. Both report when they are ready for the signal.
 */
const fakeEtcd = `#!/bin/sh
echo $$ >> "$ETCD_STARTS"
env > "$ETCD_STARTS.env"
id -u > "$ETCD_STARTS.uid"
echo "a line for the log"
case "$ETCD_BEHAVIOUR" in
  run) exec sleep 600 ;;
  exit) exit 3 ;;
  polite) trap ': > "$ETCD_STARTS.ended"; exit 0' TERM; : > "$ETCD_STARTS.ready"; while :; do :; done ;;
  stubborn) trap '' TERM; : > "$ETCD_STARTS.ready"; while :; do sleep 0.1; done ;;
esac
`;

function world(behaviour = 'run', given: 'permit' | 'wal' | 'nothing' = 'permit') {
  const directory = temporaryDirectory();
  chmodSync(directory, 0o777);
  const at = (name: string) => join(directory, name);
  writeFileSync(at('etcd'), fakeEtcd, { mode: 0o755 });
  writeFileSync(at('etcd.conf'), `ETCD_STARTS="${at('starts')}"\nETCD_BEHAVIOUR="${behaviour}"\n`);
  const unit: EtcdUnit = {
    binary: at('etcd'),
    environmentFile: at('etcd.conf'),
    dataDir: at('data'),
    firstStartPermitFile: at('permit'),
    logFile: at('etcd.log'),
  };
  if (given === 'permit') {
    writeFileSync(unit.firstStartPermitFile, '');
  } else if (given === 'wal') {
    mkdirSync(at('data/member/wal'), { recursive: true });
    writeFileSync(at('data/member/wal/0000000000000000-0000000000000000.wal'), '');
  }
  const stateFile = at('state/etcd-process.json');
  // The shell creates the file before it writes the PID.
  const starts = () =>
    existsSync(at('starts'))
      ? readFileSync(at('starts'), 'utf8').split('\n').filter(Boolean).map(Number)
      : [];
  onTestFinished(async () => {
    // The newest process may not have written its PID yet, so also check the supervision record.
    const recorded = existsSync(stateFile)
      ? JSON.parse(readFileSync(stateFile, 'utf8')).child?.identity?.pid
      : undefined;
    for (const pid of [...starts(), ...(recorded === undefined ? [] : [recorded])]) {
      await killAndWait(pid);
    }
  });
  const open = async () => {
    const manager = await openProcessServices({ stateFile, pollMs: 50 });
    onTestFinished(() => manager.close());
    return manager;
  };
  const running = async () => {
    const alive = await Promise.all(
      starts().map(async (pid) => ((await processStat(pid)) === undefined ? [] : [pid])),
    );
    return alive.flat();
  };
  return { directory, at, unit, stateFile, starts, open, running };
}

/** Kills a process that this test started and waits for it to exit. Only the stand-ins are session leaders. */
async function killAndWait(pid: number): Promise<void> {
  await eventually(async () => {
    if ((await processStat(pid))?.sessionId !== pid) {
      return true;
    }
    try {
      process.kill(pid, 'SIGKILL');
    } catch {
      // The process exited between the check and the signal.
    }
    return false;
  });
}

function until<K extends ServiceState['kind']>(manager: ServiceManager, kind: K) {
  return eventually(async () => {
    const state = await manager.observe();
    return state.kind === kind ? (state as Extract<ServiceState, { kind: K }>) : undefined;
  });
}

test('start fails without an installed unit, and reinstalling the same unit changes nothing', async () => {
  const { unit, open } = world();
  const manager = await open();
  expect(await manager.observe()).toEqual({ kind: 'missing' });
  await expect(manager.start()).rejects.toMatchObject({ name: 'ServiceError', retryable: false });
  expect(await manager.install(unit)).toEqual({ changed: true });
  expect(await manager.install({ ...unit })).toEqual({ changed: false });
  expect(await manager.observe()).toEqual({
    kind: 'inactive',
    result: 'not running',
    stoppedCleanly: false,
    enabled: 'no',
  });
});

test('etcd starts on an empty data directory only if the marker file that permits a first start exists', async () => {
  const { unit, open, starts } = world('run', 'nothing');
  const manager = await open();
  await manager.install(unit);
  await manager.start();
  const state = await manager.observe();
  expect(state).toMatchObject({
    kind: 'conditionFailed',
    why: expect.stringContaining(unit.firstStartPermitFile),
  });
  expect(starts()).toEqual([]);
  writeFileSync(unit.firstStartPermitFile, '');
  await manager.start();
  const active = await until(manager, 'active');
  await eventually(async () => starts()[0] === active.pid);
});

test('etcd is not restarted after it has lost its data directory', async () => {
  const { unit, at, open, starts } = world('run', 'wal');
  const manager = await open();
  await manager.install(unit);
  await manager.start();
  const { pid } = await until(manager, 'active');
  await eventually(async () => starts().length === 1);
  rmSync(at('data'), { recursive: true });
  process.kill(pid, 'SIGKILL');
  await until(manager, 'conditionFailed');
  await delay(300);
  expect(starts()).toEqual([pid]);
});

test('a killed etcd is restarted', async () => {
  const { unit, open, starts } = world();
  const manager = await open();
  await manager.install(unit);
  await manager.start();
  await manager.start();
  const { pid } = await until(manager, 'active');
  await eventually(async () => starts().length === 1);
  process.kill(pid, 'SIGKILL');
  expect(await until(manager, 'restarting')).toEqual({
    kind: 'restarting',
    lastExit: { kind: 'signalled', signal: 'SIGKILL' },
    exitsInARow: 1,
    restartAt: expect.any(Date),
  });
  const restarted = await until(manager, 'active');
  expect(restarted.pid).not.toBe(pid);
});

test('a crash-looping etcd is restarted with backoff, and its exit code is reported', async () => {
  const { unit, open, starts } = world('exit');
  const manager = await open();
  await manager.install(unit);
  await manager.start();
  await eventually(async () => starts().length === 2);
  const state = await eventually(async () => {
    const observed = await manager.observe();
    return observed.kind === 'restarting' && observed.exitsInARow === 2 ? observed : undefined;
  });
  expect(state.lastExit).toEqual({ kind: 'exited', code: 3 });
  await delay(500);
  expect(starts()).toHaveLength(2);
  await eventually(async () => starts().length === 3);
  await manager.stop(1_000);
  expect(await manager.observe()).toEqual({
    kind: 'inactive',
    result: 'stopped',
    stoppedCleanly: true,
    enabled: 'no',
  });
});

test('restart delays are 0.1, 1, 2, 4 … seconds, capped at 60 seconds plus jitter', () => {
  const delays = [1, 2, 3, 4, 5, 6, 7, 8, 9, 2000].map((failures) => restartDelayMs(failures, 0));
  expect(delays).toEqual([100, 1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000, 60_000]);
  // From the second restart on, up to 20% jitter keeps hosts from restarting in lockstep.
  expect([1, 2, 3, 2000].map((failures) => restartDelayMs(failures, 0.5))).toEqual([
    100, 1_100, 2_200, 66_000,
  ]);
});

test('a stopped etcd stays stopped after an agent restart', async () => {
  const { unit, open, running, starts } = world();
  const manager = await open();
  await manager.install(unit);
  await manager.start();
  await eventually(async () => starts().length === 1);
  await manager.stop(5_000);
  expect(await running()).toEqual([]);
  await manager.close();
  const next = await open();
  await delay(300);
  expect(await next.observe()).toEqual({
    kind: 'inactive',
    result: 'not running',
    stoppedCleanly: false,
    enabled: 'no',
  });
  expect(starts()).toHaveLength(1);
});

test('an etcd that ignores SIGTERM is killed after the grace period', async () => {
  const { unit, at, open, running, starts } = world('stubborn');
  const manager = await open();
  await manager.install(unit);
  await manager.start();
  await eventually(async () => existsSync(at('starts.ready')));
  // Subscribe instead of polling, because this state lasts only as long as the stop.
  const notified: ServiceState[] = [];
  manager.onChange(() => {
    void manager.observe().then((state) => notified.push(state));
  });
  const startedMs = performance.now();
  await manager.stop(400);
  expect(performance.now() - startedMs).toBeGreaterThanOrEqual(400);
  expect(notified[0]).toEqual({ kind: 'deactivating', pid: starts()[0] });
  expect(await running()).toEqual([]);
});

test('a stop with no grace period kills etcd immediately, and it stays stopped', async () => {
  const { unit, at, open, running, starts } = world('polite');
  const manager = await open();
  await manager.install(unit);
  await manager.start();
  await eventually(async () => existsSync(at('starts.ready')));
  await manager.stop(0);
  expect(await running()).toEqual([]);
  await delay(300);
  expect(starts()).toHaveLength(1);
  expect(existsSync(at('starts.ended')), 'etcd must not receive SIGTERM first').toBe(false);
});

test('a frozen etcd is killed without waiting for the grace period', async () => {
  const { unit, at, open, running, starts } = world('polite');
  const manager = await open();
  await manager.install(unit);
  await manager.start();
  await eventually(async () => existsSync(at('starts.ready')));
  process.kill(starts()[0]!, 'SIGSTOP');
  await eventually(async () => (await processStat(starts()[0]!))?.frozen);
  // The grace period outlasts the test timeout, so only skipping it lets the test pass.
  await manager.stop(3_600_000);
  expect(await running()).toEqual([]);
});

test('a restart kills a running etcd without SIGTERM and starts it again', async () => {
  const { unit, at, open, starts } = world('polite');
  const manager = await open();
  await manager.install(unit);
  await manager.restart();
  expect(starts(), 'a restart must not start a stopped etcd').toEqual([]);
  await manager.start();
  await eventually(async () => existsSync(at('starts.ready')));
  process.kill(starts()[0]!, 'SIGSTOP');
  await manager.restart();
  await eventually(async () => starts().length === 2);
  expect(existsSync(at('starts.ended')), 'etcd must not receive SIGTERM first').toBe(false);
  expect((await until(manager, 'active')).pid).toBe(starts()[1]);
});

test('a listener is notified of every state change until it unsubscribes', async () => {
  const { unit, open } = world();
  const manager = await open();
  const notified: ServiceState['kind'][] = [];
  const unsubscribeFailing = manager.onChange(() => {
    throw new Error('a failing listener must not affect etcd');
  });
  // Listeners run after the state has changed, so observe returns the new state.
  const unsubscribe = manager.onChange(() => {
    void manager.observe().then((state) => notified.push(state.kind));
  });
  await manager.install(unit);
  await manager.start();
  process.kill((await until(manager, 'active')).pid, 'SIGKILL');
  await until(manager, 'restarting');
  await until(manager, 'active');
  await manager.stop(5_000);
  rmSync(unit.firstStartPermitFile);
  await manager.start();
  expect(withoutRepeats(notified)).toEqual([
    'active',
    'restarting',
    'active',
    'deactivating',
    'active',
    'inactive',
    'conditionFailed',
  ]);
  unsubscribe();
  unsubscribeFailing();
  await manager.stop(1_000);
  await delay(0);
  expect(notified.at(-1)).toBe('conditionFailed');
});

const withoutRepeats = <T>(list: readonly T[]) => list.filter((each, index) => each !== list[index - 1]);

test('logTail returns the end of the etcd log within the size limit, without stack traces', async () => {
  const { unit, at, open } = world();
  const manager = await open();
  await manager.install(unit);
  expect(await manager.logTail(100)).toBe('');
  writeFileSync(at('etcd.log'), `${'x'.repeat(500)}\npanic: tocommit(7) is out of range\n`);
  expect(await manager.logTail(35)).toBe('panic: tocommit(7) is out of range\n');
  expect(await manager.logTail(1_000)).toContain('xxx\npanic');
  const stacks = 'goroutine 7 [running]:\nmain.main()\n\t/etcd/main.go:12 +0x1d\n\n'.repeat(1_000);
  writeFileSync(at('etcd.log'), `panic: first\n\n${stacks}`.repeat(3));
  expect((await manager.logTail(1_000)).match(/^panic: first$/gm)).toHaveLength(3);
  rmSync(at('etcd.log'));
  mkdirSync(at('etcd.log'));
  await expect(manager.logTail(35)).rejects.toMatchObject({ name: 'ServiceError' });
});

const agent = `
  import { linuxFiles } from './files/linux-files.js';
  import { openProcessServices } from './supervisor/services-process.js';
  const [, , stateFile, unit, dieAt = 'never', dieWhen = 'after'] = process.argv;
  const die = () => { process.kill(process.pid, 'SIGKILL'); return new Promise(() => undefined); };
  const files = { ...linuxFiles, writeAtomic: async (path, data, options) => {
    const here = data.includes('"kind": "' + dieAt + '"');
    if (here && dieWhen === 'before') await die();
    await linuxFiles.writeAtomic(path, data, options);
    if (here && dieWhen === 'after') await die();
  } };
  console.log('opening');
  const manager = await openProcessServices({ stateFile, files });
  await manager.install(JSON.parse(unit));
  await manager.start();
  console.log(JSON.stringify(await manager.observe()));
  setInterval(() => undefined, 1000);
`;

test('etcd survives a killed agent, and the next agent adopts and supervises it', async () => {
  const { unit, stateFile, open, starts, running } = world();
  const first = runChildProgram(agent, [stateFile, JSON.stringify(unit)]);
  await first.line();
  const { pid } = JSON.parse(await first.line());
  await eventually(async () => starts().length === 1);
  await first.kill();
  expect(await running()).toEqual([pid]);
  const manager = await open();
  await manager.install(unit);
  await manager.start();
  expect(await manager.observe()).toMatchObject({ kind: 'active', pid, startedAt: expect.any(Date) });
  await delay(200);
  expect(starts()).toEqual([pid]);
  process.kill(pid, 'SIGKILL');
  await eventually(async () => starts().length === 2);
  expect((await until(manager, 'active')).pid).toBe(starts()[1]);
});

test('if the agent is killed before recording the PID, the next one adopts etcd and starts no second', async () => {
  for (const behaviour of ['run', 'stubborn']) {
    const { unit, stateFile, open, starts, running } = world(behaviour);
    const first = runChildProgram(agent, [stateFile, JSON.stringify(unit), 'running', 'before']);
    await first.line();
    await expect(first.line()).rejects.toThrow();
    expect(JSON.parse(readFileSync(stateFile, 'utf8')).child.kind).toBe('starting');
    const manager = await open();
    const state = await until(manager, 'active');
    await eventually(async () => starts().length === 1);
    await delay(300);
    expect(starts()).toEqual([state.pid]);
    await manager.stop(200);
    expect(await running()).toEqual([]);
  }
});

test('if the agent is killed just before spawning etcd, the restarted agent does not start etcd until asked to', async () => {
  const { unit, stateFile, open, starts } = world();
  const first = runChildProgram(agent, [stateFile, JSON.stringify(unit), 'starting', 'after']);
  await first.line();
  await expect(first.line()).rejects.toThrow();
  expect(starts()).toEqual([]);
  const manager = await open();
  expect(await manager.observe()).toEqual(unsupervisedExit);
  await delay(300);
  expect(starts()).toEqual([]);
  await manager.start();
  await until(manager, 'active');
  await eventually(async () => starts().length === 1);
  await delay(300);
  expect(starts()).toHaveLength(1);
});

const unsupervisedExit = {
  kind: 'inactive',
  result: 'ended while nobody watched',
  stoppedCleanly: false,
  enabled: 'yes',
};

test('an etcd that exited while no agent was running stays enabled but is not restarted', async () => {
  const { unit, open, running, starts } = world();
  const first = await open();
  await first.install(unit);
  await first.start();
  await eventually(async () => starts().length === 1);
  await first.close();
  await Promise.all((await running()).map(killAndWait));
  for (let agents = 0; agents < 2; agents += 1) {
    const next = await open();
    expect(await next.observe()).toEqual(unsupervisedExit);
    await delay(300);
    await next.close();
  }
  expect(starts()).toHaveLength(1);
  const last = await open();
  await last.stop(1_000);
  expect(await last.observe()).toEqual({
    kind: 'inactive',
    result: 'stopped',
    stoppedCleanly: true,
    enabled: 'no',
  });
});

test('an adopted etcd is restarted when it exits', async () => {
  const { unit, open, running, starts } = world();
  const first = await open();
  await first.install(unit);
  await first.start();
  await eventually(async () => starts().length === 1);
  await first.close();
  const second = await open();
  await Promise.all((await running()).map(killAndWait));
  await eventually(async () => starts().length === 2);
  await until(second, 'active');
});

test("etcd is neither started nor restarted unless the agent's approval of its data carries the current boot ID", async () => {
  const { unit, at, open, starts } = world();
  const diskVerifiedFile = at('cleared');
  const manager = await open();
  await manager.install({ ...unit, diskVerifiedFile });
  const refused = { kind: 'conditionFailed', why: expect.stringContaining(diskVerifiedFile) };
  await manager.start();
  expect(await manager.observe()).toMatchObject(refused);
  // Simulate a file left on a persistent disk by the previous boot.
  writeFileSync(diskVerifiedFile, '00000000-0000-4000-8000-000000000000\n');
  await manager.start();
  expect(await manager.observe()).toMatchObject(refused);
  writeFileSync(diskVerifiedFile, `${await currentBootId()}\n`);
  await manager.start();
  const { pid } = await until(manager, 'active');
  await eventually(async () => starts().length === 1);
  rmSync(diskVerifiedFile);
  process.kill(pid, 'SIGKILL');
  await until(manager, 'conditionFailed');
  expect(starts()).toEqual([pid]);
});

test('etcd does not start on an empty data directory without the first-start marker file, even if the agent has approved the disk', async () => {
  const { unit, at, open, starts } = world('run', 'nothing');
  writeFileSync(at('cleared'), `${await currentBootId()}\n`);
  const manager = await open();
  await manager.install({ ...unit, diskVerifiedFile: at('cleared') });
  await manager.start();
  expect(await manager.observe()).toMatchObject({
    kind: 'conditionFailed',
    why: expect.stringContaining(unit.firstStartPermitFile),
  });
  expect(starts()).toEqual([]);
});

test('repeatedly killing the agent at random moments never leaves two etcd processes', async () => {
  const { unit, stateFile, open, running, starts } = world();
  for (let round = 0; round < 12; round += 1) {
    const child = runChildProgram(agent, [stateFile, JSON.stringify(unit)]);
    await child.line();
    await delay(Math.random() * 60);
    await child.kill();
    await delay(50);
    const alive = await running();
    expect(alive.length).toBeLessThanOrEqual(1);
    if (round % 3 === 2) {
      await Promise.all(alive.map(killAndWait));
    }
  }
  const manager = await open();
  await manager.install(unit);
  await manager.start();
  const { pid } = await until(manager, 'active');
  await eventually(async () => starts().includes(pid));
  expect(await running()).toEqual([pid]);
});

test("an unrelated process that reuses etcd's PID is neither adopted nor killed", async () => {
  const { unit, stateFile, open, starts } = world();
  const unrelatedProcess = spawn('/bin/sleep', ['600']);
  onTestFinished(() => {
    unrelatedProcess.kill('SIGKILL');
  });
  const found = await processIdentity(unrelatedProcess.pid ?? 0);
  if (found.kind === 'gone') {
    throw new Error('expected the process to be running');
  }
  const identity = { ...found.identity, startTicks: found.identity.startTicks - 1 };
  mkdirSync(join(stateFile, '..'));
  const child = { kind: 'running', marker: 'm', identity, startedAt: new Date().toISOString() };
  writeFileSync(stateFile, JSON.stringify({ schema: 1, unit, wanted: true, child }));
  const manager = await open();
  expect(await manager.observe()).toEqual(unsupervisedExit);
  await manager.start();
  const state = await until(manager, 'active');
  expect(state.pid).not.toBe(identity.pid);
  await eventually(async () => starts().length === 1);
  await manager.stop(5_000);
  expect(unrelatedProcess.exitCode ?? unrelatedProcess.signalCode).toBeNull();
});

test('closing the process supervisor leaves etcd running, and etcd is no longer restarted if it exits', async () => {
  const { unit, open, running, starts } = world();
  const manager = await open();
  await manager.install(unit);
  await manager.start();
  await eventually(async () => starts().length === 1);
  await manager.close();
  const alive = await running();
  expect(alive).toHaveLength(1);
  process.kill(alive[0] ?? 0, 'SIGKILL');
  await delay(400);
  expect(starts()).toHaveLength(1);
});

test("etcd gets its environment file but not the agent's variables, and its log is rotated", async () => {
  const { unit, at, open, starts } = world();
  process.env.AGENT_SECRET = 'hunter2';
  onTestFinished(() => {
    delete process.env.AGENT_SECRET;
  });
  writeFileSync(at('etcd.log'), Buffer.alloc(17 * 1024 * 1024));
  const manager = await open();
  await manager.install(unit);
  await manager.start();
  await eventually(async () => starts().length === 1 && statSync(at('etcd.log')).size > 0);
  const environment = readFileSync(at('starts.env'), 'utf8');
  expect(environment).toContain('ETCD_BEHAVIOUR=run\n');
  expect(environment).not.toContain('hunter2');
  expect(environment).not.toContain('NODE');
  expect(readFileSync(at('etcd.log'), 'utf8')).toBe('a line for the log\n');
  expect(statSync(at('etcd.log.1')).size).toBe(17 * 1024 * 1024);
});

test.runIf(isRoot)("as root, etcd runs as the unit's user, and a missing user is reported", async () => {
  const { unit, at, open, starts } = world();
  const manager = await open();
  await manager.install({ ...unit, user: 'nobody' });
  await manager.start();
  await eventually(async () => starts().length === 1 && existsSync(at('starts.uid')));
  await eventually(async () => readFileSync(at('starts.uid'), 'utf8') === '65534\n');
  await manager.stop(5_000);
  await manager.install({ ...unit, user: 'no-such-user' });
  await manager.start();
  const state = await until(manager, 'restarting');
  expect(state.lastExit).toMatchObject({
    kind: 'notStarted',
    message: expect.stringContaining('no-such-user'),
  });
});

test('a missing binary and an invalid environment file are reported as start failures', async () => {
  const { unit, at, open } = world();
  const manager = await open();
  await manager.install({ ...unit, binary: at('absent') });
  await manager.start();
  const noBinary = await until(manager, 'restarting');
  expect(noBinary.lastExit).toMatchObject({ kind: 'notStarted', message: expect.stringContaining('ENOENT') });
  await manager.stop(1_000);
  writeFileSync(at('etcd.conf'), 'ETCD_NAME="etcd0\nETCD_DATA_DIR="/x"\n');
  await manager.install(unit);
  await manager.start();
  const badQuote = await until(manager, 'restarting');
  expect(badQuote.lastExit).toMatchObject({ kind: 'notStarted', message: expect.stringContaining('line 1') });
});

test('an invalid state file is rejected, because an untracked etcd might be running', async () => {
  const { stateFile, open } = world();
  mkdirSync(join(stateFile, '..'));
  writeFileSync(stateFile, '{"schema":1}');
  await expect(open()).rejects.toMatchObject({
    name: 'ServiceError',
    message: expect.stringContaining(stateFile),
  });
});
