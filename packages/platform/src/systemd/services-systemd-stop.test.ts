/** Tests stops and restarts against a fake systemd, with a fake etcd process and clock. */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import * as processes from '../process/processes.js';
import { stopMarkPaths } from '../services/stop-mark.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { systemdServices } from './services-systemd.js';

afterEach(() => void vi.restoreAllMocks());

const healthy = { shutdownMs: 500, isFrozen: false, isKillable: true, dependents: '', loadState: 'loaded' };

function setUp(changes: Partial<typeof healthy> = {}) {
  const { shutdownMs, isFrozen, isKillable, dependents, loadState } = { ...healthy, ...changes };
  const directory = temporaryDirectory();
  const diskVerifiedFile = join(directory, 'verified');
  const approveStart = () => {
    for (const path of [diskVerifiedFile, ...Object.values(stopMarkPaths(diskVerifiedFile))])
      writeFileSync(path, '');
  };
  const unit = {
    nowMs: 0,
    exitMs: Infinity,
    job: '',
    wasKilled: false,
    areDependentsUp: true,
    isSilent: false,
  };
  const isRunning = () => unit.nowMs < unit.exitMs;
  const identity = { pid: 99_999_999, startTicks: 1, bootId: 'boot' };
  vi.spyOn(processes, 'processIdentity').mockResolvedValue({ kind: 'running', identity });
  vi.spyOn(processes, 'processStat').mockResolvedValue({ sessionId: 1, startTicks: 1, frozen: isFrozen });
  vi.spyOn(processes, 'isSameProcess').mockImplementation(async () => isRunning());
  const hooks = { onStop() {} };
  const services = systemdServices({
    unitDirectory: directory,
    markers: { diskVerifiedFile, firstStartPermitFile: join(directory, 'permit') },
    clock: {
      now: () => new Date(unit.nowMs),
      monotonicMs: () => unit.nowMs,
      async sleep(ms) {
        unit.nowMs += ms;
      },
    },
    async systemctl([verb, ...options]) {
      if (verb === 'stop' || verb === 'restart') {
        unit.job = verb;
        unit.exitMs = unit.nowMs + shutdownMs;
        unit.areDependentsUp &&= options.includes('--job-mode=ignore-dependencies');
        hooks.onStop();
      }
      if (verb === 'kill' && isKillable) {
        unit.wasKilled = true;
        unit.exitMs = unit.nowMs;
        unit.areDependentsUp &&= unit.job !== '';
      }
      const state = isRunning() ? `active\nMainPID=${identity.pid}` : 'inactive\nResult=success';
      const stdout = `LoadState=${loadState}\nActiveState=${state}\nRequiredBy=${dependents}\n`;
      return { kind: 'exited', code: verb === 'show' && unit.isSilent ? 1 : 0, stdout, stderr: '' };
    },
  });
  return { services, unit, hooks, directory, approveStart };
}

test.each([
  ['waits for an etcd that exits in time', {}, 500, false],
  ['kills a slow etcd at the deadline', { shutdownMs: 5_000 }, 1_000, true],
  ['kills a frozen etcd immediately', { isFrozen: true }, 0, true],
])('a stop %s, and leaves dependent units running', async (_, etcd, nowMs, wasKilled) => {
  const { services, unit } = setUp(etcd);
  await services.stop(1_000);
  expect(unit).toMatchObject({ job: 'stop', nowMs, wasKilled, areDependentsUp: true });
});

test("a stop withdraws the approval to start beforehand, and again after an operator's concurrent stop", async () => {
  const { services, hooks, directory, approveStart } = setUp();
  approveStart();
  hooks.onStop = () => {
    expect(readdirSync(directory)).toEqual([]);
    approveStart();
  };
  await services.stop(1_000);
  expect(readdirSync(directory)).toEqual([]);
});

test('a stop fails if systemd does not confirm that etcd has exited', async () => {
  const { services, unit } = setUp();
  unit.isSilent = true;
  await expect(services.stop(1_000)).rejects.toThrow('did not exit');
});

test.each([
  [500, false],
  [60_000, true],
])(
  'a restart of an etcd that needs %i ms to exit leaves dependent units running',
  async (shutdownMs, wasKilled) => {
    const { services, unit } = setUp({ shutdownMs, dependents: 'patroni.service' });
    await services.restart();
    expect(unit).toMatchObject({ job: 'restart', wasKilled, areDependentsUp: true, exitMs: unit.nowMs });
  },
);

test('a restart fails if etcd survives the kill', async () => {
  await expect(setUp({ isKillable: false }).services.restart()).rejects.toThrow('did not exit');
});

test('disabling a masked unit removes only its own links', async () => {
  const { services, directory } = setUp({ loadState: 'masked' });
  for (const name of ['a.wants', 'backup']) mkdirSync(join(directory, name));
  for (const name of ['a.wants/etcd', 'a.wants/other', 'backup/etcd'])
    writeFileSync(join(directory, `${name}.service`), '');
  await services.disable();
  expect(readdirSync(join(directory, 'a.wants'))).toEqual(['other.service']);
  expect(readdirSync(join(directory, 'backup'))).toEqual(['etcd.service']);
});
