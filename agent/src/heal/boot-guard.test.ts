import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { bootFilePaths, linuxFiles } from '@etcd-agent/platform';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { AgentHost } from '../host/agent-host.js';
import { Mutex } from '../host/mutex.js';
import { bootPermitFile, revokeBootPermit } from '../host/state/boot-permit.js';
import type { EventLog } from '../host/state/events.js';
import { writeFile } from '../member/testing/fake-node.js';
import type { HealAssessment } from './assessment.js';
import { BootGuard } from './boot-guard.js';
import { planHeal } from './plan/plan-heal.js';
import { observed, stoppedState } from './plan/testdata/observed-states.js';
import { discardedEvents, StepFixture } from './testing/step-fixture.js';

test('an assessment from before a restore does not grant the revoked boot permit again', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'boot-guard-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await mkdir(join(dir, 'member/wal'), { recursive: true });
  const paths = { stateDir: dir };
  const host = { files: linuxFiles, paths, services: { kind: 'systemd' } } as AgentHost;
  let isOld = false;
  const guard = new BootGuard(host, {
    mutex: new Mutex(),
    events: {} as EventLog,
    isOld: async () => isOld,
    compare: vi.fn(),
  });
  const healthy = {
    observed: observed(),
    plan: planHeal(observed()),
    observation: { light: true },
    spec: { etcd: { dataDir: dir } },
  } as HealAssessment;
  await guard.update(healthy);
  expect(existsSync(bootPermitFile(paths))).toBe(true);

  await revokeBootPermit(linuxFiles, paths);
  isOld = true;
  await guard.update(healthy);
  expect(existsSync(bootPermitFile(paths))).toBe(false);
});

function guardedNode(compare = () => new Promise<'equal'>(() => {})) {
  const node = new StepFixture('systemd');
  node.writeData();
  const mutex = new Mutex();
  const guard = new BootGuard(node.host, {
    mutex,
    events: discardedEvents,
    isOld: async () => node.isStale,
    compare,
  });
  return {
    node,
    mutex,
    permit: bootPermitFile(node.paths),
    update: async () => guard.update(await node.assess()),
  };
}

test('a stopped member keeps its boot permit, but is not granted one', async () => {
  const { node, permit, update } = guardedNode();
  node.facts = stoppedState();
  await update();
  expect(existsSync(permit)).toBe(false);
  writeFile(permit);
  await update();
  expect(existsSync(permit)).toBe(true);
});

test('the boot permit is not granted if a restore acquires the mutex first', async () => {
  const { node, mutex, permit, update } = guardedNode();
  mutex.run = (act) => {
    node.isStale = true;
    return act();
  };
  await update();
  expect(existsSync(permit)).toBe(false);
});

test('a boot permit that cannot be written does not stop healing', async () => {
  const { node, permit, update } = guardedNode();
  node.failOn(permit);
  await expect(update()).resolves.toBeUndefined();
});

test('an unverified start stays on record until the serving member has been compared with a peer', async () => {
  const comparisons: ((result: 'equal') => void)[] = [];
  const { node, update } = guardedNode(() => new Promise((resolve) => comparisons.push(resolve)));
  const { unverified } = bootFilePaths(node.paths.diskVerified);
  writeFile(unverified);
  for (const [facts, count] of [
    [stoppedState(), 0],
    [{}, 1],
    [{}, 1],
  ] as const) {
    node.facts = facts;
    await update();
    expect([existsSync(unverified), comparisons.length]).toEqual([true, count]);
  }
  comparisons[0]?.('equal');
  await expect.poll(() => existsSync(unverified), { interval: 1, timeout: 60_000 }).toBe(false);
});
