import { expect, it } from 'vitest';
import { LockRefusals, ReportedStopClaim } from './reported-claim.js';

it("a claim's age restarts if it is withdrawn or its priority rises", () => {
  const claim = new ReportedStopClaim();
  const reports = [
    'ofServing',
    'ofServing',
    'ofSilent',
    'ofSilent',
    'ofServing',
    'none',
    'ofServing',
  ] as const;
  const ages = reports.map((each, at) => {
    claim.report(each, 100 + at);
    return claim.reported(100 + at).forMs;
  });
  expect(ages).toEqual([0, 1, 0, 1, 4, 0, 0]);
});

it('lock refusals that are more than 10 s apart belong to separate periods', () => {
  const refusals = new LockRefusals();
  const ages = [0, 10_000, 20_001].map((atMs) => {
    refusals.note(atMs);
    return refusals.forMs(atMs);
  });
  expect(ages).toEqual([0, 10_000, 0]);
});
