/** Tests the output of `explain`: node state, next step, blockers and advice. */

import { slowCauses } from '@etcd-agent/protocol';
import { describe, expect, it } from 'vitest';
import { diagnose } from '../../cluster/status/diagnose.js';
import { nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import { fakeConnections } from '../../testing/fake-agents.js';
import { healStatusOf, latencyOf } from '../../testing/healing.js';
import { type StagedNode, statusFactsOf, waitOf } from '../../testing/status-facts.js';
import { explainSections, problemsAffecting } from './explain.js';
import { healingTable, safetyCheckTable } from './healing.js';

const now = new Date('2026-01-01T00:10:00.000Z');
const names = ['n0', 'n1', 'n2'];
const waiting = [
  {
    rule: 'rejoinDataGone',
    reason: 'no WAL; quorum: 1 of 3 voters healthy',
    evidence: { healthy: 1, needed: 2 },
  },
];

function text(n2: StagedNode): string {
  return explainSections('n2', diagnose(statusFactsOf({ n2 })))
    .flatMap(({ head, lines }) => [`${head}:`, ...lines])
    .join('\n');
}

describe('the latency of a member', () => {
  it('is shown for a healthy member, without the unknown figures', () => {
    const shown = text({ report: { latency: latencyOf() } });
    expect(shown).toContain(
      'Latency:\nthe member adds a delay of 1.5 ms; it is reported as slow only after 30s above the limit\nWAL sync 1.5 ms, round trip 0.4 ms\n',
    );
    expect(shown).not.toContain('pressure');
    expect(shown).toContain('no action needed');
  });

  it.each(slowCauses)(
    'is a problem if the member is slow (%s), even before the agent reports the wait',
    (cause) => {
      const shown = text({ report: { latency: latencyOf(cause) } });
      expect(shown).toMatch(/n2 is slow \(.*\): a WAL sync takes 302 ms \(for 45s\)/);
      expect(shown).not.toContain('no action needed');
    },
  );
});

it('the healing table does not call a slow member healthy', () => {
  const value = healStatusOf('n0', { waiting: [{ rule: 'slowMember', reason: 'n0 is slow' }] });
  const responded = [{ nodeAddress: nodeAddresses(1)[0]!, value }];
  expect(healingTable(['n0'], { responded, unreachable: [] }, now)).toMatch(/^n0 +heal +slow /m);
});

it("a node that waits to be repaired shows its agent's observations, its peers' and the reason, with evidence", () => {
  const shown = text({
    etcd: 'silent',
    waits: waiting,
    healing: { seen: [{ what: 'data', text: 'no WAL in /srv' }] },
  });
  expect(shown).toMatch(/etcd state: down for 60s.*no WAL in \/srv.*n1 +ok/s);
  expect(shown).toContain(
    'waiting (rejoinDataGone): no WAL; quorum: 1 of 3 voters healthy [healthy=1 needed=2]',
  );
});

it("an agent's last healthy poll is marked as outdated if the member has just failed a read", () => {
  expect(text({ etcd: 'unhealthy', view: { etcd: 'healthy' } })).toContain('before this host failed to read');
  expect(text({})).not.toContain('before this host failed to read');
});

it('a repair in progress is shown with its stage, both member IDs and its duration', () => {
  const repair = {
    id: '5f6d3a55-6b6b-4f4e-9c0f-3a6b0b6f2d11',
    rule: 'rejoinDataGone',
    stage: 'joining',
    startedAt: '2026-01-01T00:09:15.000Z',
    oldMemberId: 'a'.repeat(16),
    newMemberId: 'b'.repeat(16),
  };
  const shown = text({ healing: { repair } });
  expect(shown).toContain(
    `repair in progress (rejoinDataGone): joining ${'a'.repeat(16)} -> ${'b'.repeat(16)} for 45s`,
  );
});

it('an unreachable agent has no report, and a removed node can be added again', () => {
  expect(text({ failure: 'refused' })).toContain('no response: refused');
  expect(text({ isRemoved: true })).toContain('coordinator member replace n2');
});

it("another node's problem is shown only if it affects this node", () => {
  const masked: StagedNode = { etcd: 'silent', waits: [waitOf('startEtcd/masked')] };
  expect(problemsAffecting('n0', diagnose(statusFactsOf({ n2: masked })))).toEqual([]);
  const outage = diagnose(statusFactsOf({ n0: { etcd: 'unhealthy' }, n1: masked, n2: masked }));
  expect(problemsAffecting('n0', outage)).toMatchObject([{ id: 'etcdMasked' }]);
});

it('the healing table includes unreachable nodes, and a line for each wait and pause', () => {
  const [n0, n1, n2] = nodeAddresses(3);
  const pause = { until: '2026-01-01T01:00:00.000Z', reason: 'disk swap', by: 'ann@admin1' };
  const history = [
    { rule: 'x', startedAt: '2026-01-01T00:00:00.000Z', endedAt: '2026-01-01T00:01:00.000Z' },
    { rule: 'x', startedAt: '2025-12-01T00:00:00.000Z', endedAt: '2025-12-01T00:01:00.000Z' },
  ].map((each) => ({ ...each, oldMemberId: 'a'.repeat(16), newMemberId: 'b'.repeat(16) }));
  const shown = healingTable(
    names,
    {
      responded: [
        { nodeAddress: n0!, value: healStatusOf('n0', { pause, history }) },
        { nodeAddress: n1!, value: healStatusOf('n1', { waiting }) },
      ],
      unreachable: fakeConnections([], [n2!]).failures,
    },
    now,
  ).split('\n');
  expect(shown.slice(0, 4).map((line) => line.split(/ {2,}/))).toEqual([
    ['NODE', 'MODE', 'ETCD', 'PAUSED', 'REPAIR', 'REPAIRS 24H', 'BLOCKERS'],
    ['n0', 'heal', 'healthy', 'until 2026-01-01T01:00:00.000Z', '-', '1', '0'],
    ['n1', 'heal', 'healthy', '-', '-', '0', '1'],
    ['n2', 'no response', '-', '-', '-', '-', '-'],
  ]);
  expect(shown.slice(5)).toEqual([
    'healing on n0 is paused by ann@admin1: disk swap',
    'n1 waiting (rejoinDataGone): no WAL; quorum: 1 of 3 voters healthy [healthy=1 needed=2]',
  ]);
});

it('a failed safety check is shown as an uppercase NO', () => {
  expect(safetyCheckTable([{ guard: 'quorum', ok: false, reason: 'r' }])).toBe(
    'SAFETY CHECK  RESULT  REASON\nquorum        FAILED  r',
  );
});
