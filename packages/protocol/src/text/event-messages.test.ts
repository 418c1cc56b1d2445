import { expect, test } from 'vitest';
import {
  formatGuardReasons,
  formatStepMessage,
  isRefusalMessage,
  parseStepMessage,
  refusedByGuardsMessage,
  refusedRequestMessage,
  withoutGuardNames,
} from './event-messages.js';

const failed = [{ guard: 'quorum', ok: false, reason: '1 of 3 voters are healthy' }];

test('a step message keeps the format of earlier releases and can be read back', () => {
  const message = formatStepMessage('startEtcd', 'exit: 1\nsee the log');
  expect(message).toBe('startEtcd: exit: 1\nsee the log');
  expect(parseStepMessage(message)).toEqual({ step: 'startEtcd', detail: 'exit: 1\nsee the log' });
  expect(parseStepMessage('startEtcd')).toEqual({ step: 'startEtcd', detail: '' });
  expect(parseStepMessage('take a snapshot: due').step).toBe('');
});

test('a refusal keeps the format of earlier releases and differs from an accepted request', () => {
  const refusals = [
    refusedRequestMessage('ann', 'busy'),
    refusedByGuardsMessage('not removed', 'ann', failed),
  ];
  expect(refusals).toEqual([
    'refused a request from ann: busy',
    'not removed (requested by ann): quorum: 1 of 3 voters are healthy',
  ]);
  expect([...refusals, 'requested by ann'].map(isRefusalMessage)).toEqual([true, true, false]);
});

test('the names of safety checks can be removed from their reasons', () => {
  expect(withoutGuardNames(formatGuardReasons(failed))).toBe('1 of 3 voters are healthy');
});
