import type { AppendedEntry, LogSegment } from '@etcd-agent/etcd';
import type { ReplayTarget } from '@etcd-agent/protocol';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { feedLogEntries } from './feed.js';

/** In a log, 1 is an entry that creates a revision and 0 is one that does not. Indexes start at 1. */
const revisionAt = (log: readonly number[], index: number) =>
  log.slice(0, index).reduce((sum, each) => sum + each, 1);

function segment(log: readonly number[], after: number, last: number, source = log): LogSegment {
  const sample = (index: number) => ({
    atMs: 0,
    revision: revisionAt(source, index),
    minIndex: index,
    maxIndex: index,
  });
  const entries = log
    .slice(after, last)
    .map((each, at) => ({ index: after + at + 1, data: Uint8Array.of(each) }));
  return { history: '', after, last, entries, samples: [after, last - 1, last].map(sample) };
}

async function run(segments: readonly LogSegment[], target: ReplayTarget) {
  const fed: number[] = [];
  let applied = 0;
  let batches = 0;
  const sink = {
    append: async (entries: readonly AppendedEntry[]) => {
      batches += 1;
      return fed.push(...entries.map(({ data }) => data[0]!));
    },
    waitUntilApplied: async (index: number) => {
      applied = index;
    },
    revision: async () => revisionAt(fed, applied),
  };
  const stream = (async function* () {
    yield* segments;
  })();
  return { revision: await feedLogEntries(sink, 0, stream, target), fed, batches };
}

it('stops at the entry that creates the target revision, however the segments overlap', async () => {
  const logs = fc.array(fc.constantFrom(0, 1), { minLength: 1, maxLength: 60, size: 'max' });
  await fc.assert(
    fc.property(
      logs,
      fc.integer({ min: 1, max: 9 }),
      fc.nat(3),
      fc.nat(60),
      async (log, size, overlap, index) => {
        const starts = [...log.keys()].filter((at) => at % size === 0);
        const segments = starts.map((at) =>
          segment(log, Math.max(0, at - overlap), Math.min(at + size, log.length)),
        );
        const { fed } = await run(segments, { revision: revisionAt(log, index), index: 0 });
        expect(fed).toEqual(log.slice(0, log.slice(0, index).lastIndexOf(1) + 1));
        expect((await run(segments, { revision: revisionAt(log, index), index })).fed).toEqual(
          log.slice(0, index),
        );
        expect((await run(segments, 'end')).fed).toEqual(log);
      },
    ),
  );
});

it('feeds thousands of rejected writes before the target in a few batches', async () => {
  const log = [...new Array(20_000).fill(0), 1];
  expect((await run([segment(log, 0, log.length)], { revision: 2, index: 0 })).batches).toBeLessThan(10);
});

const source = [1, 1, 0, 1, 1, 1, 1, 1];
const replayedAs = (log: number[]) => [segment(log, 0, 4, source), segment(log, 4, 8, source)];

it.each<[string, LogSegment[], ReplayTarget, string]>([
  ['a gap', [segment(source, 0, 3), segment(source, 4, 8)], 'end', 'raft entries 4 to 4 are missing'],
  ['a log that ends early', [segment(source, 0, 4)], { revision: 6, index: 0 }, 'revision 4 instead of 6'],
  ['a lost write', replayedAs(source.with(0, 0)), { revision: 6, index: 0 }, 'diverged'],
  ['a lost write before the end', replayedAs(source.with(7, 0)), 'end', 'diverged'],
  [
    'a write that the cluster had rejected',
    replayedAs(source.with(2, 1)),
    { revision: 7, index: 0 },
    'diverged',
  ],
])('%s fails the replay', async (_, segments, target, message) => {
  await expect(run(segments, target)).rejects.toThrow(message);
});

it('refuses segments that conflict, even if their revisions agree', async () => {
  const segments = [segment([1, 0, 1], 0, 3), segment([1, 1, 0, 1], 0, 4)];
  await expect(run(segments, 'end')).rejects.toThrow('two segments differ at raft index 3');
});
