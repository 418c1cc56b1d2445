import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { labSlots } from '../hosts/lab/paths.js';
import { isClaimProven, parseClaims, type TestResult } from '../schedule/claims.js';
import { untestedCommands } from '../schedule/commands.js';
import { parseOptions } from '../schedule/options.js';
import {
  allJobs,
  jobsOfShard,
  nextJob,
  selectionOfCommit,
  shards,
  sortRequiredJobsFirst,
  type TestJob,
} from '../schedule/plan.js';
import { declaredTools } from '../schedule/tools.js';
import { testRotationCount } from '../support/rotation.js';

const job = (project: TestJob['project']): TestJob => ({
  file: project,
  project,
  seconds: 100,
  isRequired: false,
});
const secondsOf = (jobs: readonly TestJob[]) => jobs.reduce((sum, { seconds }) => sum + seconds, 0);

describe('shards', () => {
  it.each([1, 2, 3, 4, 5, 6, 7, 8])('shard %i has an eighth of the work, within 5 percent', (shard) => {
    expect(secondsOf(jobsOfShard(shard)) / secondsOf(allJobs)).toBeCloseTo(1 / shards, 1.9);
  });

  it('the GitHub workflow runs every shard', () => {
    const workflow = readFileSync(new URL('../../.github/workflows/ci.yml', import.meta.url), 'utf8');
    expect(workflow).toContain(
      `shard: [${Array.from({ length: shards }, (_, index) => index + 1).join(', ')}]`,
    );
  });

  it('every combination of shard and rotating test sample is selected by some commit hash', () => {
    const commits = Array.from({ length: 1000 }, (_, n) => createHash('sha1').update(`${n}`).digest('hex'));
    const selections = new Set(commits.map((commit) => JSON.stringify(selectionOfCommit(commit))));
    expect(selections.size).toBe(shards * testRotationCount);
  });
});

describe('the job queue', () => {
  const host = job('hosts');
  const integration = job('integration');
  const timed = job('timed');

  const idle = { idleCores: 1, secondsLeft: Number.POSITIVE_INFINITY, slowdown: 1 };

  it('starts an integration test instead of a host test while every lab slot is in use', () => {
    expect(nextJob([host, integration], [host], idle)).toBe(host);
    expect(nextJob([host, integration], Array(labSlots.length).fill(host), idle)).toBe(integration);
  });

  it('runs three jobs on a busy machine, and up to six while CPU time is idle', () => {
    const starts = (running: number, idleCores: number) =>
      nextJob([integration], Array(running).fill(integration), { ...idle, idleCores }) !== undefined;
    expect([starts(2, 0), starts(3, 0), starts(5, 1), starts(6, 1)]).toEqual([true, false, true, false]);
  });

  it('runs a timing-sensitive job alone', () => {
    expect(nextJob([timed, integration], [integration], idle)).toBeUndefined();
    expect(nextJob([integration], [timed], idle)).toBeUndefined();
    expect(nextJob([timed], [], idle)).toBe(timed);
  });

  it('starts an optional job only if it fits the time limit at the measured speed', () => {
    expect(nextJob([integration], [], { ...idle, secondsLeft: 150 })).toBe(integration);
    expect(nextJob([integration], [], { ...idle, secondsLeft: 150, slowdown: 2 })).toBeUndefined();
  });

  it('starts a required job even after the time limit', () => {
    const required = { ...integration, isRequired: true };
    expect(nextJob([integration, required], [], { ...idle, secondsLeft: -1 })).toBe(required);
  });

  it('queues every required job first, and starts the others at a different job in each rotation', () => {
    const required = allJobs.filter(({ isRequired }) => isRequired);
    const queues = Array.from({ length: testRotationCount }, (_, rotation) =>
      sortRequiredJobsFirst(allJobs, rotation),
    );
    for (const queue of queues) {
      expect(queue.slice(0, required.length)).toEqual(required);
      expect(new Set(queue)).toEqual(new Set(allJobs));
    }
    expect(new Set(queues.map((queue) => queue[required.length])).size).toBe(testRotationCount);
  });

  it('installs the tools that a file declares', () => {
    const source = "test.runIf(needs('root', 's3'))('chromium'); needs(\n'etcd 3.2',\n)";
    expect(declaredTools(source)).toEqual(['s3', 'etcd 3.2']);
  });
});

describe('the coverage check', () => {
  const page = (kind: string) => `\n## Repair\n| ${kind} | A member rejoins. | \`a.test.ts\` | rejoins |`;
  const passed: TestResult = { file: 'a.test.ts', title: 'a wiped member rejoins', status: 'passed' };

  it('requires safety claims and main paths, and rejects a mistyped kind', () => {
    const kinds = ['data', 'outage', 'access', 'main', 'variant', 'other'];
    expect(kinds.filter((kind) => parseClaims(page(kind))[0]!.isRequired)).toEqual(kinds.slice(0, 4));
    expect(() => parseClaims(page('dta'))).toThrow('invalid row');
  });

  it('accepts a claim only if every test that it quotes passed in its own file', () => {
    const claim = parseClaims(page('data'))[0]!;
    expect(isClaimProven(claim, [passed])).toBe(true);
    expect(isClaimProven(claim, [{ ...passed, file: 'b.test.ts' }])).toBe(false);
    expect(isClaimProven(claim, [{ ...passed, title: 'another test' }])).toBe(false);
    expect(isClaimProven(claim, [passed, { ...passed, status: 'skipped' }])).toBe(false);
  });

  it('does not count a dry run, a help request or a subcommand as a test of a command', () => {
    const runs = [
      '--state defrag -o json restore undo --yes',
      'defrag --dry-run',
      'compact -h',
      'token etcd0',
    ];
    const names = ['restore', 'restore undo', 'defrag', 'compact', 'token'];
    const untested = untestedCommands(
      names,
      runs.map((line) => line.split(' ')),
    );
    expect(untested).toEqual(['restore', 'defrag', 'compact']);
  });
});

describe('the options of npm run test:all', () => {
  const parse = (line: string) => parseOptions(line.split(' '), () => '0000001dffff');

  it('the value auto derives --shard and --rotation from the commit hash', () => {
    expect(parse('--shard auto --rotation=auto')).toMatchObject({ shard: 6, rotation: 3 });
  });

  it('other arguments are passed to Vitest', () => {
    expect(parse('heal-data --rotation 3 -t wiped')).toEqual({
      shard: undefined,
      rotation: 3,
      list: false,
      vitestArgs: ['heal-data', '-t', 'wiped'],
    });
  });

  it.each([
    '--shard 0',
    '--shard 9',
    '--shard 1/4',
    '--shard',
    '--rotation 12',
    '--shard 1 heal-data',
    '--within 55m',
    '--within 5 --shard 1',
    '--within 5 heal-data',
  ])('%s is rejected', (line) => {
    expect(() => parse(line)).toThrow(/^--(shard|rotation|within) /);
  });
});
