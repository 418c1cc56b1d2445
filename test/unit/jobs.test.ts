/** Checks that `npm run test:all` runs every test file, and that every listed claim and guard has a test. */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { gateJobs, jobSeconds, optInTests } from '../jobs.js';
import { readClaims } from '../schedule/claims.js';
import { isSuite, jobsOfShard, shards } from '../schedule/plan.js';

const root = resolve(import.meta.dirname, '../..');
// The package build creates and deletes directories in packaging/out while this test runs.
const generated = /(^|\/)(node_modules|dist|bundle|\.cache|\.git)$|^packaging\/out$|^npm$/;
const testFiles = testFilesBelow('.').sort();
const collected = collectedByVitest();

describe('the test manifest', () => {
  it('runs every test file in exactly one job of one shard, unless it is opt-in', () => {
    const jobs = Array.from({ length: shards }, (_, index) => jobsOfShard(index + 1)).flat();
    const files = jobs.flatMap((job) =>
      collected
        .filter(({ file, project }) => project === job.project && (isSuite(job) || file === job.id))
        .map(({ file }) => file),
    );
    expect([...files, ...optInTests].sort()).toEqual(testFiles);
    expect(Object.keys(jobSeconds).filter((file) => !files.includes(file))).toEqual([]);
  });

  it("limits the gate's jobs to 4,000 listed seconds, so that a new job displaces another", () => {
    expect(gateJobs.filter((file) => !(file in jobSeconds))).toEqual([]);
    expect(gateJobs.reduce((sum, file) => sum + jobSeconds[file]!, 0)).toBeLessThanOrEqual(4_000);
  });

  it('makes only arm64 emulation opt-in', () => {
    expect(optInTests).toEqual(['test/hosts/arm64.test.ts']);
  });

  it('lists every test file that an environment variable enables as opt-in', () => {
    const gate = /\b(runIf|skipIf|skip|if) ?\([^;{]*process\.env\.ETCD_AGENT_TEST_/;
    const gated = testFiles.filter((file) => gate.test(readFileSync(join(root, file), 'utf8')));
    expect(gated.filter((file) => !optInTests.includes(file))).toEqual([]);
  });

  // A module that an earlier file loaded keeps its real imports. Use `vi.spyOn` on the module instead.
  it("has no test that replaces a module, because test files share their worker's module cache", () => {
    const mocking = testFiles.filter((file) =>
      /\bvi\.(mock|doMock)\(/.test(readFileSync(join(root, file), 'utf8')),
    );
    expect(mocking).toEqual([]);
  });
});

describe('docs/dev/CLAIMS.md', () => {
  const claims = readClaims();

  it.each(claims)('quotes an existing test for $text', ({ file: path, quotation }) => {
    expect(testFiles).toContain(path);
    expect(sourceWithImports(join(root, path)).includes(quotation), `"${quotation}" is in ${path}`).toBe(
      true,
    );
  });

  it('has a row for every integration test, host test and large simulation', () => {
    const needRows = testFiles.filter((file) =>
      /^test\/(integration|hosts)\/|^packaging\/build|\/simulated\/(.*seeds|scenarios-|planted-bugs)/.test(
        file,
      ),
    );
    expect(needRows.filter((file) => !claims.some((claim) => claim.file === file))).toEqual([]);
  });
});

describe('test/guards.tsv', () => {
  const lines = readFileSync(join(root, 'test/guards.tsv'), 'utf8').trim().split('\n');
  const rows = lines.slice(1).map((line) => {
    const [file = '', functions = '', , tests = ''] = line.split('\t');
    return { file, functions: functions.split(' '), tests: tests === 'unreviewed' ? [] : tests.split(' ') };
  });

  it('names only functions that exist', () => {
    const missing = rows.flatMap(({ file, functions }) => {
      const words = new Set(readFileSync(join(root, file), 'utf8').match(/\w+/g));
      return functions
        .filter((name) => !name.match(/\w+/g)?.every((word) => words.has(word)))
        .map((name) => `${file}: ${name}`);
    });
    expect(missing).toEqual([]);
  });

  it('names only tests that npm test runs', () => {
    const quick = collected.flatMap(({ file, project }) =>
      ['unit', 'core'].includes(project) ? [file] : [],
    );
    const named = rows.flatMap(({ file, tests }) => tests.map((test) => join(dirname(file), test)));
    expect(named.filter((test) => !quick.includes(test))).toEqual([]);
  });
});

function collectedByVitest(): { file: string; project: string }[] {
  const json = execFileSync(join(root, 'node_modules', '.bin', 'vitest'), ['list', '--filesOnly', '--json'], {
    cwd: root,
    encoding: 'utf8',
    stdio: 'pipe',
  });
  return (JSON.parse(json) as { file: string; projectName: string }[]).map(({ file, projectName }) => ({
    file: relative(root, file),
    project: projectName,
  }));
}

function testFilesBelow(folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return generated.test(path) ? [] : testFilesBelow(path);
    return /\.(test|spec)\.[cm]?[jt]sx?$/.test(entry.name) ? [path] : [];
  });
}

/** Includes relative imports, because several files share test definitions. */
function sourceWithImports(path: string, visited = new Set<string>()): string {
  if (visited.has(path) || !existsSync(path)) return '';
  visited.add(path);
  const source = readFileSync(path, 'utf8');
  const imported = [...source.matchAll(/from '(\.[^']+)\.js'/g)].map(([, from]) =>
    sourceWithImports(join(dirname(path), `${from}.ts`), visited),
  );
  return [source, ...imported].join('\n');
}
