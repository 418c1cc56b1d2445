import { expect, it } from 'vitest';
import { MemoryStateDir } from '../../store/state/memory-state.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { clusterRecordOf, nodeAddresses, otherIncarnationId } from '../../testing/bootstrap-scenarios.js';
import { isOnNewHosts, saveClusterRecord, saveTopology } from './cluster-record.js';

it.each([true, false])(
  'a restore keeps the previous record, and later updates leave that copy alone (it had data: %s)',
  async (hadData) => {
    const id = otherIncarnationId;
    const before = clusterRecordOf(nodeAddresses(3), hadData);
    const state = new MemoryStateDir('/nonexistent', { 'bootstrap.json': JSON.stringify(before) });
    const record: ClusterRecord = {
      ...before,
      underWay: {
        id,
        kind: 'restore',
        snapshot: { sha256: 'a'.repeat(64), bytes: 1, bumpRevision: 0 },
        nodes: ['n0'],
        command: 'coordinator restore --resume',
      },
    };
    expect(await isOnNewHosts(state, id)).toBe(false);
    await saveClusterRecord(state, record, 'new');
    await saveClusterRecord(state, record, 'next');
    expect(await state.text(`bootstrap.before-${id}.json`)).toBe(JSON.stringify(before));
    expect(await state.text('bootstrap.json')).toContain(id);
    expect(await isOnNewHosts(state, id)).toBe(!hadData);
  },
);

it('the topology is written after the files that it references, which stay inside the state directory', async () => {
  const state = new MemoryStateDir('/nonexistent', {});
  await saveTopology(state, {
    sources: new Map([
      ['cluster.yaml', 'name: c1'],
      ['../ca/key.pem', '{}'],
    ]),
  });
  expect(await state.names()).toEqual(['cfssl', 'cluster.yaml']);
  expect(await state.names('cfssl')).toEqual(['__ca_key.pem']);
});
