import { EtcdError } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import { MaintenanceState } from '../observe/maintenance-state.js';
import type { MaintenanceFacts } from '../plan/maintenance-facts.js';
import { observed, testMemberId } from '../plan/testdata/observed-states.js';
import { transferLeadershipForDefrag } from './execute-maintenance.js';
import type { HealStepContext } from './step-context.js';

it.each([
  ['deadline', { failed: true, setbacks: 1 }],
  ['notLeader', undefined],
] as const)(
  'a failed leadership transfer delays the next defragmentation attempt only if it timed out (error: %s)',
  async (kind, expected) => {
    const error = new EtcdError(kind, 'https://127.0.0.1:2379', 'failed');
    const facts = {
      members: [{ node: 'etcd2', revision: '9', fileBytes: 1 }],
    } as unknown as MaintenanceFacts;
    const act = {
      observed: observed({ maintenance: facts }),
      observation: { endpoints: [{ node: 'etcd2', admin: { moveLeader: () => Promise.reject(error) } }] },
      host: { clock: { monotonicMs: () => 0 } },
      maintenance: new MaintenanceState({} as AgentHost),
      stillFresh: () => {},
    } as unknown as HealStepContext;
    await expect(transferLeadershipForDefrag(act, testMemberId(0))).rejects.toBe(error);
    expect(act.maintenance.lastDefrag).toEqual(expected && expect.objectContaining(expected));
  },
);
