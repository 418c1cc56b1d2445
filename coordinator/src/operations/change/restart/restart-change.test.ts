import { beforeEach, expect, it } from 'vitest';
import { ownIncarnationId } from '../../../testing/bootstrap-scenarios.js';
import { type RunningCluster, runningCluster } from '../../../testing/running-cluster.js';
import type { RunningNode } from '../../../testing/running-node.js';
import { planRestart, type RestartRequest } from './plan/plan-restart.js';
import { restartChange } from './restart-change.js';

let cluster: RunningCluster;
beforeEach(async () => {
  cluster = await runningCluster();
});

const pendingRestart = { settings: ['ETCD_SNAPSHOT_COUNT'], trust: false, program: false };
const rolledBack = { waiting: [{ rule: 'rolledBack', reason: '' }] };

function changeOf(
  given: Partial<RestartRequest> = {},
  ownAddresses: string[] = [],
): ReturnType<typeof restartChange> {
  const request = { nodes: ['n1'], pending: false, reboot: false, canary: undefined, yes: true, ...given };
  return {
    ...restartChange(cluster.context, request),
    plan: (observed) => planRestart(request, { ...observed, ownAddresses }),
  };
}

it('only the named member restarts, after its agent has received the current spec', async () => {
  cluster.node('n1').generation = 2;
  await cluster.run(changeOf());
  expect(cluster.history).toEqual(['restart n1']);
});

it('--pending restarts only the members with pending changes', async () => {
  cluster.node('n2').set({ pendingRestart });
  await cluster.run(changeOf({ nodes: [], pending: true }));
  expect(cluster.history).toEqual(['restart n2']);
});

it.each<[string, string, Partial<RunningNode>, string]>([
  ['another member is down', 'n2', { isUp: false }, 'cannot be restarted now'],
  ['another agent is down', 'n2', { isAgentUp: false }, 'n2'],
  ['the state directory is stale', 'n2', { generation: 4 }, 'stale'],
  [
    'the data directory is empty',
    'n1',
    { observation: { dataDir: { kind: 'empty' } } },
    'cannot be restarted now',
  ],
  [
    "etcd's files are hidden",
    'n1',
    { observation: { waiting: [{ rule: 'filesHidden', reason: '' }] } },
    'cannot be restarted now',
  ],
  [
    'the WAL is missing',
    'n1',
    { observation: { dataDir: { kind: 'ours', bootstrapId: ownIncarnationId, wal: { kind: 'none' } } } },
    'cannot be restarted now',
  ],
  [
    'the database exceeds the configured quota',
    'n1',
    { fileBytes: 3e9, quotaBytes: 8e9 },
    'cannot be restarted now',
  ],
  [
    'another minor version is installed',
    'n1',
    { pendingRestart: { ...pendingRestart, etcd: '3.6.18' } },
    'cannot be restarted now',
  ],
  [
    'another minor version is installed, and the pending changes are unknown',
    'n1',
    { installedVersion: '3.6.18', observation: { pendingRestart: undefined } },
    'cannot be restarted now',
  ],
  [
    'only the coordinator cannot reach the member',
    'n1',
    { clientURL: 'blocked', pendingRestart },
    'cannot be restarted now',
  ],
  [
    'the pending settings fail their test',
    'n1',
    { pendingRestart, handlers: { 'rehearsal.run': () => ({ kind: 'failed', problems: ['exits'] }) } },
    'failed a test',
  ],
])('a restart is refused if %s', async (_, node, change, message) => {
  cluster.node(node).set(change);
  await expect(cluster.run(changeOf(), { dryRun: true })).rejects.toThrow(message);
});

it('a restart is refused if another member fails during the prompt', async () => {
  await expect(
    cluster.runWithPrompt(changeOf(), () => cluster.node('n2').set({ isUp: false })),
  ).rejects.toThrow('nothing was changed');
  expect(cluster.history).toEqual([]);
});

it('a member that is down after a rollback is restarted even without quorum', async () => {
  cluster.node('n1').set({ isUp: false, observation: rolledBack });
  cluster.node('n2').isUp = false;
  await cluster.run(changeOf());
  expect(cluster.history).toEqual(['repair n1']);
});

