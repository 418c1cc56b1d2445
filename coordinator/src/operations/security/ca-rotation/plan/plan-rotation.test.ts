import { expect, it } from 'vitest';
import {
  type RotationStage,
  rotatedAuthorities,
  withRotationStage,
} from '../../../../store/ca/plan/rotation-stages.js';
import {
  type CaRotationFacts,
  type CaRotationRequest,
  type CurrentAuthority,
  planCaRotation,
  rejectedMonitorCertificates,
  stageRestartsMembers,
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

const storedAt = (stage: RotationStage) => ({ stored: withRotationStage(plan({}).record, stage) });
const withEtcdCa = (etcd: Partial<CurrentAuthority>) => ({
  authorities: { etcd: { ...authority, ...etcd }, peer: authority, agent: authority },
});

it.each<[Partial<CaRotationRequest>, string, Partial<CaRotationFacts>]>([
  [{ action: 'finish' }, 'no CA rotation', {}],
  [{ action: 'finish' }, 'stage: issuing', storedAt('issuing')],
  [{ action: 'rotate' }, 'stage: overlapping', storedAt('overlapping')],
  [{ action: 'rotate' }, 'stage: aborting', storedAt('aborting')],
  [{ stolen: true }, 'unfinished', storedAt('issuing')],
  [{ authorities: ['agent', 'peer'] }, 'unfinished', storedAt('issuing')],
  [{ action: 'abort', authorities: ['peer'] }, 'unfinished', storedAt('issuing')],
  [{ action: 'abort' }, 'may no longer trust', storedAt('dropping')],
  [{ action: 'abort' }, 'no longer trust', storedAt('finishing')],
  [{ action: 'abort' }, 'compromised', { stored: plan({ stolen: true }).record }],
  [{ action: 'abort' }, 'deleted the previous CA keys', { stored: plan({ authorities: [] }).record }],
  [{ authorities: ['etcd'] }, 'new root CA', withEtcdCa({ target: 'sameRoot', isRoot: false })],
  [{ authorities: ['etcd'], stolen: true }, 'new root CA', withEtcdCa({ target: 'sameRoot' })],
  [{ authorities: [], stolen: true }, 'user-supplied', withEtcdCa({ target: 'same' })],
  [{ authorities: [] }, 'cannot cross-sign', withEtcdCa({ obstacle: 'no key' })],
])('the request %j is refused: %s', (request, message, facts) => {
  expect(() => plan(request, facts)).toThrow(message);
});

it('keeps the previous etcd CA trusted for applications, and skips a user-supplied CA without a successor', () => {
  expect(plan({ authorities: [] }, withEtcdCa({ isOwn: true })).stages).toEqual([
    'issuing',
    'restarting',
    'overlapping',
  ]);
  expect(rotatedAuthorities(plan({ authorities: [] }, withEtcdCa({ target: 'same' })).record)).toEqual([
    'peer',
    'agent',
  ]);
});

it('resumes at the interrupted stage', () => {
  expect(plan({}, storedAt('issuing')).stages).toEqual(['issuing', 'overlapping']);
});

it.each<Partial<CurrentAuthority>>([
  { isOwn: true, obstacle: 'no key' },
  { target: 'sameRoot', isRoot: false },
])('the successor of the compromised CA %j is trusted before it signs', (etcd) => {
  const { record, stages } = plan({ authorities: [], stolen: true }, withEtcdCa(etcd));
  expect(stages.filter((stage) => stageRestartsMembers(record, stage))).toEqual(['trusting', 'dropping']);
  expect(stageRestartsMembers(plan({}).record, 'dropping')).toBe(false);
});

it('repeating --stolen resumes its rotation, and skips a CA whose key was never in the state directory', () => {
  const { record } = plan({ authorities: [], stolen: true }, withEtcdCa({ target: 'same', hasKey: false }));
  expect(rotatedAuthorities(record)).toEqual(['peer', 'agent']);
  expect(plan({ stolen: true }, { stored: withRotationStage(record, 'dropping') }).stages).toEqual([
    'dropping',
    'finishing',
  ]);
});
