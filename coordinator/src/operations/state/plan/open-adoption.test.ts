import type { MemberSpec } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import type { ClusterRecord } from '../../../store/state/records.js';
import { openAdoption } from './open-adoption.js';

const stored = {
  bootstrapId: 'b',
  adoption: { stage: 'taking', taken: ['n0'], endpoints: [] },
} as unknown as ClusterRecord;
const spec = (mode: string, ...names: string[]) =>
  ({
    cluster: { bootstrapId: 'b' },
    healing: { mode },
    agents: names.map((name) => ({ name })),
  }) as MemberSpec;

test('refreshing a stale state directory picks up the adoption progress made from another copy of it', () => {
  expect(openAdoption(stored, spec('watch', 'n0', 'n1'), ['taken', 'taken', 'none'])).toMatchObject({
    stage: 'taking',
    taken: ['n0', 'n1'],
  });
  const all = spec('heal', 'n0', 'n1', 'n2');
  expect(openAdoption(stored, all, ['taken', 'taken', 'taken'])?.stage).toBe('taken');
  expect(openAdoption(stored, all, ['finished', 'finished', 'taken'])).toBeUndefined();
});

test('refreshing a state directory is refused if it predates an adoption that is still unfinished', () => {
  expect(() => openAdoption(undefined, spec('watch', 'n0'), ['taken', 'none'])).toThrow(
    expect.objectContaining({ parts: expect.objectContaining({ exit: 'refused' }) }),
  );
});
