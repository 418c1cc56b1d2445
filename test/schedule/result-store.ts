/**
 * Records which jobs have passed, so that a run can continue. Each job has its own files, so the results of several shards
 * can be combined by copying them into one directory.
 */
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { repoRoot } from '../support/programs.js';
import { testRotationCount } from '../support/rotation.js';
import type { TestJob } from './plan.js';
import type { TestedSource } from './source.js';

const defaultRoot = join(repoRoot, '.cache', 'vitest');
const previousRotationFile = 'previous-rotation';

/** Variables that replace a rotation's choices. A pass with other values does not count. */
const overrideVariables = /^ETCD_AGENT_TEST_(ETCD|DEBIAN|SEEDS?|ARCHIVE_SEEDS|ROUNDS|SLOW|TARGETS)=/;

export interface TestResult {
  readonly file: string;
  /** `excluded` means that the run's tag filter omitted the test. */
  readonly status: 'passed' | 'failed' | 'skipped' | 'excluded';
}

interface RecordedPass extends TestedSource {
  readonly overrides: string;
  /** False if tests were excluded, so that the pass counts only for the gate. */
  readonly isComplete: boolean;
}

/** The results of one rotation. */
export class ResultStore {
  readonly directory: string;
  readonly source: TestedSource;
  private readonly rotation: number;
  /** Shell assignments, such as `ETCD_AGENT_TEST_ETCD=3.4.23`. */
  readonly overrides: readonly string[] = Object.entries(process.env)
    .map(([name, value]) => `${name}=${value}`)
    .filter((assignment) => overrideVariables.test(assignment))
    .sort();

  constructor(rotation: number, source: TestedSource, root: string = defaultRoot) {
    this.rotation = rotation;
    this.source = source;
    this.directory = join(root, `rotation-${rotation}`);
  }

  /** Discards the previous results of `jobs` at once, so that a job that an interrupted run never reached stays pending. */
  begin(jobs: readonly TestJob[]): void {
    mkdirSync(this.directory, { recursive: true });
    writeFileSync(join(dirname(this.directory), previousRotationFile), String(this.rotation));
    for (const job of jobs) {
      rmSync(this.pathOf(job, 'passed'), { force: true });
      rmSync(this.pathOf(job, 'commands'), { force: true });
      // The log may be the only evidence of an intermittent failure.
      const log = this.pathOf(job, 'log');
      if (existsSync(log)) renameSync(log, `${log}.previous`);
    }
  }

  /** A job with a skipped test has not passed. */
  record(job: TestJob, exitCode: number, tests: readonly TestResult[]): void {
    if (exitCode !== 0 || tests.some(isUnsuccessful)) return;
    const pass: RecordedPass = {
      ...this.source,
      overrides: this.overrides.join(' '),
      isComplete: tests.every(({ status }) => status === 'passed'),
    };
    writeFileSync(this.pathOf(job, 'passed'), JSON.stringify(pass));
  }

  /**
   * Applies to every rotation, because a filtered run may use another one than the run that is later continued.
   * @param tests the results of a failed run outside the queue; a failed hook leaves its tests skipped
   */
  discardFailed(jobs: readonly TestJob[], tests: readonly TestResult[]): void {
    const failed = jobs.filter(({ id }) => tests.some((test) => test.file === id && isUnsuccessful(test)));
    for (let rotation = 0; rotation < testRotationCount; rotation += 1) {
      const store = new ResultStore(rotation, this.source, dirname(this.directory));
      for (const job of failed) rmSync(store.pathOf(job, 'passed'), { force: true });
    }
  }

  /** Returns the source on which the job passed, or undefined if the job must run. */
  passOf(job: TestJob): TestedSource | undefined {
    const pass = readJson<RecordedPass>(this.pathOf(job, 'passed'));
    if (pass?.overrides !== this.overrides.join(' ')) return undefined;
    if (!pass.isComplete && job.excludedTag === undefined) return undefined;
    const hasReport = job.project === 'lint' || readJson(this.pathOf(job, 'json')) !== undefined;
    return hasReport ? pass : undefined;
  }

  /** The name under which Vitest stores the job's report. */
  nameOf({ id }: TestJob): string {
    return join(basename(this.directory), id.replace(/\.test\.\w+$/, '').replaceAll('/', '-'));
  }

  pathOf(job: TestJob, extension: 'log' | 'json' | 'commands' | 'passed'): string {
    return join(dirname(this.directory), `${this.nameOf(job)}.${extension}`);
  }
}

export function readPreviousRotation(root: string = defaultRoot): number {
  return readJson<number>(join(root, previousRotationFile)) ?? 0;
}

/** Lists, by commit, the jobs whose recorded pass may not be for the current source. */
export function describeReusedResults(jobs: readonly TestJob[], store: ResultStore): string[] {
  const idsByOrigin = new Map<string, string[]>();
  for (const job of jobs) {
    const pass = store.passOf(job);
    const origin = pass && describeOrigin(pass, store.source);
    if (origin !== undefined) idsByOrigin.set(origin, [...(idsByOrigin.get(origin) ?? []), job.id]);
  }
  return [...idsByOrigin].flatMap(([origin, ids]) => [
    `results from ${origin} (${ids.length} of ${jobs.length} jobs):`,
    ...ids.sort().map((id) => `  ${id}`),
  ]);
}

function isUnsuccessful({ status }: TestResult): boolean {
  return status === 'failed' || status === 'skipped';
}

function describeOrigin(pass: TestedSource, current: TestedSource): string | undefined {
  const commit = pass.commit === current.commit ? 'this commit' : `the earlier commit ${pass.commit}`;
  if (pass.isModified) return `${commit}, with uncommitted changes`;
  if (pass.commit !== current.commit) return commit;
  return current.isModified ? `${commit}, before the uncommitted changes` : undefined;
}

/** A missing file and one that a crash truncated both mean that there is no result. */
function readJson<T>(path: string): T | undefined {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as T;
  } catch {
    return undefined;
  }
}
