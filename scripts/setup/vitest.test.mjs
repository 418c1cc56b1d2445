import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, expect, it, vi } from 'vitest';
import { root } from './paths.mjs';
import { argsOf, conclude, testsOf } from './vitest.mjs';

const samples = {
  'declared.test.mjs': "test.skip('not run here: no S3 server'); test.skip('uploads');",
  'dynamic.test.mjs': "test('fills a disk', ({ skip }) => skip('cannot mount'));",
  'silent.test.mjs': "test.skip('forgotten'); test('passes', () => {});",
  'tagged.test.mjs':
    "describe('group', { tags: 'extended' }, () => test('inherits', () => {})); test('long', { tags: 'extended' }, () => {});",
  'vitest.config.mjs': "export default { test: { tags: [{ name: 'extended' }] } };",
};

beforeAll(() => {
  const cwd = mkdtempSync(join(tmpdir(), 'skips-'));
  for (const [name, text] of Object.entries(samples)) writeFileSync(join(cwd, name), text);
  const args = argsOf('sample', ['--globals', '--no-isolate', '--maxWorkers=1', '--tagsFilter=!extended']);
  execFileSync(join(root, 'node_modules/.bin/vitest'), args, { cwd, stdio: 'pipe' });
  return () => rmSync(cwd, { recursive: true });
});

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

function outcome(ci, names, more) {
  vi.stubEnv('CI', ci);
  const log = vi.spyOn(console, 'log').mockImplementation(() => {});
  const code = conclude(names, [0], more);
  const gaps = log.mock.calls.flat().filter((line) => line.includes('not covered'));
  return { code, gaps: gaps.map((line) => line.split(': ').at(-1)).sort() };
}

it.each([
  ["passes on a contributor's machine", undefined, 0],
  ['fails in CI', 'true', 1],
])('a run with skipped tests names them, and %s', (_, ci, code) => {
  expect(outcome(ci, ['sample'])).toEqual({
    code,
    gaps: ['cannot mount', 'no S3 server', 'skipped "forgotten"'],
  });
});

it('a test that the tag filter excludes is not a skipped test', () => {
  const excluded = testsOf(['sample']).filter(({ status }) => status === 'excluded');
  expect(excluded.map(({ title }) => title)).toEqual(['group inherits', 'long']);
});

it('a filtered run names only the skips that have a reason', () => {
  expect(outcome('true', ['sample'], { isFiltered: true }).gaps).toEqual(['cannot mount', 'no S3 server']);
});

it('a filter that matches no test fails', () => {
  expect(outcome(undefined, [], { isFiltered: true })).toEqual({
    code: 1,
    gaps: ['no test matches the filter'],
  });
});

it('an option that Vitest rejects is not reported as a filter without matches', () => {
  const log = vi.spyOn(console, 'log').mockImplementation(() => {});
  expect(conclude([], [1], { isFiltered: true })).toBe(1);
  expect(log.mock.calls.flat().filter((line) => line.startsWith('failed'))).toEqual([
    'failed: Vitest exited with code 1; see its output above',
  ]);
});

it('a missing etcd version fails only in CI', () => {
  expect(outcome('true', [], { missing: ['etcd 3.7'] }).code).toBe(1);
  expect(outcome('false', [], { missing: ['etcd 3.7'] }).code).toBe(0);
});

it('an untested command fails on any machine, unless a skip explains it', () => {
  expect(outcome(undefined, [], { untested: ['defrag'] }).code).toBe(1);
  expect(outcome(undefined, ['sample'], { untested: ['defrag'] }).code).toBe(0);
});
