import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parse as parseYaml } from 'yaml';
import { labSlots } from '../hosts/lab/paths.js';
import { gateSeconds } from '../jobs.js';
import { untestedCommands } from '../schedule/commands.js';
import { selectJobs } from '../schedule/index.js';
import { commandOf, parseOptions } from '../schedule/options.js';
import { allJobs, jobsOfShard, nextJob, selectionOfCommit, shards, type TestJob } from '../schedule/plan.js';
import { declaredTools } from '../schedule/tools.js';
import { testRotationCount } from '../support/rotation.js';

const job = (project: TestJob['project']): TestJob => ({
  id: project,
  project,
  seconds: 100,
});
const workflow = readFileSync(new URL('../../.github/workflows/ci.yml', import.meta.url), 'utf8');
const secondsOf = (jobs: readonly TestJob[]) => jobs.reduce((sum, { seconds }) => sum + seconds, 0);

describe('shards', () => {
  it.each([1, 2, 3, 4, 5, 6, 7, 8])('shard %i has an eighth of the work, within 5 percent', (shard) => {
    expect(secondsOf(jobsOfShard(shard)) / secondsOf(allJobs)).toBeCloseTo(1 / shards, 1.9);
  });

  it('the GitHub workflow runs every shard', () => {
    expect(workflow).toContain(
      `shard: [${Array.from({ length: shards }, (_, index) => index + 1).join(', ')}]`,
    );
  });

  it('every combination of shard and rotation is selected by some commit hash', () => {
    const commits = Array.from({ length: 1000 }, (_, n) => createHash('sha1').update(`${n}`).digest('hex'));
    const selections = new Set(commits.map((commit) => JSON.stringify(selectionOfCommit(commit))));
    expect(selections.size).toBe(shards * testRotationCount);
  });
});

it('every workflow job that runs tests can mount, because a skipped test fails in CI', () => {
  const jobs = Object.values<{ container: { options?: string }; steps?: { run?: string }[] }>(
    parseYaml(workflow).jobs,
  );
  const testing = jobs.filter(({ steps = [] }) =>
    steps.some(({ run = '' }) => /^npm test|--shard/.test(run)),
  );
  expect(testing).toHaveLength(2);
  for (const { container } of testing) expect(container.options).toContain('--privileged');
});

it('a release needs 30 minutes of new simulator seeds', () => {
  const { simulate, packages } = parseYaml(workflow).jobs;
  expect(packages.needs).toContain('simulate');
  expect(simulate.with).toEqual({ minutes: 30 });
  const called = parseYaml(readFileSync(new URL(`../../${simulate.uses}`, import.meta.url), 'utf8'));
  expect(Object.keys(called.on)).toEqual(expect.arrayContaining(['schedule', 'workflow_call']));
  expect(JSON.stringify(called.jobs)).toContain('npm run sim -- --explore');
});

it('a release needs the download of etcd from the real server', () => {
  const { download, packages } = parseYaml(workflow).jobs;
  expect(packages.needs).toContain('download');
  expect(download.steps.at(-1)).toEqual({ run: 'npm run test:download' });
});

describe('the job queue', () => {
  const host = job('hosts');
  const integration = job('integration');
  const timed = job('timed');

  const idle = 1;

  it('starts an integration test instead of a host test while every lab slot is in use', () => {
    expect(nextJob([host, integration], [host], idle)).toBe(host);
    expect(nextJob([host, integration], Array(labSlots.length).fill(host), idle)).toBe(integration);
  });

  it('runs three jobs on a busy machine, and up to six while CPU time is idle', () => {
    const starts = (running: number, idleCores: number) =>
      nextJob([integration], Array(running).fill(integration), idleCores) !== undefined;
    expect([starts(2, 0), starts(3, 0), starts(5, 1), starts(6, 1)]).toEqual([true, false, true, false]);
  });

  it('runs a timing-sensitive job alone', () => {
    expect(nextJob([timed, integration], [integration], idle)).toBeUndefined();
    expect(nextJob([integration], [timed], idle)).toBeUndefined();
    expect(nextJob([timed], [], idle)).toBe(timed);
  });

  it('installs the tools that a file declares', () => {
    const source = "test.runIf(needs('root', 's3'))('chromium'); needs(\n'etcd 3.2',\n)";
    expect(declaredTools(source)).toEqual(['s3', 'etcd 3.2']);
  });
});

describe('the coverage check', () => {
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
  const parse = (line: string) => parseOptions(line.split(' '), () => '0000001dffff', 7);

  it('the value auto derives --shard and --rotation from the commit hash', () => {
    expect(parse('--shard auto --rotation=auto')).toMatchObject({ shard: 6, rotation: 3 });
  });

  it('--continue keeps the previous rotation, unless another is given', () => {
    const lines = ['--continue', '--continue --rotation 2', '--gate'];
    expect(lines.map((line) => parse(line).rotation)).toEqual([7, 2, 0]);
  });

  it.each([
    ['--gate --rotation auto', '--gate --rotation 3'],
    ['--shard auto --continue', '--shard 6 --rotation 7'],
  ])('%s is repeated with %s', (given, printed) => {
    expect(commandOf(parse(given))).toBe(`npm run test:all -- ${printed}`);
  });

  it.each([0, 5])('--gate selects the same jobs in rotation %i', (rotation) => {
    const ids = selectJobs(parse(`--gate --rotation ${rotation}`)).map(({ id }) => id);
    expect(ids.sort()).toEqual(['lint', 'slow', ...Object.keys(gateSeconds)].sort());
  });

  it.each([
    ['--gate', 'extended'],
    ['--rotation 3', undefined],
    ['--shard 1', undefined],
  ])('only the gate excludes tests by their tag: %s', (line, tag) => {
    expect(new Set(selectJobs(parse(line)).map(({ excludedTag }) => excludedTag))).toEqual(new Set([tag]));
  });

  it('other arguments are passed to Vitest', () => {
    expect(parse('heal-data --rotation 3 -t wiped')).toEqual({
      shard: undefined,
      rotation: 3,
      gate: false,
      continues: false,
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
    '--gate --shard 1',
    '--gate heal-data',
    '--continue heal-data',
  ])('%s is rejected', (line) => {
    expect(() => parse(line)).toThrow(/^--(shard|rotation|gate|continue) /);
  });
});
