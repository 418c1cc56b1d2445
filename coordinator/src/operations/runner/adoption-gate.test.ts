import { FileError } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import { silentContext } from '../../base/context.js';
import { enrolledNodes } from '../../cluster/link/node-records.js';
import { saveClusterRecord } from '../../cluster/record/cluster-record.js';
import { readClusterRecord } from '../../cluster/record/open-cluster.js';
import { memberSpecs } from '../../cluster/specs/specs.js';
import { bootstrappedTestCluster } from '../../testing/fake-agents.js';
import { undoAdoptionChange } from '../adopt/take/undo-change.js';
import { applyChange } from '../change/apply/apply-change.js';
import { restartChange } from '../change/restart/restart-change.js';
import { upgradeChange } from '../change/upgrade/upgrade.js';
import { defragChange } from '../maintenance/database/defrag.js';
import { RestoreChange } from '../recovery/from-snapshot/restore-change.js';
import { CaRotationChange } from '../security/ca-rotation/rotation-change.js';
import { refuseDuringAdoption } from './adoption-gate.js';
import { runChange } from './run-change.js';

const policies = ['allowed', 'onceTaken', 'refused'] as const;

test.each([
  { stage: 'taking', allowed: ['allowed'], agents: 1, mode: 'watch' },
  { stage: 'taken', allowed: ['allowed', 'onceTaken'], agents: 3, mode: 'heal' },
  { stage: undefined, allowed: policies, agents: 3, mode: 'heal' },
] as const)(
  'the adoption stage ($stage) determines which commands are allowed and whether agents repair members or only watch',
  async ({ stage, allowed, agents, mode }) => {
    const { cluster } = await bootstrappedTestCluster();
    const { state, nodeAddresses } = cluster;
    const names = nodeAddresses.map(({ name }) => name);
    const adoption = stage && { adoption: { stage, taken: names.slice(0, agents), endpoints: [] } };
    const record = { ...(await readClusterRecord(state))!, ...adoption };
    await saveClusterRecord(state, record, 'next');

    const observed: string[] = [];
    for (const duringAdoption of policies)
      await runChange(silentContext(state.path), {
        action: 'test',
        interruptsMembers: false,
        excludesMaintenance: false,
        duringAdoption,
        observe: async () => observed.push(duringAdoption),
        plan: () => undefined,
        outline: () => ({ steps: [] }),
        execute: async () => {},
      }).catch((error: unknown) => expect(error).toMatchObject({ parts: { exit: 'refused' } }));
    expect(observed).toEqual(allowed);

    const specs = memberSpecs({ ...cluster, record, certificates: await enrolledNodes(state, names) }, 1);
    expect(specs.map((spec) => [spec.agents.length, spec.healing.mode])).toEqual(
      Array(agents).fill([agents, mode]),
    );
  },
);

test('during an adoption, undo is always allowed, restart and defrag once every member is taken, and reconfiguration never', () => {
  const context = silentContext('unused');
  // The traits of these changes do not depend on the request.
  const request = {} as never;
  const changes = [
    undoAdoptionChange(context, request),
    restartChange(context, request),
    defragChange(context, request),
    applyChange(context, request, request, ''),
    upgradeChange(context, request),
    new RestoreChange(context, request),
    new CaRotationChange(context, { action: 'rotate' } as never),
  ];
  expect(Object.fromEntries(changes.map(({ action, duringAdoption }) => [action, duringAdoption]))).toEqual({
    'adopt undo': 'allowed',
    restart: 'onceTaken',
    defrag: 'onceTaken',
    apply: 'refused',
    upgrade: 'refused',
    restore: 'refused',
    'certs rotate-ca': 'refused',
  });
});

test('a temporary failure to read the record stops a change, but a damaged record does not', async () => {
  const { state } = (await bootstrappedTestCluster()).cluster;
  await state.write('{', 'bootstrap.json');
  await refuseDuringAdoption(state, 'refused');
  state.text = () => Promise.reject(new FileError('read', 'bootstrap.json', 'EMFILE', 'too many open files'));
  await expect(refuseDuringAdoption(state, 'refused')).rejects.toThrow('too many open files');
});
