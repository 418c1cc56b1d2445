import { expect, it, vi } from 'vitest';
import * as records from '../../cluster/record/bootstrapped-record.js';
import { runningCluster, topologyOf } from '../../testing/running-cluster.js';
import { brokenConnection } from '../../testing/running-node.js';
import { threeNodeTopology } from '../../testing/topologies.js';
import type { StageGuard } from '../runner/run-stages.js';
import { applyTopology, bootstrapNodes, executeConvergeStage } from './execute-stage.js';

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
  await expect(bootstrapNodes(cluster.context, refusingGuard)).rejects.toThrow(/run n1 at \S+ remove n2$/);
  await cluster.editRecord({ resetting: true, completedAt: undefined });
  cluster.setAll({ isUp: false });
  await expect(bootstrapNodes(cluster.context, refusingGuard)).rejects.toThrow('move the data');
});

it('a stage fails if an agent misses the new topology, unless its node has yet to join', async () => {
  const cluster = await runningCluster();
  cluster.node('n2').handlers['spec.apply'] = brokenConnection;
  const reading = topologyOf(`${threeNodeTopology}healing: { mode: watch }`);
  const apply = () =>
    applyTopology(cluster.context, { request, reading } as never, '', { approve() {}, onStep() {} });
  await expect(apply()).rejects.toThrow('n2');
  await cluster.editRecord({ replaces: [{ node: 'n2', memberId: 'f'.repeat(16) }] });
  await apply();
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
