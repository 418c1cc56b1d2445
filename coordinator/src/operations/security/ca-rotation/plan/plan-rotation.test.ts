import { expect, it } from 'vitest';
import { withRotationStage } from '../../../../store/ca/plan/rotation-stages.js';
import {
  type CaRotationFacts,
  type CaRotationRequest,
  planCaRotation,
  rejectedMonitorCertificates,
} from './plan-rotation.js';

const authority = {
  keyId: 'k',
  isOwn: false,
  isRoot: true,
  hasKey: true,
  obstacle: undefined,
  target: 'generated',
} as const;
const current = { label: 'monitor/prometheus', exportedBy: 'monitoring export /m', isOnPreviousCa: false };
const previous = { ...current, isOnPreviousCa: true };

function plan(request: Partial<CaRotationRequest>, facts: Partial<CaRotationFacts> = {}) {
  return planCaRotation(
    { action: 'rotate', authorities: ['agent'], stolen: false, ...request },
    {
      ...{ startedAt: '2026-01-01T00:00:00Z', stored: undefined, restorable: ['agent'], monitors: [current] },
      authorities: { etcd: authority, peer: authority, agent: authority },
      ...facts,
    },
  );
}

it('a CA rotation pauses until --finish only if Prometheus depends on the rotated CA and that CA is not compromised', () => {
  expect(plan({}).stages).toEqual(['issuing', 'overlapping']);
  expect(plan({ authorities: ['peer', 'agent'] }).stages).toEqual(['issuing', 'restarting', 'overlapping']);
  for (const { stages } of [
    plan({}, { monitors: [] }),
    plan({ authorities: ['peer'] }),
    plan({ stolen: true }),
  ])
    expect(stages).toEqual(['issuing', 'dropping', 'finishing']);
});

it('--finish is refused while Prometheus has a certificate from the old CA, unless an earlier --finish was interrupted', () => {
  const finish = (stage: 'overlapping' | 'finishing', monitor: typeof current) =>
    plan({ action: 'finish' }, { stored: withRotationStage(plan({}).record, stage), monitors: [monitor] })
      .stages;
  expect(() => finish('overlapping', previous)).toThrow('monitor/prometheus');
  expect(finish('overlapping', current)).toEqual(['finishing']);
  expect(finish('finishing', previous)).toEqual(['finishing']);
});

it('lists the Prometheus client certificates that a rotation with --stolen or --abort invalidates', () => {
  const abort = plan({ action: 'abort' }, { stored: withRotationStage(plan({}).record, 'overlapping') });
  expect(rejectedMonitorCertificates(plan({}), [current])).toEqual([]);
  expect(rejectedMonitorCertificates(plan({ stolen: true }), [current])).toEqual([current]);
  expect(rejectedMonitorCertificates(abort, [previous, current])).toEqual([current]);
});
