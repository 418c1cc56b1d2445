/** Tests the healing loop together with its observer, on a fake node and cluster. */
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterId } from '@etcd-agent/etcd';
import { bootFilePaths, stopMarkPaths } from '@etcd-agent/platform';
import { beforeEach, describe, expect, it } from 'vitest';
import { Mutex } from '../host/mutex.js';
import { bootPermitFile } from '../host/state/boot-permit.js';
import type { StoredIdentity } from '../host/state/store.js';
import { recordFileSystems } from '../member/data/file-systems.js';
import { WalTracker } from '../member/data/wal-tracker.js';
import { otherBootstrapId, readFile, restoreHold, writeFile } from '../member/testing/fake-node.js';
import type { HealAssessment } from './assessment.js';
import { Healer } from './healer.js';
import { defaultHealerDependencies } from './healer-dependencies.js';
import type { ObservedState } from './plan/observed-state.js';
import { planHeal } from './plan/plan-heal.js';
import type { HealStep } from './plan/step.js';
import { member, observed, peer, testMemberId } from './plan/testdata/observed-states.js';
import { localNode } from './plan/testdata/plan-assertions.js';
import { StepFixture } from './testing/step-fixture.js';
import { peerView } from './views.js';

let node: StepFixture;
let healer: Healer;
let mutex: Mutex;
let plan: (observed: ObservedState) => HealStep | undefined;

beforeEach(async () => {
  node = new StepFixture('systemd');
  const { host } = node;
  node.blockingSleepMs = 0;
  node.writeData();
  // The agent parses the database only on etcd 3.5, and the fake one is not valid.
  node.etcd.statuses[2] = { version: '3.4.30' };
  await node.writeCertificates();
  await host.store.saveSpec(node.spec);
  await recordFileSystems(host, node.spec.etcd);
  host.connectEtcd = node.etcd.connect;
  host.connectMaintenance = node.etcd.connect;
  host.peers.latency = () => Promise.reject(new Error('no response'));
  host.peers.independence = async () => null;
  host.peers.view = async ({ name }) => {
    const facts = peer(0);
    if (facts.kind !== 'up' || name !== facts.node) throw new Error('timeout');
    return facts.view;
  };
  mutex = new Mutex();
  plan = () => undefined;
  healer = await Healer.open(
    host,
    () => ({}) as StoredIdentity,
    mutex,
    () => {},
    new WalTracker(host),
    {
      ...defaultHealerDependencies,
      plan(observed) {
        const step = plan(observed);
        return {
          decision: step && { rule: 'replaceMember', why: '', evidence: {}, step },
          waiting: [],
          intent: step ? 'repairing' : 'none',
        };
      },
    },
  );
});

/** Runs one round for each callback, which receives the round's assessment. */
async function runRounds(...callbacks: ((assessment: HealAssessment) => void)[]): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    node.host.log = { ...node.host.log, error: reject };
    healer.onAssessment = (assessment) => {
      callbacks.shift()?.(assessment);
      if (callbacks.length === 0) resolve();
      else healer.wake();
    };
    healer.start();
  }).finally(() => healer.close());
}
const observe = async (light = false) => (await healer.assess({ light, refresh: false }))!.observed;

