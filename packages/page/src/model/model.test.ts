import { type LiveCluster, type LiveLink, loadLiveSamples } from '@etcd-agent/coordinator';
import { describe, expect, test } from 'vitest';
import { freshnessOf } from './freshness.js';
import { canvasSize, networkGraphOf } from './network.js';
import { outageStripOf } from './outages.js';
import { agentsState, faultToleranceState, nodeState, verdictState } from './states.js';
import { formatSize, sentenceCase, shortName } from './text.js';

const samples = await loadLiveSamples();
const healthy = samples.healthy.cluster!;

describe('the freshness of the data on the status page', () => {
  const live = { ...samples.healthy, staleAfterMs: 10_000 };

  test("data age is the age when sent plus the elapsed time, independent of the browser's date", () => {
    expect(freshnessOf(live, 'open', 9_000)).toEqual({ ageMs: 10_000, problem: undefined });
    expect(freshnessOf(live, 'open', 9_001).problem).toBeDefined();
  });

  test('even recent data is marked stale if the page loses its connection or the coordinator reports an error', () => {
    expect(freshnessOf(live, 'lost', 0).problem).toBeDefined();
    expect(freshnessOf(live, 'refused', 0).problem).toBeDefined();
    const error = { what: 'no state', next: ['coordinator init'] };
    expect(freshnessOf({ ...live, error }, 'open', 0).problem?.next).toEqual(error.next);
  });
});

describe('the outage strip', () => {
  const night = samples.afterOutages.cluster!;

  test('the worst outage is drawn last and highest, and only unplanned outages are counted', () => {
    const { marks, summary } = outageStripOf(night);
    expect(marks.map(({ tone, height }) => `${tone} ${height}`)).toEqual([
      'paused 35',
      'paused 35',
      'warn 65',
      'bad 100',
    ]);
    expect(marks.at(-1)?.title).toContain('the cluster did not serve');
    expect(summary).toBe('2 unplanned outages');
    expect(outageStripOf(healthy)).toEqual({ marks: [], summary: 'No unplanned outage recorded' });
  });

  test.each([
    ['of six hours is drawn to scale', 12, 6, 50, 25],
    ['of a few seconds remains visible', 12, 11.999, 50, 1.2],
    ['that began before the strip is cut off', 30, 18, 0, 25],
    ['that continues reaches the right edge', 6, null, 75, 25],
    ['that has just begun stays inside the strip', 0, null, 98.8, 1.2],
  ])('an outage %s', (_, startHours, endHours, x, width) => {
    const ago = (hours: number) => new Date(Date.parse(night.observedAt) - hours * 3_600_000).toISOString();
    const times = { startedAt: ago(startHours), endedAt: endHours === null ? null : ago(endHours) };
    const { marks } = outageStripOf({ ...night, outages: [{ ...night.outages[0]!, ...times }] });
    expect(marks).toMatchObject([{ x: expect.closeTo(x), width: expect.closeTo(width) }]);
  });
});

describe('the network diagram', () => {
  test.each([
    ['up', 'up', 'up'],
    ['up', 'unknown', 'up'],
    ['up', 'partial', 'partial'],
    ['up', 'down', 'oneWay'],
    ['partial', 'down', 'oneWay'],
    ['unknown', 'down', 'down'],
    ['down', 'down', 'down'],
    ['unknown', 'unknown', 'unknown'],
  ] as const)(
    'a connection between two nodes that is %s in one direction and %s in the other is drawn as %s',
    (forward, reverse, kind) => {
      const links: LiveLink[] = [
        { from: 'etcd1', to: 'etcd2', state: forward, text: '' },
        { from: 'etcd2', to: 'etcd1', state: reverse, text: '' },
      ];
      const { edges } = networkGraphOf({ ...healthy, links });
      expect(edges.map((edge) => edge.kind)).toEqual([kind]);
      if (kind === 'oneWay') expect(edges[0]!.from.node.name).toBe('etcd2');
    },
  );

  test('1 to 9 nodes stay apart and inside the canvas in every two-sided partition', () => {
    for (let count = 1; count <= 9; count += 1)
      for (let minority = 0; minority <= count / 2; minority += 1) {
        const names = Array.from({ length: count }, (_, index) => `n${index}`);
        const partition = minority === 0 ? [] : [names.slice(minority), names.slice(0, minority)];
        const { nodes } = networkGraphOf({
          ...healthy,
          partition,
          nodes: names.map((name) => ({ ...healthy.nodes[0]!, name })),
        });
        expect(nodes).toHaveLength(count);
        for (const a of nodes) {
          expect(Math.abs(a.x)).toBeLessThan(canvasSize.width / 2 - 40);
          expect(Math.abs(a.y)).toBeLessThan(canvasSize.height / 2 - 55);
          for (const b of nodes) if (a !== b) expect(Math.hypot(a.x - b.x, a.y - b.y)).toBeGreaterThan(70);
        }
      }
  });
});

