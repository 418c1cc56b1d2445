import type { AgentEvent } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { postponedHealingNotes } from './events.js';

const events: AgentEvent[] = [
  { seq: 1, at: '2026-01-02T00:00:00.000Z', kind: 'waiting', rule: 'startEtcd', message: 'etcd is masked' },
];

it('a node whose last event is a wait is shown as waiting only while its agent still reports it', () => {
  const waiting = [{ rule: 'startEtcd', cause: 'masked', reason: 'etcd is masked' }];
  expect(postponedHealingNotes('etcd1', { events, waiting })).toEqual([
    expect.stringMatching(/^etcd1 is waiting: etcd.service is masked .*; next: coordinator explain etcd1$/),
  ]);
  expect(postponedHealingNotes('etcd1', { events, waiting: [] })).toEqual([]);
});
