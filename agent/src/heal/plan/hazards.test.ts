/** rpc/data-routes.test.ts covers each hazard. These are the cases in which a check is pending or does not apply. */
import { expect, it } from 'vitest';
import { decideDataUse, requirePermit } from '../../host/plan/data-use.js';
import { findHazards } from './hazards.js';
import type { ObservedState } from './observed-state.js';
import { clusterId, observed } from './testdata/observed-states.js';
import { dataDirFacts, localNode } from './testdata/plan-assertions.js';

const disk = {
  kind: 'checked',
  position: undefined,
  remembered: undefined,
  why: '',
  behind: false,
  forMs: 0,
} as const;
const decide = (facts: Partial<ObservedState>) =>
  decideDataUse('plannedRestart', findHazards(observed({ disk, ...facts })));

it.each<[string, Partial<ObservedState>, string]>([
  ['the database has not been checked', { database: { kind: 'notChecked' } }, 'damagedDatabase'],
  ['the database is being checked', { database: { kind: 'checking' } }, 'damagedDatabase'],
  ['the logs have not been compared', { log: { kind: 'notCompared' } }, 'writesLost'],
  ['the WAL has not been checked', { disk: { kind: 'notChecked' } }, 'staleWal'],
])('there is no permit if %s', (_, facts, hazard) => {
  expect(decide(facts)).toMatchObject({ kind: 'undecided', hazard });
  expect(() => requirePermit(decide(facts))).toThrow('not been checked');
});

it('a first start has no data to check', () => {
  const data = dataDirFacts({ wal: { kind: 'none' }, started: false });
  const notChecked = { kind: 'notChecked' } as const;
  expect(decide({ data, disk: notChecked, database: notChecked, log: { kind: 'notCompared' } }).kind).toBe(
    'permitted',
  );
});

it('a fence ends once the node has the generation that caused it', () => {
  expect([2, 1].map((fencedBy) => decide({ fencedBy }).kind)).toEqual(['refused', 'permitted']);
});

it("a previous cluster's data is refused, even with the same member ID", () => {
  const restored = localNode({ clusterId: 'd000000000000000' as typeof clusterId, previousIds: [clusterId] });
  expect(decide({ localNode: restored })).toMatchObject({ kind: 'refused', hazard: 'otherMember' });
});
