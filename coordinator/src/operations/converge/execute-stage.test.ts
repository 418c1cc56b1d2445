import { expect, it, vi } from 'vitest';
import { Failure } from '../../base/failure.js';
import * as records from '../../cluster/record/bootstrapped-record.js';
import { runningCluster, topologyOf } from '../../testing/running-cluster.js';
import { brokenConnection } from '../../testing/running-node.js';
import { threeNodeTopology } from '../../testing/topologies.js';
import * as readdress from '../change/readdress/readdress-change.js';
import * as resume from '../recovery/from-snapshot/resume-change.js';
import type { StageGuard } from '../runner/run-stages.js';
import * as agents from '../setup/install-agent/install-agents.js';
import { applyTopology, bootstrapNodes, executeConvergeStage } from './execute-stage.js';
import * as upgrade from './preview-upgrade.js';

const request = { file: 'c.yaml', remove: [], noRestart: false, canary: undefined, restartsPending: true };
const refusingGuard: StageGuard = {
  approve(effects) {
    throw new Error(effects.join('; '));
  },
  onStep: () => expect.unreachable('the stage has started'),
};

it.each([true, false])(
  'restarts, removals and revocations must be in the confirmed plan (removed member is up: %s)',
  async (isUp) => {
    const cluster = await runningCluster();
    cluster.node('n2').isUp = isUp;
    const reading = topologyOf(
      `${threeNodeTopology.replace(/.*name: n2.*\n/, '')}etcd: { snapshotCount: 777 }`,
    );
    const apply = { request: { ...request, remove: ['n2'] }, reading } as never;
    await expect(applyTopology(cluster.context, apply, '', refusingGuard)).rejects.toThrow(
      /777.*restart n0; restart n1; remove n2; revoke the certificates of n2/,
    );
  },
);

it('the removal of a leaving member and a resumed reset must be in the confirmed plan', async () => {
  const cluster = await runningCluster();
  await cluster.editRecord({ leaving: ['n2'] });
  await expect(bootstrapNodes(cluster.context, refusingGuard, { resume: '' })).rejects.toThrow(
    /run n1 at \S+ remove n2$/,
  );
  await cluster.editRecord({ resetting: true, completedAt: undefined });
  cluster.setAll({ isUp: false });
  await expect(bootstrapNodes(cluster.context, refusingGuard, { resume: '' })).rejects.toThrow(
    'move the data',
  );
});

it('a stage reports an agent that misses the new topology, unless its node has yet to join', async () => {
  const cluster = await runningCluster();
  cluster.node('n2').handlers['spec.apply'] = brokenConnection;
  const reading = topologyOf(`${threeNodeTopology}healing: { mode: watch }`);
  const apply = () =>
    applyTopology(cluster.context, { request, reading } as never, '', { approve() {}, onStep() {} });
  expect(await apply()).toEqual([expect.stringContaining('n2 still uses the previous settings')]);
  await cluster.editRecord({ replaces: [{ node: 'n2', memberId: 'f'.repeat(16) }] });
  expect(await apply()).toEqual([]);
});

it.each(['init', 'backup-key'])(
  'the %s stage is refused if the file was edited after the confirmation',
  async (name) => {
    const cluster = await runningCluster();
    vi.spyOn(records, 'readEditedTopology').mockReturnValue(
      topologyOf(`${threeNodeTopology}healing: { mode: watch }`),
    );
    const confirmed = { file: 'c.yaml', reading: topologyOf(threeNodeTopology) } as never;
    await expect(
      executeConvergeStage(cluster.context, confirmed, { name } as never, refusingGuard),
    ).rejects.toThrow('has changed since');
  },
);

/** A change that has the given plan and result, and contacts no host. */
function plannedChange(plan: unknown, observed: unknown = {}, result: unknown = []) {
  return {
    action: 'test',
    observe: async () => observed,
    plan: () => plan,
    outline: () => ({ steps: ['act'] }),
    execute: async () => result,
  } as never;
}

async function stageRunner() {
  const { context, nodes } = await runningCluster();
  const targets = nodes.map(({ address }) => ({ nodeAddress: address }));
  return (stage: object) =>
    executeConvergeStage(
      context,
      { file: 'c.yaml', targets, packages: [] } as never,
      stage as never,
      refusingGuard,
    );
}

it.each([
  ['snapshot', /^switch n1 from etcd 3.6.18 to 3.5.30$/],
  ['enableDowngrade', /3.5.30; convert the data for a downgrade; skip the snapshot$/],
])('a version change with the step %s must be in the confirmed plan', async (kind, effects) => {
  const runStage = await stageRunner();
  const plan = {
    members: [{ node: 'n1', running: { text: '3.6.18' } }],
    steps: [{ kind }, { kind: 'restart' }],
  };
  vi.spyOn(upgrade, 'convergeUpgradeChange').mockReturnValue(
    plannedChange(plan, { target: { version: { text: '3.5.30' } } }),
  );
  await expect(runStage({ name: 'upgrade' })).rejects.toThrow(effects);
});

it('the steps of an address change must be in the confirmed plan, unless it is being resumed', async () => {
  const runStage = await stageRunner();
  vi.spyOn(readdress, 'readdressChange').mockReturnValue(plannedChange({ steps: ['stop all members'] }));
  vi.spyOn(resume, 'resumeRestoreChange').mockReturnValue(plannedChange({}));
  await expect(runStage({ name: 'readdress', isResumed: false })).rejects.toThrow('stop all members');
  await expect(runStage({ name: 'readdress', isResumed: true })).rejects.toThrow(/^$/);
});

it.each([
  ['enrol n1', undefined],
  ['replace the agent identity of n1', {}],
])('installing an agent and the step "%s" must be in the confirmed plan', async (effect, identity) => {
  const runStage = await stageRunner();
  const observation = {
    probe: { status: { kind: 'known', identity } },
    plan: { kind: 'steps', steps: [{ kind: 'install', file: { version: '2.0' } }, { kind: 'token' }] },
  };
  vi.spyOn(agents, 'installAgentsChange').mockImplementation((_, { targets }) =>
    plannedChange(targets.map((target) => ({ target, observation }))),
  );
  await expect(runStage({ name: 'install', nodes: ['n1'] })).rejects.toThrow(
    `install etcd-agent 2.0 on n1; ${effect}`,
  );
});

it('the install stage fails if it fails on one host', async () => {
  const runStage = await stageRunner();
  const failure = new Failure({ exit: 'failed', what: 'the disk is full' });
  vi.spyOn(agents, 'installAgentsChange').mockImplementation((_, { targets }) =>
    plannedChange(
      [],
      {},
      targets.map((target) => ({ target, outcome: target.nodeAddress.name === 'n2' ? { failure } : {} })),
    ),
  );
  await runStage({ name: 'install', nodes: ['n1'] });
  await expect(runStage({ name: 'install', nodes: ['n1', 'n2'] })).rejects.toThrow('the disk is full');
});
