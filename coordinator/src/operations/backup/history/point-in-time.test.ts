import { beforeEach, describe, expect, it } from 'vitest';
import { rerunCommand } from '../../../base/advice/suggested-commands.js';
import {
  type ArchivedLog,
  addReplay,
  archivedLog,
  sampleOf,
  timeOf,
  untilEnd,
  untilRevision,
  untilTimeOf,
} from '../../rebuild/testing/archived-log.js';
import { addArchive } from '../../recovery/lost-quorum/testing/lost-quorum.js';
import { interruption } from '../../recovery/testing/fake-cluster.js';
import type { FakeNode } from '../../recovery/testing/fake-node.js';
import { damagedSnapshotBytes, snapshotBytes } from '../../recovery/testing/snapshot-bytes.js';
import type { PointInTimeRequest } from './failures.js';
import { withPointInTimeSource } from './point-in-time.js';

let log: ArchivedLog;
let nodes: ArchivedLog['fake']['nodes'];
beforeEach(async () => {
  log = await archivedLog();
  nodes = log.fake.nodes;
  for (const node of nodes) addReplay(node, 3);
});

const momentOf = (revision: number) => ({ revision, at: new Date(timeOf(revision)).toISOString() });

function addRange(node: FakeNode, from: number, to: number, more: object = {}): void {
  addReplay(node, to);
  const range = {
    history: log.history,
    name: 'a.snapshot.db',
    from: momentOf(from),
    until: momentOf(to),
    afterGap: null,
  };
  node.amend('history.ranges', { ranges: [{ ...range, ...more }] });
}

function replay(more: Partial<PointInTimeRequest> = {}) {
  const request = { until: untilEnd, argument: undefined, ...more };
  return withPointInTimeSource(
    log.fake.context,
    log.cluster,
    request,
    async ({ name }, { revision }) => `${name} to ${revision}`,
  );
}

describe("from the hosts' archives", () => {
  it('uses the longest log for the end, and the closest base for a revision', async () => {
    addRange(nodes[0], 1, 5);
    addRange(nodes[1], 2, 9);
    addRange(nodes[2], 4, 6);
    expect(await replay()).toBe('etcd1:a.snapshot.db to 9');
    expect(await replay({ until: untilRevision(3) })).toBe('etcd1:a.snapshot.db to 3');
    expect(await replay({ until: untilRevision(6) })).toBe('etcd2:a.snapshot.db to 6');
    await expect(replay({ until: untilRevision(10) })).rejects.toThrow('after the end');
  });

  it('refuses an end that a snapshot has passed since archiving was disabled', async () => {
    addRange(nodes[0], 1, 5);
    const name = 'c1-20200102T000000Z-rev6.snapshot.db';
    nodes[1].store('newer', { name, origin: 'scheduled', verified: {} as never });
    await expect(replay()).rejects.toThrow(`ends at revision 5, but etcd1:${name} reaches 6`);
    expect(await replay({ until: untilRevision(5) })).toBe('etcd0:a.snapshot.db to 5');
  });

  it('uses another history only if its snapshot is named or given as a file', async () => {
    const { sha256 } = nodes[1].store(snapshotBytes);
    addRange(nodes[0], 1, 5);
    addRange(nodes[1], 1, 7, { history: 'abandoned', sha256 });
    addRange(nodes[2], 1, 9, { history: 'abandoned' });
    expect(await replay()).toBe('etcd0:a.snapshot.db to 5');
    for (const argument of ['etcd1:a.snapshot.db', `${log.request.recoveryFile}.db`])
      expect(await replay({ argument })).toBe('etcd1:a.snapshot.db to 7');
    await expect(replay({ argument: 'etcd1:b.snapshot.db' })).rejects.toThrow('no reachable agent');
  });

  it('tries another host after a failure, but not one with fewer writes', async () => {
    addRange(nodes[0], 1, 9);
    addRange(nodes[1], 1, 8);
    nodes[0].fail('history.replayAndKeep');
    await expect(replay()).rejects.toThrow('no agent could read');
    addRange(nodes[1], 1, 9);
    expect(await replay()).toBe('etcd1:a.snapshot.db to 9');
    addRange(nodes[2], 1, 5, { afterGap: 10 });
    await expect(replay()).rejects.toThrow('no agent could read');
  });

  it('tries no other host, WAL or bucket after an interruption', async () => {
    await log.segment(1, 40);
    for (const node of nodes) addRange(node, 30, 50, { name: 'old.db' });
    addArchive(nodes[1], 50);
    nodes[0].fail('history.replayAndKeep', interruption);
    await expect(
      replay({ until: untilRevision(40), recoveryFile: log.request.recoveryFile }),
    ).rejects.toThrow('interrupted');
  });

  it("includes a stopped member's unarchived writes, starting only from a selected base", async () => {
    addRange(nodes[0], 30, 50);
    addArchive(nodes[0], 60);
    expect(await replay()).toBe('etcd0:a.snapshot.db to 50');
    addRange(nodes[0], 30, 50, { name: 'old.db' });
    expect(await replay()).toBe('etcd0:old.db to 60');
  });

  it('discards a combined log that ends before a known revision', async () => {
    addRange(nodes[0], 30, 50, { name: 'old.db', afterGap: 61 });
    addArchive(nodes[0], 60);
    await expect(replay()).rejects.toThrow('has a gap');
    expect(nodes[0].snapshotContents).toEqual([]);
    addArchive(nodes[0], 61);
    expect(await replay()).toBe('etcd0:old.db to 61');
  });

  it("fixes a dry run's end only if a serving member has the newest revision", async () => {
    nodes[0].amend('history.resolve', { kind: 'resolved', sample: sampleOf(5) });
    addRange(nodes[0], 1, 5);
    await replay({ isRepeatable: true });
    expect(rerunCommand()).not.toContain('--until');
    addRange(nodes[0], 1, 5, { until: { revision: 5, at: new Date(Date.now() + 3_600_000).toISOString() } });
    await replay({ isRepeatable: true });
    expect(rerunCommand()).toContain('5@50');
    expect(rerunCommand()).toContain('etcd0:a.snapshot.db');
    addRange(nodes[1], 1, 6);
    expect(await replay({ isRepeatable: true })).toBe('etcd1:a.snapshot.db to 6');
  });
});

