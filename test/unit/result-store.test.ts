import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { checkCommandCoverage } from '../schedule/commands.js';
import { allJobs, type TestJob } from '../schedule/plan.js';
import {
  describeReusedResults,
  ResultStore,
  readPreviousRotation,
  type TestResult,
} from '../schedule/result-store.js';

const boot: TestJob = { id: 'test/hosts/boot.test.ts', project: 'hosts', seconds: 1 };
const grow: TestJob = { id: 'test/integration/grow.test.ts', project: 'integration', seconds: 1 };
const jobs = [boot, grow];
let root: string;

const open = ({ rotation = 3, commit = 'aaaaaaaa', isModified = false } = {}) =>
  new ResultStore(rotation, { commit, isModified }, root);
const pending = (store = open()) => jobs.filter((job) => store.passOf(job) === undefined);
const result = ({ id }: TestJob, status: TestResult['status']) => ({ file: id, status });

function run(job: TestJob, store = open(), code = 0, status: TestResult['status'] = 'passed') {
  store.begin([job]);
  writeFileSync(store.pathOf(job, 'json'), '{}');
  store.record(job, code, [result(job, 'passed'), result(job, status)]);
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'results-'));
  for (const job of jobs) run(job);
  return () => {
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
    rmSync(root, { recursive: true });
  };
});

describe('a continued run', () => {
  it.each([
    ['exited with an error after its tests', () => run(grow, open(), 1)],
    ['skipped a test', () => run(grow, open(), 0, 'skipped')],
    ['was not reached by a later, interrupted run', () => open().begin([grow])],
    ['has a truncated record', () => writeFileSync(open().pathOf(grow, 'passed'), '{"com')],
    ['has lost its report', () => rmSync(open().pathOf(grow, 'json'))],
    [
      'later failed in a filtered run of any rotation',
      () => open({ rotation: 0 }).discardFailed(jobs, [result(boot, 'passed'), result(grow, 'failed')]),
    ],
  ])('repeats only the job that %s', (_, arrange) => {
    arrange();
    expect(pending()).toEqual([grow]);
  });

  it('counts a pass with excluded tests only for the gate', () => {
    const inGate = { ...grow, excludedTag: 'extended' };
    run(inGate, open(), 0, 'excluded');
    expect(open().passOf(inGate)).toBeDefined();
    expect(pending()).toEqual([grow]);
  });

  it('keeps the log of the previous attempt', () => {
    writeFileSync(open().pathOf(grow, 'log'), 'a failure');
    run(grow);
    expect(readFileSync(`${open().pathOf(grow, 'log')}.previous`, 'utf8')).toBe('a failure');
  });

  it('keeps the results of each rotation separate', () => {
    run(boot, open({ rotation: 4 }), 1);
    expect(readPreviousRotation(root)).toBe(4);
    expect(pending(open({ rotation: 4 }))).toEqual(jobs);
    expect(pending()).toEqual([]);
  });

  it('does not count a pass with another etcd version', () => {
    vi.stubEnv('ETCD_AGENT_TEST_ETCD', '3.0.0');
    expect(pending()).toEqual(jobs);
  });

  it('names the jobs that passed on an earlier commit', () => {
    const later = open({ commit: 'bbbbbbbb' });
    run(grow, later);
    expect(pending(later)).toEqual([]);
    expect(describeReusedResults(jobs, later)).toEqual([
      'results from the earlier commit aaaaaaaa (1 of 2 jobs):',
      '  test/hosts/boot.test.ts',
    ]);
  });

  it('names every reused result if the working tree is modified', () => {
    const modified = open({ isModified: true });
    run(grow, modified);
    expect(describeReusedResults(jobs, modified)).toEqual([
      'results from this commit, before the uncommitted changes (1 of 2 jobs):',
      '  test/hosts/boot.test.ts',
      'results from this commit, with uncommitted changes (1 of 2 jobs):',
      '  test/integration/grow.test.ts',
    ]);
  });
});

it('only a run of all jobs must have run every command', async () => {
  vi.spyOn(console, 'log').mockImplementation(() => {});
  writeFileSync(open().pathOf(boot, 'commands'), '["status"]\n');
  expect(await checkCommandCoverage([boot], open())).toEqual([]);
  const gaps = await checkCommandCoverage(allJobs, open());
  expect(gaps).toContain('coordinator defrag succeeded in no job');
  expect(gaps).not.toContain('coordinator status succeeded in no job');
});