describe('the cluster summary on the status page', () => {
  test('does not report a lost quorum if the coordinator cannot check it', () => {
    const lost = samples.noQuorum.cluster!;
    expect(faultToleranceState(lost).tone).toBe('bad');
    for (const cluster of [lost, healthy])
      expect(faultToleranceState({ ...cluster, serviceVerdict: 'unknown' }).tone).toBe('unknown');
  });

  test('names the agent that needs an operator before one that is repairing', () => {
    const repairing = samples.repairing.cluster!;
    expect(agentsState(repairing)).toMatchObject({ tone: 'busy', detail: expect.stringMatching(/^etcd3/) });
    const activity = { kind: 'waiting', needsPerson: true, text: 'the disk is full' } as const;
    const blocked: LiveCluster = {
      ...repairing,
      nodes: repairing.nodes.with(0, { ...healthy.nodes[0]!, activity }),
    };
    expect(agentsState(blocked)).toMatchObject({ tone: 'bad', detail: 'etcd1: the disk is full' });
  });
});

test.each([
  ['degraded', 'degraded', 'Degraded'],
  ['rejectingWrites', 'degraded', 'Writes fail'],
  ['unknown', 'degraded', 'Unknown'],
  ['unknown', 'identity', 'TLS failure'],
] as const)('the verdict %s with the exit code %s reads "%s"', (serviceVerdict, verdict, word) => {
  expect(verdictState({ ...healthy, serviceVerdict, verdict }).word).toBe(word);
});

test('a member that serves but that the coordinator cannot reach is not shown as down', () => {
  const node = healthy.nodes[0]!;
  const member = { ...node.member!, health: 'unreachable', version: '' } as const;
  expect(nodeState({ ...node, member })).toEqual({ tone: 'warn', word: 'Unreachable' });
});

test('a drained node is marked as such, and not as failed while its host is off', () => {
  const node = { ...healthy.nodes[0]!, drainedUntil: '2026-03-02T10:00:00.000Z' };
  const member = { ...node.member!, health: 'unhealthy', version: '' } as const;
  expect([nodeState(node), nodeState({ ...node, member })]).toEqual([
    { tone: 'paused', word: 'Drained' },
    { tone: 'paused', word: 'Down, drained' },
  ]);
});

test('a cause gets a capital first letter, unless it starts with a name', () => {
  expect(['the disk', 'etcd1 is down'].map(sentenceCase)).toEqual(['The disk', 'etcd1 is down']);
});

test('sizes are shown in binary units, and long node names are shortened in the middle or to their first DNS label', () => {
  expect([0, 20_480, 1.5 * 1024 ** 3].map(formatSize)).toEqual(['0 B', '20 KiB', '1.5 GiB']);
  expect(
    ['etcd-frankfurt-12', 'etcd1.example.org', '10.20.30.140'].map((name) => shortName(name, 9)),
  ).toEqual(['etcd…t-12', 'etcd1', '10.2….140']);
});

test('a node whose agent is too old is shown neither as unreachable nor as having no agent', () => {
  const [first] = healthy.nodes;
  const node = {
    ...first!,
    agent: { connected: false, version: '0.5.0', state: '', isTooOld: true },
  } as const;
  expect(nodeState(node)).toEqual({ tone: 'warn', word: 'Old agent' });
  expect(nodeState({ ...node, member: { ...node.member!, health: 'unhealthy', version: '' } }).word).toBe(
    'Down',
  );
});
