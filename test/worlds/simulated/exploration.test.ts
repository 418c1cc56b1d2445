import { expect, it } from 'vitest';
import { BatchSummary, explorationJobs } from './exploration.js';
import { simulatedFaultPairs } from './run-pair.js';
import type { SimulationJob } from './seed-worker.js';

const result = (job: SimulationJob, ...failures: string[]) => ({
  job,
  failures,
  log: '',
  wallMs: 1,
  simulatedMs: 1,
  acts: 0,
});
const seed = (name: string, ...failures: string[]) =>
  result({ kind: 'seed', seed: name, twice: false }, ...failures);

it('an exploration runs every option and every pair, and repeats no seed', () => {
  const summary = new BatchSummary();
  const names = new Set<string>();
  const count = 2 * simulatedFaultPairs.length + 20 * 8;
  const jobs = explorationJobs(501);
  for (let index = 0; index < count; index++) {
    const job = jobs.next().value;
    summary.add(result(job));
    names.add(`${job.name} ${job.seed}`);
  }
  expect(names.size).toBe(count);
  expect(summary.describeRuns()).toBe(
    `plain 20, restores 20, changes 20, maintenance 20, slowness 20, damage 20, forced 20, boots 20, pairs ${2 * simulatedFaultPairs.length}`,
  );
  expect(summary.describeFailures()).toEqual([]);
});

it('failures that differ only in times, nodes and IDs are reported once, with a reproduction', () => {
  const summary = new BatchSummary();
  const areNew = [
    seed('c7', 'I4 at 10.5 s: etcd1 starts 8e9e05c5 on an empty disk'),
    seed('c8'),
    seed('c9', 'I4 at 99.0 s: etcd2 starts a3f1bc00 on an empty disk'),
    seed('c10', 'I9 at 99.0 s: etcd2 starts a3f1bc00 on an empty disk'),
    seed('11', 'I4 at 3.0 s: etcd0 starts 77ab01ff on an empty disk'),
  ].map((each) => summary.add(each));
  expect(areNew).toEqual([true, false, false, true, true]);
  expect(summary.describeFailures()).toHaveLength(3);
  expect(summary.describeFailures()[0]).toBe(
    [
      'changes: I4 at 10.5 s: etcd1 starts 8e9e05c5 on an empty disk',
      '  seeds: 7, 9',
      '  again: npm run sim -- --changes --seeds 1 --from 7 --verbose',
    ].join('\n'),
  );
});
