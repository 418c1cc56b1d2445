import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type DependentUnit,
  linuxFiles,
  type ServiceManager,
  type ServiceState,
  silentLogger,
  systemClock,
} from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import { agentPaths, configSchema } from '../../host/config.js';
import type { EventLog } from '../../host/state/events.js';
import { DependentTracker } from './dependent-tracker.js';

const active = { kind: 'active', pid: 7 } as const;

async function host() {
  const stateDir = mkdtempSync(join(tmpdir(), 'dependents-'));
  onTestFinished(() => rmSync(stateDir, { recursive: true, force: true }));
  const states: Record<string, DependentUnit['state']> = {
    bound: 'running',
    requires: 'running',
    idle: 'stopped',
  };
  const facts = { restarts: 0, hasStartedAfterEtcd: false };
  const started: string[] = [];
  const failures: string[] = [];
  let nowMs = 0;
  const ports = {
    files: linuxFiles,
    paths: agentPaths(configSchema.parse({ stateDir })),
    clock: { ...systemClock, monotonicMs: () => nowMs },
    log: silentLogger,
  };
  const units = {
    list: async () =>
      Object.entries(states).map(([name, state]) => ({
        name,
        state,
        isBound: name !== 'requires',
        isUp: state === 'running',
        wasUpAtExit: false,
        isQueued: state === 'changing',
        activeMs: 5_000,
        ...facts,
      })),
    async start(name: string) {
      started.push(name);
      states[name] = 'changing';
    },
  };
  const events = {
    async record(kind, _rule, message) {
      if (kind === 'failed') failures.push(message);
    },
  } as EventLog;
  const services = {
    async stop(_deadlineMs) {
      states.bound = 'stopped';
    },
  } as ServiceManager;
  let tracker = await DependentTracker.open(ports, units);
  return {
    stateDir,
    states,
    facts,
    started,
    failures,
    tracker: () => tracker,
    stop: () => tracker.wrap(services).stop(0),
    restarts: async () => (await tracker.list()).map(({ restart }) => restart),
    async restartAgent() {
      tracker = await DependentTracker.open(ports, units);
    },
    tick(service: ServiceState = active, { isServing = true, afterMs = 1_000 } = {}) {
      nowMs += afterMs;
      return tracker.follow(service, async () => isServing, events);
    },
  };
}

test('a bound unit starts only once etcd serves, also after an agent restart and a second stop', async () => {
  const { stop, tick, restartAgent, started, states, restarts, stateDir } = await host();
  await stop();
  await restartAgent();
  await stop();
  await tick({ kind: 'activating' });
  await tick(active, { isServing: false });
  expect(started).toEqual([]);
  await tick();
  expect(started).toEqual(['bound']);
  expect(await restarts()).toEqual(['pending', 'none', 'none']);
  states.bound = 'running';
  await tick();
  expect(await restarts()).toEqual(['none', 'none', 'none']);
  expect(readdirSync(stateDir)).toEqual([]);
});

test.each([
  ['an operator stops it', 'stopped', active, []],
  ['it fails without etcd', 'failed', active, ['requires']],
  ['a crash of etcd stops it', 'stopped', { ...active, exitsInARow: 1 }, ['requires']],
] as const)(
  'a Requires= unit is started only if etcd is the cause: %s',
  async (_, state, service, expected) => {
    const { stop, tick, started, states } = await host();
    await stop();
    states.requires = state;
    await tick(service);
    expect(started).toEqual(['bound', ...expected]);
  },
);

test.each([
  ['fails', 'failed', 1_000],
  ['keeps restarting', 'changing', 121_000],
] as const)('a unit that %s is reported once and not started again', async (_, state, afterMs) => {
  const { stop, tick, started, states, failures, restarts } = await host();
  await stop();
  await tick();
  states.bound = state;
  await tick(active, { afterMs });
  await tick();
  expect(started).toEqual(['bound']);
  expect(failures).toEqual(['bound stopped with etcd and did not start again']);
  expect((await restarts())[0]).toBe('failed');
  states.bound = 'running';
  expect((await restarts())[0]).toBe('none');
});

test('etcd is stopped and its units start again even if the record cannot be written', async () => {
  const { stop, tick, started, stateDir } = await host();
  rmSync(stateDir, { recursive: true });
  await stop();
  await tick();
  expect(started).toEqual(['bound']);
});

