/** Checks that each repair step is reported once with its reason, and that internal events are omitted. */
import type { AgentEvent } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { describeRepairEvent } from './repair-messages.js';

const messageFor = (kind: AgentEvent['kind'], message: string) =>
  describeRepairEvent({ seq: 1, at: '2026-01-01T00:00:00.000Z', kind, rule: 'rejoinDataGone', message });

it('the decision to repair is reported once, with its reason', () => {
  expect(messageFor('decided', 'beginRepair: the WAL that was in the data dir is gone')).toBe(
    'replacing the member: the WAL that was in the data dir is gone',
  );
  expect(messageFor('done', 'beginRepair')).toBeUndefined();
});

it('a repair step is reported when it completes, not when it is decided', () => {
  expect(
    messageFor('decided', 'removeMember: quorum: 2 other voters of 3 healthy, 2 needed'),
  ).toBeUndefined();
  expect(messageFor('done', 'removeMember')).toBe('removed the old member from the cluster');
});

it('failures and waits are reported with their original message', () => {
  expect(messageFor('failed', 'addMember: no leader')).toBe('waiting to add a new member: no leader');
  expect(messageFor('failed', 'stopEtcd: timed out')).toBe('retrying: stopEtcd: timed out');
  expect(messageFor('waiting', 'stopped by hand: started again in 9 s')).toBe(
    'waiting: stopped by hand: started again in 9 s',
  );
});