describe('while the host etcd1 is dead and no call to it returns', () => {
  const never = () => new Promise<never>(() => {});
  const sights = [{ node: 'etcd1', agent: 'silent', agentForMs: 1, etcd: 'silent', etcdForMs: 1 } as const];
  const nextPlan = async () => planHeal({ ...(await observe()), files: { kind: 'intact' } });
  const nextStep = async () => (await nextPlan()).decision?.step.kind;
  /** The position at which etcd0 last saw the local member, whose WAL ends at index 3. */
  let index: string;
  beforeEach(() => {
    const { host, etcd, spec } = node;
    index = '3';
    node.service = 'conditionFailed';
    node.blockingSleepMs = 1_000;
    etcd.beforeRequest = (_method, at) => at === 1 && never();
    host.database.check = async () => ({ kind: 'sound', warnings: [] });
    host.peers.logEntry = async () => null;
    host.peers.lastQuorum = async () => ({ ageMs: 1, serving: [spec.memberId], absent: ['etcd1'] });
    host.peers.view = async ({ name }) => {
      const facts = peer(0, { sights, remembered: [{ memberId: spec.memberId, term: '2', index }] });
      return facts.kind === 'up' && name === facts.node ? facts.view : never();
    };
  });
  const loseQuorum = () => {
    node.etcd.beforeRequest = (method, at) => (at === 1 || method === 'linearizableRead') && never();
  };

  it('the first observation after a boot decides to start etcd', async () => {
    loseQuorum();
    expect(await nextStep()).toBe('startEtcd');
  });

  it('the first observation after a boot sends no further request to a quorum that may just have been lost', async () => {
    const reads: number[] = [];
    node.etcd.beforeRequest = (method, at) =>
      at === 1 ? never() : method === 'linearizableRead' && reads.push(at);
    await observe();
    expect(reads).toEqual([0]);
  });

  it('the first observation after a boot refuses a rolled-back disk', async () => {
    loseQuorum();
    index = '4';
    expect(await nextPlan()).toMatchObject({ decision: undefined, waiting: [{ cause: 'diskBehind' }] });
  });

  it('an agent that is still in its first observation fences a peer that missed a restore', async () => {
    await node.host.store.saveSpec({ ...node.spec, generation: 2 });
    const checking = new Promise<void>((resolve) => {
      node.host.database.check = () => {
        resolve();
        return never();
      };
    });
    void observe();
    await checking;
    const peers = [{ node: 'etcd2', kind: 'up', view: peerView('etcd2', healer) } as const];
    const missed = observed({ peers, localNode: localNode({ clusterId: 'abc' as ClusterId }) });
    expect(planHeal(missed).decision?.rule).toBe('fence');
  });

  it('the log is still compared before a start if the other members have a quorum', async () => {
    node.spec.agents.push(...['etcd3', 'etcd4'].map((name) => ({ ...node.spec.agents[0]!, name })));
    await node.host.store.saveSpec(node.spec);
    const { view } = node.host.peers;
    node.host.peers.view = (agent, ...rest) =>
      view(agent.name === 'etcd1' ? agent : node.spec.agents[0]!, ...rest);
    expect(await observe()).toMatchObject({ cluster: { kind: 'known' }, log: { kind: 'notCompared' } });
    expect(await nextStep()).toBe('checkDisk');
  });

  it.each([
    ['does not return', never],
    ['fails', async () => ({ addresses: [], error: 'no such name' })],
  ])('etcd starts although the lookup of its name %s', async (_, resolve) => {
    loseQuorum();
    node.spec.initialCluster[1]!.peerURLs = ['https://etcd1.test:2380'];
    await node.host.store.saveSpec(node.spec);
    node.host.machine.resolve = resolve;
    expect((await observe()).localNode.dnsProblem).toBeUndefined();
    expect(await nextStep()).toBe('startEtcd');
  });

  it('a repair observes the remaining member, however slowly it responds', async () => {
    await node.beginRepair({ newId: testMemberId(7) });
    node.etcd.beforeRequest = (_method, at) => (at === 1 ? never() : sleep(50));
    expect((await observe()).cluster).toMatchObject({ kind: 'known', healthy: [testMemberId(0)] });
  });

  it('a requested start is checked against the remaining agent', async () => {
    expect(await healer.gate.permitStart('plannedRestart', node.spec)).toBe('plannedRestart');
    index = '4';
    await expect(healer.gate.permitStart('plannedRestart', node.spec)).rejects.toThrow(/later raft log/);
  });

  it('a light poll that finds etcd stopped is a full one', async () => {
    expect((await healer.assess({ light: true, refresh: false }))?.observation.light).toBe(false);
  });

  it('a start interrupts the poll that began while etcd was running', async () => {
    let notify = (): void => {};
    node.host.services.onChange = (listener) => {
      notify = listener;
      return () => {};
    };
    node.service = 'active';
    node.etcd.beforeRequest = (_method, at) => {
      if (at !== 1) return;
      node.service = 'conditionFailed';
      notify();
      return never();
    };
    const services: string[] = [];
    await runRounds(({ observed }) => services.push(observed.service.kind));
    expect(services).toEqual(['conditionFailed']);
  });
});

describe('a planned stop', () => {
  const planStop = () => {
    plan = () => ({ kind: 'stopEtcd' });
  };

  it('is announced to the peers, and runs only after a full observation', async () => {
    // A peer that has just become unreachable would make every poll a full one.
    const { view } = node.host.peers;
    node.host.peers.view = (each, ...rest) => view({ ...each, name: 'etcd0' }, ...rest);
    const services: string[] = [];
    await runRounds(
      planStop,
      () => {},
      () => services.push(node.service),
    );
    expect([...services, node.service]).toEqual(['active', 'inactive']);
    expect(peerView('etcd2', healer)).toMatchObject({ intent: 'repairing', paused: false, etcd: 'healthy' });
  });

  it.each<[string, () => void]>([
    [
      'the spec changes while it waits for the mutex',
      () => {
        mutex.run = (act) => node.host.store.saveSpec({ ...node.spec, generation: 2 }).then(act);
      },
    ],
    [
      'the healing state changes during the observation',
      () => {
        node.etcd.beforeRequest = () => node.host.heal.change((state) => state);
      },
    ],
    [
      'the observation is slow',
      () => {
        node.etcd.beforeRequest = () => {
          node.nowMs = 5_000;
        };
      },
    ],
  ])('is dropped if %s', async (_, arrange) => {
    planStop();
    arrange();
    await runRounds(() => {});
    expect(node.service).toBe('active');
  });
});

it('the alarms are read again under the lock', async () => {
  const alarm = { type: 'NOSPACE', memberId: testMemberId(0) } as const;
  node.etcd.alarms = [alarm];
  plan = ({ cluster }) =>
    cluster.kind === 'known' && cluster.alarms.length === 1 ? { kind: 'restartEtcd' } : undefined;
  await runRounds(() => {
    node.etcd.alarms = [alarm, { ...alarm, memberId: testMemberId(1) }];
  });
  expect(node.pid).toBe(1);
});

