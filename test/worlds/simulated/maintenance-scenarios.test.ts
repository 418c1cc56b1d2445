/** Situations that maintenance seeds have found. They are written out, because a seed generates others after a change. */
import { afterEach, expect, test } from 'vitest';
import { restoreRealPorts } from './coordinator-ports.js';
import { runMaintenance } from './run-maintenance.js';

afterEach(restoreRealPorts);

const mebibyte = 1024 ** 2;

test.each(['a', 'b'])(
  'on etcd 3.3, a member without an agent is defragmented again after another agent has compacted (%s)',
  async (seed) => {
    const { breaches } = await runMaintenance(
      seed,
      {},
      {
        nodes: 3,
        version: '3.3.25',
        flavour: 'process',
        policy: {},
        agentDanger: 0,
        workload: 'history',
        load: { writes: 136, valueBytes: mebibyte, everyMs: 1_000, keys: 17 },
        maintenance: {
          minReclaimableBytes: 8 * mebibyte,
          minReclaimablePercent: 50,
          emergencyRetention: 'auto',
        },
        window: undefined,
        defragmentMsMax: 5_000,
        faults: [{ atMs: 0, fault: { kind: 'stopAgent', on: 'follower', forMs: 12 * 60_000 } }],
        isPartMissing: true,
      },
    );
    expect(breaches).toEqual([]);
  },
);
