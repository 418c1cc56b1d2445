import { beforeEach, expect, it } from 'vitest';
import { recordFileSystems } from '../member/data/file-systems.js';
import { ObservationHistory } from './observe/cluster/observation-history.js';
import { ServedReadTracker } from './observe/cluster/served-reads.js';
import { planHeal } from './plan/plan-heal.js';
import { observed, testMemberId, wipedState } from './plan/testdata/observed-states.js';
import { StateRecorder } from './state-recorder.js';
import { discardedEvents, StepFixture } from './testing/step-fixture.js';

const positions = [{ memberId: testMemberId(2), term: '2', index: '9' }];
const { own, data } = observed();
let node: StepFixture;
beforeEach(() => {
  node = new StepFixture();
});
const record = async () =>
  new StateRecorder(
    node.host,
    discardedEvents,
    new ObservationHistory(positions),
    new ServedReadTracker(undefined),
  ).record({ ...(await node.assess()), plan: planHeal(observed(node.facts)) });

it.each([
  ['the member serves from it', 'new', own, data.wal],
  ['etcd is down', 'root', { kind: 'notAsked' }, data.wal],
  ['another member responds', 'root', { ...own, memberId: testMemberId(9) }, data.wal],
  ['it has no WAL', 'root', own, { kind: 'none' }],
  ["it has another cluster's WAL", 'root', own, { ...data.wal, clusterId: 'other' }],
])('if a new file system is mounted and %s, the trusted one is "%s"', async (_, id, etcd, wal) => {
  await recordFileSystems(node.host, node.spec.etcd);
  node.mounts.set(node.dataDir, 'new');
  node.facts = {
    own: etcd as typeof own,
    data: { ...data, wal: wal as typeof data.wal, fileSystem: 'other' },
  };
  await record();
  expect((await node.host.heal.read()).fileSystem?.id).toBe(id);
});

it('raft positions are saved, and a replacement request is deleted only after it expires', async () => {
  const { heal, clock } = node.host;
  const order = { by: 'ann', at: clock.now().toISOString() };
  await heal.change((state) => ({ ...state, order }));
  node.nowMs = 10_000;
  await record();
  expect((await heal.observations()).members).toEqual(positions);
  expect((await heal.read()).order).toEqual(order);
  node.nowMs = 600_000;
  await record();
  expect((await heal.read()).order).toBeUndefined();
});

it.each([
  ['stops the repairs', 3, wipedState, true],
  ['is below the limit', 2, wipedState, false],
  ['has not happened', 3, observed, false],
])('the time of a failure that %s is saved only if it is needed', async (_, length, state, isSaved) => {
  const { wallMs } = observed();
  const history = Array.from({ length }, () => ({
    rule: 'rejoinDataGone',
    startedMs: wallMs,
    endedMs: wallMs,
  }));
  node.facts = state({ history, watchedMs: 0 });
  await record();
  node.facts = { ...node.facts, wallMs: wallMs + 1_000 };
  await record();
  expect((await node.host.heal.read()).relapsedAt).toBe(isSaved ? new Date(wallMs).toISOString() : undefined);
  node.facts = {};
  await node.beginRepair();
  await node.run({ kind: 'finishRepair', id: testMemberId(7) });
  expect((await node.host.heal.read()).relapsedAt).toBeUndefined();
});
