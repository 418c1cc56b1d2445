import { truncateSync } from 'node:fs';
import type { Alarm } from '@etcd-agent/etcd';
import { beforeEach, describe, expect, it } from 'vitest';
import type { HealAssessment } from '../../heal/assessment.js';
import type { Healer } from '../../heal/healer.js';
import { member, observed, stoppedState, testMemberId } from '../../heal/plan/testdata/observed-states.js';
import { discardedEvents, StepFixture } from '../../heal/testing/step-fixture.js';
import type { ConfigTrial } from '../../host/state/store.js';
import { effectiveSpec } from '../../member/config/effective-spec.js';
import { fakeGate } from '../../member/testing/fake-gate.js';
import { readFile, writeFile } from '../../member/testing/fake-node.js';
import { ConfigTrialWatch } from './trial-watch.js';

const noQuorum = { cluster: { kind: 'unknown', why: '', responding: 0 } } as const;
const full: Alarm = { type: 'NOSPACE', memberId: testMemberId(2) };
let node: StepFixture;
let watch: ConfigTrialWatch;
let last: HealAssessment | undefined;
let startBlocker: string | undefined;
/** The service's state at each reported start. */
let reportedStarts: string[];

beforeEach(async () => {
  node = new StepFixture();
  node.writeData();
  last = undefined;
  reportedStarts = [];
  startBlocker = undefined;
  await node.host.store.saveSpec(node.spec);
  const healer = {
    events: discardedEvents,
    spec: () => effectiveSpec(node.host),
    lastAssessment: () => last,
    gate: fakeGate(() => startBlocker),
    get nowMs() {
      return node.nowMs;
    },
  };
  watch = new ConfigTrialWatch(node.host, healer as unknown as Healer, () =>
    reportedStarts.push(node.service),
  );
});

function saveTrial(stage: ConfigTrial['stage'], change: Partial<ConfigTrial> = {}) {
  const { cluster, etcd } = node.spec;
  return node.host.store.saveTrial({
    bootstrapId: cluster.bootstrapId,
    good: { ...etcd, electionTimeout: 1234 },
    stage,
    ...change,
  });
}

/** Returns the stage of the trial afterward. */
async function advance(change: Partial<HealAssessment> = {}) {
  last = { ...(await node.assess()), spec: (await effectiveSpec(node.host))!, ...change };
  await watch.advance(async () => last);
  return (await node.host.store.trial())?.stage;
}

