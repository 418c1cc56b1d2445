import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parseOptions } from '../schedule/options.js';
import { allJobs, type Job, jobsOfShard, nextJob, selectionOfCommit, shards } from '../schedule/plan.js';
import { rotations } from '../support/rotation.js';

const job = (project: Job['project']): Job => ({ file: project, project, seconds: 1 });
const secondsOf = (jobs: readonly Job[]) => jobs.reduce((sum, { seconds }) => sum + seconds, 0);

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
    expect(selections.size).toBe(shards * rotations);
  });
});

describe('the job queue', () => {
  const [host, integration, timed] = [job('hosts'), job('integration'), job('timed')];

  it('starts an integration test instead of a host test while two host tests are already running', () => {
    expect(nextJob([host, integration], [host])).toBe(host);
    expect(nextJob([host, integration], [host, host])).toBe(integration);
  });

  it('runs at most four jobs at once', () => {
    expect(nextJob([integration], Array(4).fill(integration))).toBeUndefined();
  });

  it('starts the timing-sensitive job only after all others have finished', () => {
    expect(nextJob([timed, integration], [])).toBe(integration);
    expect(nextJob([timed], [integration])).toBeUndefined();
    expect(nextJob([timed], [])).toBe(timed);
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

  it.each(['--shard 0', '--shard 9', '--shard 1/4', '--shard', '--rotation 12', '--shard 1 heal-data'])(
    '%s is rejected',
    (line) => {
      expect(() => parse(line)).toThrow(/^--(shard|rotation) /);
    },
  );
});