it('a member under a restore loses its boot permit and its stop mark, and a waiting start is refused', async () => {
  await node.host.store.saveSpec({ ...node.spec, hold: restoreHold });
  node.service = 'conditionFailed';
  const permits = [bootPermitFile(node.paths), stopMarkPaths(node.paths.diskVerified).suspended];
  for (const path of permits) writeFile(path);
  await runRounds(() => {});
  expect(permits.filter(existsSync)).toEqual([]);
  expect(readFile(bootFilePaths(node.paths.diskVerified).verdict)).toContain('refuse');
});

describe('the observed state', () => {
  it('counts a member as healthy only after its own linearizable read', async () => {
    node.etcd.failOn('linearizableRead', 'deadline', [1]);
    for (const light of [false, true])
      expect(await observe(light)).toMatchObject({
        cluster: { healthy: (light ? [2, 0] : [0, 2]).map(testMemberId) },
        peers: [{ kind: 'up' }, { kind: 'silent' }],
      });
  });

  it('includes a pause, request or repair only while it is current', async () => {
    const at = node.host.clock.now().toISOString();
    const order = { by: 'ann', at };
    const pause = { until: new Date(Date.parse(at) + 600_000).toISOString() } as NonNullable<
      ObservedState['pause']
    >;
    await node.host.heal.change((state) => ({ ...state, order, pause, fencedBy: 2 }));
    await node.beginRepair();
    expect(await observe()).toMatchObject({ order, pause, fencedBy: 2, journal: { stage: 'begun' } });
    node.nowMs = 600_000;
    await node.beginRepair({ bootstrapId: otherBootstrapId });
    expect(await observe()).toMatchObject({ order: undefined, pause: undefined, journal: undefined });
  });

  it('restarts the observation period and the stall timer after the agent was suspended', async () => {
    await node.beginRepair();
    for (const [atMs, forMs] of [
      [0, 0],
      [5_000, 5_000],
      [60_000, 0],
    ] as const) {
      node.nowMs = atMs;
      expect(await observe()).toMatchObject({ watchedMs: forMs, stalledMs: forMs });
    }
  });

  it('counts the member as started only if the cluster has its client URLs', async () => {
    expect((await observe()).data.started).toBe(true);
    node.etcd.members = [member(0), member(1), member(2, { clientURLs: [] })];
    expect((await observe()).data.started).toBe(false);
  });

  it('explains an unresponsive etcd until the announced work times out', async () => {
    node.etcd.failOn('status', 'deadline', [2]);
    healer.expectUnresponsive({ what: 'a compaction', forMs: 1_000 });
    expect((await observe()).data.busy).toBe('a compaction');
    expect(healer.maintenance.blockedBy).toBe('a compaction');
    node.nowMs = 1_000;
    expect((await observe()).data.busy).toBe('');
    healer.maintenance.running = 'defragment';
    expect((await observe()).data.busy).toBe('automatic defragmentation');
  });

  it('reports a lost address, unknown free space and a skipped minor version', async () => {
    expect((await observe()).localNode).toMatchObject({ addressHere: true, versionBlocker: undefined });
    node.host.machine.addresses = () => [];
    node.host.files.freeBytes = () => Promise.reject(new Error('I/O error'));
    node.host.installedEtcd = async () => '3.7.0';
    expect((await observe()).localNode).toMatchObject({
      addressHere: false,
      freeBytes: 0,
      versionBlocker: expect.any(String),
    });
  });
});

it('a disk check detects that the running cluster has lost writes, and a start discards its result', async () => {
  node.service = 'inactive';
  node.host.database.check = async () => ({ kind: 'sound', warnings: [] });
  node.etcd.statuses[0] = { raftIndex: '2' };
  node.blockingSleepMs = 1_000;
  plan = () => ({ kind: 'checkDisk' });
  await runRounds(() => {});
  expect((await observe()).log.kind).toBe('lost');
  healer.noteStart();
  expect(await observe()).toMatchObject({ disk: { kind: 'notChecked' }, log: { kind: 'notCompared' } });
});

it('a restart that does not help is counted', async () => {
  node.blockingSleepMs = 101;
  node.etcd.failOn('status', 'deadline', [2]);
  plan = () => ({ kind: 'restartEtcd' });
  await runRounds(() => {});
  expect((await observe()).service.ineffectiveRestarts).toBe(1);
});

it("during an alarm, a voter is not stopped while a peer's intent is unknown, even with the lock", async () => {
  await node.beginRepair();
  node.etcd.alarms = [{ type: 'NOSPACE', memberId: testMemberId(0) }];
  plan = () => ({ kind: 'stopVoter' });
  await runRounds(() => {});
  expect(node.service).toBe('active');
});

it("the members' raft positions are saved for the next agent process", async () => {
  await observe();
  node.nowMs = 10_000;
  await runRounds(() => {});
  expect((await node.host.heal.observations()).members).toHaveLength(3);
});
