import type { HealStatus, MemberLatency } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { clusterStatus } from '../../cluster/status/cluster-status.js';
import { healStatusOf, latencyOf } from '../../testing/healing.js';
import { statusFactsOf } from '../../testing/status-facts.js';
import { statusDocument, statusNotes, statusPage } from './status.js';

/** The status of three healthy members. The agents of the omitted nodes are too old to report latency. */
function statusWith(
  latency: Readonly<Record<string, MemberLatency>>,
  removed: readonly string[] = [],
  healing: readonly HealStatus[] = [],
) {
  const report = (node: string) => ({
    latency: latency[node],
    healing: healing.find((each) => each.node === node),
  });
  return clusterStatus(statusFactsOf({ removed, report }));
}

test('a slow member degrades the cluster, and is named with the cause and the figure', () => {
  const status = statusWith({ n0: latencyOf(), n1: latencyOf('disk') });
  expect(status.verdict).toBe('degraded');
  const page = statusPage(status);
  expect(page.split('\n')[0]).toMatch(
    /3 of 3 voters healthy.*; n1 is slow \(disk\): a WAL sync takes 302 ms$/,
  );
  expect(page).toMatch(/^n1 .* slow /m);
  expect(statusNotes(status).join()).toContain('coordinator explain n1');
  expect(statusDocument(status)).toMatchObject({
    members: [{ health: 'healthy' }, { health: 'healthy' }, { health: 'healthy' }],
    slowMembers: [{ node: 'n1', cause: 'disk', latencyMs: 302 }],
    latency: [{ node: 'n0', slow: null }, { node: 'n1' }],
  });
});

test('if several members are slow, the headline describes the leader and the others follow', () => {
  const page = statusPage(statusWith({ n0: latencyOf('disk'), n2: { ...latencyOf('cpu'), isLeader: true } }));
  expect(page).toMatch(/n2 is slow \(CPU\): .*; also slow: n0\n\nn0 is slow \(disk\): /);
});

test('an older agent or a removed node does not count as slow', () => {
  expect(statusWith({}).verdict).toBe('ok');
  expect(statusWith({ n2: latencyOf('disk') }, ['n2']).verdict).toBe('ok');
});

test('a slow member is not described as hung', () => {
  const healing = [healStatusOf('n1', { waiting: [{ rule: 'unhang', reason: 'slow', evidence: {} }] })];
  expect(statusPage(statusWith({ n1: latencyOf() }, [], healing))).toContain('not responding');
  expect(statusPage(statusWith({ n1: latencyOf('disk') }, [], healing))).not.toContain('not responding');
});