test('a unit that crashes soon after it has started counts as failed', async () => {
  const { stop, tick, states, facts, restarts } = await host();
  await stop();
  await tick();
  states.bound = 'running';
  await tick();
  expect((await restarts())[0]).toBe('none');
  facts.restarts = 1;
  expect((await restarts())[0]).toBe('failed');
});

test('a unit that ran again and was then stopped while the agent was down stays stopped', async () => {
  const { stop, tick, restartAgent, facts, started } = await host();
  await stop();
  facts.hasStartedAfterEtcd = true;
  await restartAgent();
  await tick();
  expect(started).toEqual([]);
});

test.each([
  ['the agent sees the failed unit', [{ kind: 'failed', exitsInARow: 1 }, active]],
  ['etcd runs again before the next check', [{ kind: 'active', pid: 8 }]],
] as const)('a start that another exit of etcd prevented is repeated if %s', async (_, later) => {
  const { stop, tick, started, states, failures } = await host();
  await stop();
  await tick({ ...active, exitsInARow: 1 });
  states.bound = 'stopped';
  // The unit's start job replaces the automatic restart of etcd, so systemd does not count this exit.
  for (const service of later) await tick(service as ServiceState);
  expect(started).toEqual(['bound', 'bound']);
  expect(failures).toEqual([]);
});

test.each([
  ['stopped', ['idle']],
  ['running', []],
] as const)(
  "a unit that waited for etcd's refused start, and is %s afterward, causes the starts %j",
  async (state, expected) => {
    const { tick, started, states } = await host();
    states.idle = 'changing';
    await tick({ kind: 'conditionFailed', why: 'the database is damaged' });
    states.idle = state;
    await tick();
    expect(started).toEqual(expected);
  },
);

test.each(['stop', 'restart'] as const)('the running units are saved before a %s of etcd', async (method) => {
  const { tracker, stateDir } = await host();
  let saved: string[] = [];
  const act = async () => {
    saved = readdirSync(stateDir);
  };
  const services = tracker().wrap({ [method]: act } as unknown as ServiceManager);
  await (method === 'stop' ? services.stop(0) : services.restart());
  expect(saved).toEqual(['dependent-units.json']);
});

test('only running, bound units are reported as stopping with etcd', async () => {
  const { tracker } = await host();
  expect(await tracker().bound()).toEqual(['bound']);
});

test('forgotten units are not started, even after an agent restart', async () => {
  const { tracker, stop, restartAgent, tick, started } = await host();
  await stop();
  await tracker().forget();
  await restartAgent();
  await tick();
  expect(started).toEqual([]);
});

test('a unit that was starting when etcd stopped again is started again', async () => {
  const { stop, tick, started } = await host();
  await stop();
  await tick();
  await stop();
  await tick();
  expect(started).toEqual(['bound', 'bound']);
});

test('a unit that stopped with a crashed etcd is started after an agent restart', async () => {
  const { tick, restartAgent, states, started } = await host();
  await tick({ ...active, exitsInARow: 1 }, { isServing: false });
  states.bound = 'stopped';
  await restartAgent();
  await tick();
  expect(started).toEqual(['bound']);
});

test('a unit that failed between two stops of etcd is started', async () => {
  const { stop, tick, states, started } = await host();
  await stop();
  states.requires = 'failed';
  await stop();
  await tick();
  expect(started).toEqual(['bound', 'requires']);
});

test('a unit that is slow to stop after a crash is started even if the agent also stops etcd', async () => {
  const { stop, tick, states, started } = await host();
  await tick({ ...active, exitsInARow: 1 }, { isServing: false });
  await stop();
  states.requires = 'stopped';
  await tick();
  expect(started).toEqual(['bound', 'requires']);
});

test.each([
  ['etcd has just exited', 'deactivating', 'pending'],
  ['an operator has stopped it since etcd restarted', 'active', 'none'],
])(
  'if a bound unit is already down because %s, and etcd is %s, its restart is: %s',
  async (_, kind, restart) => {
    const { tracker, states, facts, restarts } = await host();
    states.bound = 'stopped';
    Object.assign(facts, { wasUpAtExit: true });
    const services = { observe: async () => ({ kind }), async stop(_deadlineMs) {} } as ServiceManager;
    await tracker().wrap(services).stop(0);
    expect((await restarts())[0]).toBe(restart);
  },
);