it.each([{ role: 'learner' }, { started: false }] as const)(
  'a member that is still joining (%j) is not restarted',
  async (entry) => {
    const node = cluster.node('n1');
    node.set({ isUp: false, observation: rolledBack, entry: { ...node.entry, ...entry } });
    await expect(cluster.run(changeOf())).rejects.toThrow('cannot be restarted now');
  },
);

it('a removed node is not restarted', async () => {
  await cluster.editRecord({ unwanted: ['n1'] });
  await expect(cluster.run(changeOf())).rejects.toThrow('n1 was removed');
});

it('automatic maintenance is blocked during the restart and released afterward', async () => {
  cluster.node('n2').handlers['maintenance.hold'] = ({ forMs }) => {
    cluster.history.push(forMs > 0 ? 'block' : 'release');
    return { defragmenting: false };
  };
  await cluster.run(changeOf());
  expect(cluster.history).toEqual(['block', 'restart n1', 'release']);
});

it('the next host is rebooted only if the previous one has come back', async () => {
  const agent = { version: '0', pid: 2, startedAt: 'later', rssBytes: 1 };
  cluster.node('n1').afterRestart = () => cluster.node('n1').set({ observation: { agent } });
  await expect(cluster.run(changeOf({ nodes: [], reboot: true }))).rejects.toThrow('n2 did not come back');
  expect(cluster.history).toEqual(['reboot n1', 'reboot n2']);
});

it("the coordinator's own host is not rebooted", async () => {
  await expect(cluster.run(changeOf({ reboot: true }, ['10.0.0.11']))).rejects.toThrow(
    'running on that host',
  );
  expect(await cluster.run(changeOf({ reboot: true }, ['10.0.0.12']), { dryRun: true })).toMatchObject({
    kind: 'planned',
  });
});

it('a host is not rebooted if its agent would not start again', async () => {
  cluster.node('n1').handlers['preflight.config'] = () => ({ problems: ['invalid port'], changed: [] });
  await expect(cluster.run(changeOf({ reboot: true }))).rejects.toThrow('cannot reboot n1');
});

it.each<[string, Partial<RunningNode>]>([
  ['healthy', {}],
  ['down', { isUp: false }],
  ['on a lost host', { isUp: false, isAgentUp: false }],
])('a failed member is restarted by name if another member is %s', async (_, other) => {
  cluster.node('n1').isUp = false;
  cluster.node('n2').set(other);
  await cluster.run(changeOf());
  expect(cluster.history).toEqual(['repair n1']);
});

it.each([{ nodes: [] }, { reboot: true }])('a failed member blocks the request %j', async (request) => {
  cluster.node('n1').isUp = false;
  await expect(cluster.run(changeOf(request))).rejects.toThrow('cannot be restarted now');
});

it('a member that only lacks a quorum is not restarted', async () => {
  cluster.setAll({ isUp: false });
  const change = changeOf();
  const plan: typeof change.plan = (observed) => {
    const members = observed.state.members.map((member) => ({ ...member, responds: true }));
    return change.plan({ ...observed, state: { ...observed.state, members } });
  };
  await expect(cluster.run({ ...change, plan })).rejects.toThrow('cannot be restarted now');
});

it.each([
  [true, 'member replace n1'],
  [false, 'status'],
])('the advice for a wiped member depends on the quorum (%s): %s', async (isUp, command) => {
  cluster.node('n1').set({ isUp: false, observation: { dataDir: { kind: 'empty' } } });
  cluster.node('n2').set({ isUp });
  await expect(cluster.run(changeOf())).rejects.toMatchObject({
    parts: { next: expect.stringContaining(command) },
  });
});

it.each<Partial<RestartRequest>>([{ nodes: ['n1', 'n2'] }, { canary: { node: 'n2', soakMs: 0 } }])(
  'the request %j reports the unreachable agent that it needs',
  async (request) => {
    cluster.node('n1').isUp = false;
    cluster.node('n2').isAgentUp = false;
    await expect(cluster.run(changeOf(request))).rejects.toThrow(/^n2: /);
  },
);
