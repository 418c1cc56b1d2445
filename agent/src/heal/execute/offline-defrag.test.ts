import { existsSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { EtcdError } from '@etcd-agent/etcd';
import { recordStartupConfig, ServiceError } from '@etcd-agent/platform';
import { beforeEach, describe, expect, it } from 'vitest';
import type { DependentServices } from '../../host/agent-host.js';
import { Mutex } from '../../host/mutex.js';
import { etcdUnit } from '../../member/service/etcd-unit.js';
import { fakeGate } from '../../member/testing/fake-gate.js';
import { otherBootstrapId, writeFile } from '../../member/testing/fake-node.js';
import type { ObservedState } from '../plan/observed-state.js';
import { observed, stoppedState } from '../plan/testdata/observed-states.js';
import { StepFixture } from '../testing/step-fixture.js';
import { OfflineDefrag } from './offline-defrag.js';

let node: StepFixture;
let offline: OfflineDefrag;
let mutex: Mutex;
let disk: { database: string; isStaged: boolean; hasCopy: boolean; isWalIntact: boolean };
let duringCopy: () => unknown;
let startReportedMs: number | undefined;

beforeEach(async () => {
  node = new StepFixture();
  mutex = new Mutex();
  disk = { database: 'original', isStaged: false, hasCopy: false, isWalIntact: true };
  duringCopy = () => {};
  const change = (state: Partial<typeof disk>) => async () => {
    await nextTurn();
    Object.assign(disk, state);
  };
  node.host.connectEtcd = node.etcd.connect;
  node.host.database = {
    ...node.host.database,
    findTool: async () => 'etcdutl',
    isStaged: async () => disk.isStaged,
    stage: change({ isStaged: true }),
    unstage: change({ isStaged: false }),
    discardCopy: change({ hasCopy: false }),
    async defragment(_host, _tool, _dataDir, { signal }) {
      if (node.service === 'active') throw new Error('the database is locked');
      await change({ hasCopy: true })();
      await duringCopy();
      signal.throwIfAborted();
      return change({ database: 'defragmented', hasCopy: false });
    },
  };
  await node.host.store.saveSpec(node.spec);
  const gate = fakeGate(() => (disk.isWalIntact ? undefined : 'the WAL is damaged'));
  startReportedMs = undefined;
  const onStart = () => {
    startReportedMs = node.nowMs;
  };
  offline = new OfflineDefrag(node.host, { mutex, gate, maintenance: node.maintenance, onStart });
});

function begin() {
  const connection = { endpoint: node.etcd.admin(2).endpoint, ca: '', cert: '', key: '', deadlineMs: 1 };
  const stillFresh = () => {
    if (node.isStale) throw new Error('stale');
  };
  return offline.begin({
    spec: node.spec,
    tool: 'etcdutl',
    fileBytes: 1,
    connection,
    stopDeadlineMs: 0,
    stillFresh,
  });
}
const defragment = async () => (await begin()).done;
const observe = async (change: Partial<ObservedState> = {}) =>
  (await offline.explain(node.spec, async () => ({ observed: observed(change) }))).observed;
const failTool = () => Promise.reject(new Error('the tool failed'));

it('stops etcd, replaces the database under the mutex and starts etcd again', async () => {
  const { done } = await mutex.run(async () => {
    const begun = await begin();
    expect(node.service).toBe('inactive');
    for (let turn = 0; turn < 5; turn++) await nextTurn();
    expect(disk).toMatchObject({ database: 'original', isStaged: true });
    expect([offline.isStopped, node.maintenance.isOffline]).toEqual([true, true]);
    expect((await observe()).data.busy).toBe('offline defragmentation');
    return begun;
  });
  expect(await done).toBe(20_480);
  expect(disk).toMatchObject({ database: 'defragmented', isStaged: false });
  expect([node.service, offline.isStopped, node.maintenance.isOffline]).toEqual(['active', false, false]);
  expect((await observe()).data.busy).toBe('');
});

it.each<[string, () => unknown]>([
  [
    'the observation is stale',
    () => {
      node.isStale = true;
    },
  ],
  [
    'the staging directory cannot be created',
    () => {
      node.host.database.stage = failTool;
    },
  ],
  ['the agent is shutting down', () => offline.close()],
])('does not stop etcd if %s', async (_, arrange) => {
  await arrange();
  await expect(defragment()).rejects.toThrow(/stale|failed|shutting down/);
  expect([node.service, node.pid, offline.isStopped]).toEqual(['active', 1, false]);
});

it.each<[string, () => unknown]>([
  ['the tool failed', failTool],
  [
    'etcd was started',
    () => {
      node.service = 'activating';
    },
  ],
  [
    'etcd was started',
    () => {
      node.service = 'active';
    },
  ],
])('discards the copy and runs etcd on the original database if %s', async (message, event) => {
  duringCopy = event;
  await expect(defragment()).rejects.toThrow(message);
  expect(disk).toMatchObject({ database: 'original', hasCopy: false });
  expect(node.service).toMatch(/^activ/);
});

it('a shutdown cancels the copy and waits until etcd has started', async () => {
  await begin();
  await offline.close();
  expect([node.service, disk.database]).toEqual(['active', 'original']);
});

it('cancels the copy only after the other members have had no quorum for 3 s in a row', async () => {
  const unknown = { kind: 'unknown', why: '', responding: 1 } as const;
  const lost = { cluster: unknown };
  const observeEvery1500Ms = (states: Partial<ObservedState>[]) => async () => {
    for (const state of states) {
      node.nowMs += 1_500;
      await observe(state);
    }
  };
  duringCopy = observeEvery1500Ms([lost, lost, lost]);
  await expect(defragment()).rejects.toThrow('lost their quorum');
  expect([node.service, disk.database]).toEqual(['active', 'original']);
  duringCopy = observeEvery1500Ms([lost, lost, {}, lost, lost, { cluster: { ...unknown, reading: 1 } }]);
  await defragment();
  expect(disk.database).toBe('defragmented');
});

it.each<[string, () => unknown]>([
  [
    'the cluster is replaced',
    () =>
      node.host.store.saveSpec({
        ...node.spec,
        cluster: { ...node.spec.cluster, bootstrapId: otherBootstrapId },
      }),
  ],
  [
    'the WAL is damaged',
    () => {
      disk.isWalIntact = false;
    },
  ],
])('leaves etcd stopped if %s during the copy', async (_, event) => {
  duringCopy = event;
  await defragment().catch(() => {});
  expect(node.service).toBe('inactive');
});

it('a member that does not catch up stays marked for a start', async () => {
  await observe();
  node.etcd.failOn('linearizableRead', 'deadline');
  await expect(defragment()).rejects.toThrow('has not caught up');
  expect(node.nowMs).toBeGreaterThan(120_000);
  expect((await observe(stoppedState({ stoppedCleanly: true }))).service.stoppedCleanly).toBe(false);
  expect(disk.isStaged).toBe(true);
});

it('an observation that overlaps the stop attributes it to the defragmentation', async () => {
  const result = await offline.explain(node.spec, async () => {
    await defragment();
    return { observed: observed(stoppedState()) };
  });
  expect(result.observed.data.busy).toBe('offline defragmentation');
});

it("after an agent crash, the stop is not mistaken for an operator's until etcd has served again", async () => {
  Object.assign(disk, { isStaged: true, hasCopy: true });
  const { service } = stoppedState({ kind: 'inactive', stoppedCleanly: true });
  expect((await observe({ service })).service.stoppedCleanly).toBe(false);
  await observe({ own: { kind: 'silent', why: '' } });
  expect(disk).toMatchObject({ isStaged: true, hasCopy: false });
  await observe();
  expect(disk.isStaged).toBe(false);
  expect((await observe({ service })).service.stoppedCleanly).toBe(true);
});

describe('readiness', () => {
  const readiness = async () => offline.readiness(await node.assess());
  const bind = (bound: DependentServices['bound']) => {
    node.host.dependents = { bound } as DependentServices;
  };
  beforeEach(async () => {
    const { host, paths } = node;
    host.config.etcdBinary = `${node.root}/binary`;
    for (const path of [host.config.etcdBinary, paths.etcdConf, paths.etcdCa, paths.peerCa]) writeFile(path);
    await recordStartupConfig(host.files, await etcdUnit(host, node.spec));
  });

  it.each<[string, () => unknown]>([
    ['a setting has changed', () => writeFile(node.paths.etcdConf, 'ETCD_NAME=other\n')],
    ['a CA has changed', () => writeFile(node.paths.peerCa, 'other')],
    [
      'the binary has changed',
      () => {
        node.host.config.etcdBinary += '-other';
      },
    ],
    ['the running configuration is unknown', () => writeFile(node.paths.startedWith)],
    ['another unit would stop too', () => bind(async () => ['patroni.service'])],
    [
      'the bound units are unknown',
      () => bind(() => Promise.reject(new ServiceError('inspect', 'timeout', true))),
    ],
    [
      'there is no tool',
      () => {
        node.host.database.findTool = failTool;
      },
    ],
  ])('is denied if %s', async (_, arrange) => {
    arrange();
    expect(await readiness()).toHaveProperty('blocker');
  });

  it('is denied for an hour after a failure', async () => {
    expect(await readiness()).toEqual({ tool: 'etcdutl' });
    duringCopy = failTool;
    await defragment().catch(() => {});
    node.nowMs += 3_599_999;
    expect(await readiness()).toHaveProperty('blocker');
    node.nowMs += 1;
    expect(await readiness()).toEqual({ tool: 'etcdutl' });
  });
});

it('does not block healing during the copy or while the member catches up', async () => {
  await node.host.heal.change((state) => ({ ...state, fencedBy: node.spec.generation }));
  duringCopy = () => Promise.race([mutex.run(async () => {}), nextTurn().then(failTool)]);
  let whileCatchingUp: unknown;
  node.etcd.beforeRequest = () => {
    whileCatchingUp = [offline.isStopped, existsSync(node.paths.diskVerified)];
  };
  await defragment();
  expect(whileCatchingUp).toEqual([false, true]);
});

it('reports the start only after a queued start job has run', async () => {
  node.queueStartJob();
  await defragment();
  expect(startReportedMs).toBeGreaterThanOrEqual(100);
});

it('a shutdown does not wait for the member to catch up, and leaves it marked for a start', async () => {
  node.etcd.beforeRequest = () => {
    void offline.close();
    throw new EtcdError('deadline', 'etcd2', 'timeout');
  };
  await expect(defragment()).rejects.toThrow('shutting down');
  expect([node.service, disk.isStaged]).toEqual(['active', true]);
});

it('an interrupted defragmentation is found once the data directory is readable again', async () => {
  disk.isStaged = true;
  const { database } = node.host;
  const { service } = stoppedState({ kind: 'inactive', stoppedCleanly: true });
  node.host.database = { ...database, isStaged: () => Promise.reject(new Error('EIO')) };
  await observe({ service });
  node.host.database = database;
  expect((await observe({ service })).service.stoppedCleanly).toBe(false);
});
