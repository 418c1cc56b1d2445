/** The step that updates an outdated node, for an operator who uses `apply`. */
import { beforeEach, expect, it, vi } from 'vitest';
import { setAppliedFile } from '../../../base/advice/apply-commands.js';
import * as specs from '../../../cluster/specs/publish-specs.js';
import { stepsOf, wiped } from '../../../cluster/status/testing/staged.js';
import { replaceMemberChange } from '../../../operations/change/members/request-replacement.js';
import { runningCluster } from '../../../testing/running-cluster.js';
import { failedGuard } from '../../../testing/running-node.js';

beforeEach(() => {
  setAppliedFile('/home/admin/older.yaml');
  return () => setAppliedFile(undefined);
});

const missedChanges = [{ node: 'n2', subjects: ['healing'], lacksKeyPins: false }];

it("status sends the stored topology, and not the operator's last file", () => {
  const stateDir = { exposedKeys: [], topologyFile: '/state/cluster.yaml' };
  const step = /apply -f \/state\/cluster.yaml --no-converge +#/;
  expect(stepsOf({}, { stateDir, missedChanges })).toMatch(step);
  expect(stepsOf({ n2: { ...wiped, view: { generation: 0 } } }, { stateDir })).toMatch(step);
});

it('member replace sends the stored topology too', async () => {
  const cluster = await runningCluster();
  vi.spyOn(specs, 'findMissedChanges').mockResolvedValue(missedChanges);
  cluster.node('n2').set({
    generation: 1,
    handlers: {
      'spec.get': () => ({ spec: null }),
      'member.replace': () => ({ guards: [failedGuard('quorum')], steps: [], accepted: false }),
    },
  });
  await expect(cluster.run(replaceMemberChange(cluster.context, 'n2'))).rejects.toMatchObject({
    parts: { next: expect.stringContaining(`apply -f ${cluster.state.file('cluster.yaml')} --no-converge`) },
  });
});