describe('a new configuration', () => {
  beforeEach(() => saveTrial('pending'));

  it('is accepted only after a later observation in which the member serves', async () => {
    expect(await advance({ atMs: -1 })).toBe('pending');
    expect(await advance({ observation: node.etcd.observation({ 2: { list: undefined } }) })).toBe('pending');
    node.etcd.alarms = [full];
    expect(await advance()).toBeUndefined();
    expect(node.pid).toBe(1);
  });

  it.each<[string, () => void]>([
    ['a write fails', () => node.etcd.failOn('put', 'deadline', [2])],
    [
      'its files are not installed',
      () => {
        node.facts = { files: { kind: 'damaged', which: [] } };
      },
    ],
    [
      'the database fills a lowered quota',
      () => {
        node.spec.etcd.quotaBackendBytes = 20_480;
      },
    ],
    [
      'an alarm appears after the quota was lowered',
      () => {
        node.spec.etcd.quotaBackendBytes = 1024 ** 3;
        node.etcd.beforeRequest = () => {
          node.etcd.alarms = [full];
        };
      },
    ],
    [
      'etcd still runs with the old settings',
      () => {
        const { etcdConf, etcdCa, peerCa, startedWith } = node.paths;
        for (const path of [etcdConf, etcdCa, peerCa]) writeFile(path);
        writeFile(startedWith, `1:2\n${'a'.repeat(64)}  -\nETCD_ELECTION_TIMEOUT=1234\n`);
      },
    ],
  ])('stays pending if %s', async (_, arrange) => {
    arrange();
    expect(await advance()).toBe('pending');
  });

  it('is rolled back after a long stall, but a quorum loss or another change restarts the timer', async () => {
    node.etcd.failOn('put', 'deadline');
    const anHourLater = (change: Partial<HealAssessment> = {}) => {
      node.nowMs += 3_600_000;
      return advance(change);
    };
    expect(await anHourLater()).toBe('pending');
    expect(await anHourLater({ observed: observed(noQuorum) })).toBe('pending');
    await saveTrial('pending');
    expect(await anHourLater()).toBe('pending');
    await node.host.store.saveSpec({ ...node.spec, etcd: { ...node.spec.etcd, electionTimeout: 3000 } });
    expect(await anHourLater()).toBe('pending');
    expect(await anHourLater()).toBe('reverted');
    expect([node.service, node.pid]).toEqual(['active', 2]);
    expect(readFile(node.paths.etcdConf)).toMatch(/ELECTION_TIMEOUT="?1234/);
  });

  it('is rolled back after a restart only once etcd has had time to load its database', async () => {
    const { etcdConf, etcdCa, peerCa, startedWith } = node.paths;
    for (const path of [etcdConf, etcdCa, peerCa]) writeFile(path);
    writeFile(startedWith, `1:2\n${'a'.repeat(64)}  -\n`);
    truncateSync(node.database, 1024 ** 3);
    node.etcd.failOn('put', 'deadline');
    await advance();
    node.nowMs += node.spec.healing.hangUptimeMs + 1;
    expect(await advance()).toBe('pending');
    node.nowMs += 3_600_000;
    expect(await advance()).toBe('reverted');
  });

  it('is not rolled back to identical settings, or to an address that the host has lost', async () => {
    node.facts = stoppedState();
    node.etcd.failOn('put', 'deadline');
    await saveTrial('pending', { good: node.spec.etcd });
    expect(await advance()).toBeUndefined();
    await saveTrial('pending', {
      good: { ...node.spec.etcd, initialAdvertisePeerURLs: ['https://10.0.0.9:2380'] },
    });
    expect(await advance()).toBe('pending');
  });

  it.each([
    ['3.5.30', '3.5.30'],
    ['3.6.5', undefined],
  ])('with a crashing binary and a remaining peer on %s selects binary %s', async (version, binary) => {
    await saveTrial('pending', {
      good: node.spec.etcd,
      program: { choice: node.writeBinary('3.5.30'), version: '3.5.30' },
    });
    node.host.installedEtcd = async () => node.activeBinary ?? '3.6.5';
    node.spec.unwanted = ['etcd1'];
    node.etcd.statuses[0] = { version };
    node.etcd.failOn('put', 'deadline');
    node.facts = stoppedState();
    await advance();
    expect(node.activeBinary).toBe(binary);
  });
});

describe('reverting the member', () => {
  beforeEach(() => saveTrial('reverting'));

  it('does not stop etcd before the first observation or during a repair', async () => {
    await watch.advance(async () => undefined);
    await node.beginRepair();
    node.facts = noQuorum;
    expect(await advance()).toBe('reverting');
    node.facts = {};
    expect(await advance()).toBe('reverted');
    expect([node.service, node.pid]).toEqual(['active', 1]);
    expect(readFile(node.paths.etcdConf)).toMatch(/CLUSTER_STATE="?existing/);
  });

  it('changes nothing if etcd cannot be stopped', async () => {
    node.failOn('stop');
    await expect(advance()).rejects.toThrow('injected');
    expect(readFile(node.paths.etcdConf)).toBeUndefined();
  });

  it('leaves etcd stopped, and is not repeated, if the data fails its check', async () => {
    startBlocker = 'the WAL is behind';
    await expect(advance()).rejects.toThrow(startBlocker);
    expect([node.service, (await node.host.store.trial())?.stage]).toEqual(['inactive', 'reverted']);
  });
});

describe('reverting the cluster', () => {
  const peerURLs = ['https://10.0.0.9:2380'];
  beforeEach(() => saveTrial('reverted'));

  it("restores the peer URL and disarms only this member's NOSPACE alarm", async () => {
    const others: Alarm[] = [
      { ...full, type: 'CORRUPT' },
      { ...full, memberId: testMemberId(1) },
    ];
    node.etcd.alarms = [full, ...others];
    node.etcd.members[2] = member(2, { peerURLs });
    expect(await advance()).toBe('rolledBack');
    expect(node.etcd.members).toEqual([member(0), member(1), member(2)]);
    expect(node.etcd.alarms).toEqual(others);
    node.etcd.alarms = [full];
    await advance();
    expect(node.etcd.alarms, 'a finished rollback disarms nothing').toEqual([full]);
  });

  it('does not update a learner, or disarm the alarm of a database that is still full', async () => {
    await saveTrial('reverted', { good: { ...node.spec.etcd, quotaBackendBytes: 20_480 } });
    node.etcd.alarms = [full];
    node.etcd.members[2] = member(2, { peerURLs, role: 'learner' });
    await advance();
    expect([node.etcd.members[2]?.role, node.etcd.alarms]).toEqual(['learner', [full]]);
  });

  it('waits until the member is healthy with the old settings', async () => {
    node.etcd.alarms = [full];
    const own = { ...observed().own, healthy: false };
    for (const change of [
      { spec: node.spec },
      { observed: observed(noQuorum) },
      { observed: observed({ own }) },
    ])
      expect(await advance(change)).toBe('reverted');
    expect(node.etcd.alarms).toEqual([full]);
  });
});

it.each([
  [undefined, 'active'],
  ['the database is damaged', 'inactive'],
])('a rollback reports its start attempt to the reconciler (blocker: %s)', async (blocker, service) => {
  startBlocker = blocker;
  await saveTrial('reverting');
  await advance().catch(() => {});
  expect(reportedStarts).toEqual([service]);
});
