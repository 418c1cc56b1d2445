/** Checks that `npm run test:all` runs every test file. */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { gateSeconds, jobSeconds, optInTests } from '../jobs.js';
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
    expect(Object.keys(gateSeconds).filter((file) => !(file in jobSeconds))).toEqual([]);
    expect(Object.values(gateSeconds).reduce((sum, seconds) => sum + seconds)).toBeLessThanOrEqual(4_000);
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