describe('from the bucket', () => {
  beforeEach(async () => {
    await log.segment(1, 3);
  });
  const replayWithKey = (argument?: string, until = untilEnd) =>
    replay({ argument, until, recoveryFile: log.request.recoveryFile });

  it('is the fallback only if no source is named', async () => {
    expect(await replayWithKey()).toBe(`s3:${log.base} to 3`);
    await expect(replayWithKey('latest')).rejects.toThrow('no reachable agent');
  });

  it("replaces the reachable hosts' log if that ends earlier", async () => {
    const { topology } = log.cluster;
    log.cluster = {
      ...log.cluster,
      topology: { ...topology, snapshots: { ...topology.snapshots!, continuous: true } },
    };
    nodes[2].isAgentUp = false;
    addRange(nodes[0], 1, 2);
    await expect(replay()).rejects.toThrow('ends at revision 2, but the log in the bucket reaches 3');
    expect(await replay({ until: untilRevision(2) })).toBe('etcd0:a.snapshot.db to 2');
    expect(await replayWithKey()).toMatch(`s3:${log.base} to `);
    addRange(nodes[0], 1, 3);
    expect(await replayWithKey()).toBe('etcd0:a.snapshot.db to 3');
  });

  it('replays only a verified base, and deletes it from the hosts', async () => {
    nodes[0].fail('snapshot.verify');
    await replayWithKey('s3:latest');
    expect(nodes[0].snapshots.size).toBe(0);
    expect(nodes[1].snapshotContents.slice(1)).toEqual(['replay to 3']);
  });

  it('accepts a damaged base only if it is named', async () => {
    await log.snapshot(1, {}, damagedSnapshotBytes);
    await expect(replayWithKey('s3:latest')).rejects.toThrow('damaged');
    expect(await replayWithKey(`s3:${log.base}`)).toBe(`s3:${log.base} to 3`);
  });

  it("adds the hosts' newer writes to the end, but not to a time", async () => {
    addArchive(nodes[1], 31);
    nodes[1].amend('peer.archive', {
      archive: { history: 'abandoned', upload: {}, problem: null, lagMs: 0 },
    });
    expect(await replayWithKey('s3:latest')).toBe(`s3:${log.base} to 31`);
    expect(nodes[1].snapshotContents.slice(1)).toEqual(['salvage to 31']);
    expect(await replayWithKey('s3:latest', untilTimeOf(2))).toBe(`s3:${log.base} to 2`);
    expect(rerunCommand()).toContain('2020-01-01T00:00:10Z');
  });
});
