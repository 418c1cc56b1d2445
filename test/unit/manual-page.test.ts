import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { ManualPage } from '../support/manual/page.js';
import { SampleComparison } from '../support/manual/samples.js';

afterEach(() => vi.unstubAllEnvs());

function pageWith(text: string, options = {}) {
  const dir = mkdtempSync(join(tmpdir(), 'manual-page-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const file = join(dir, 'page.md');
  writeFileSync(file, text);
  return { page: new ManualPage(file, options), read: () => readFileSync(file, 'utf8') };
}

it.each([
  ['fenced', '```sh\ncoordinator restart NODE   # one member\n```\n'],
  ['indented', 'Run:\n\n    coordinator restart NODE\n'],
  ['fenced in a list', '1. Run:\n\n   ```sh\n   coordinator restart \\\n     NODE\n   ```\n'],
  ['indented in a list', '1. Run\n   this:\n\n       coordinator restart NODE\n\n   Then wait.\n'],
])('a step is found if its block is %s', (_, text) => {
  const { page } = pageWith(`# Title\n\n${text}`, { values: { NODE: 'etcd1' } });
  expect(page.steps().map(({ commands }) => commands)).toEqual([['coordinator restart etcd1']]);
  expect(() => page.step('coordinator reboot')).toThrow('has no step');
});

it('a section selects among equal commands, and output belongs only to a step of its own section', () => {
  const { page } = pageWith(
    '# T\n\n## One\n\n    ls\n\n## Two\n\n```text\nb\n```\n\n    ls\n\n```text\nc\n```\n',
  );
  expect(page.step('ls', { section: 'one' }).showsOutput).toBe(false);
  page.step('ls', { section: 'two' }).expectOutput('c\n');
  expect(() => page.step('ls').expectOutput('b\n')).toThrow('npm run docs:renew');
});

const printed = `Cluster test (8e9e05c52164694d): 3 of 3 voters healthy
etcd0  leader    20.0 KiB
etcd1  follower  1.5 MiB

saved /tmp/x/a.db at 2027-01-05T10:00:00Z in 1.2 s
`;

it.each([
  [true, ['Cluster test (1111aaaa2222bbbb): 3 of 3 voters healthy', '…']],
  [true, ['…', 'etcd1 follower 3 B', 'saved /srv/b.db at 2026-03-01T08:00:00Z in 310 ms']],
  [true, ['Cluster … healthy', '…']],
  [false, ['Cluster test (1111aaaa2222bbbb): 2 of 3 voters healthy', '…']],
  [false, ['Cluster test (1111aaaa2222bbbb): 3 of 3 voters healthy']],
  [false, ['Cluster …', 'saved …']],
  [false, ['…', 'saved …', '…', 'Cluster …', '…']],
  [false, ['…']],
])('the match is %s for the sample %j', (matches, sample) => {
  expect(new SampleComparison(printed).matches(sample)).toBe(matches);
});

it('a renewal replaces outdated lines, and keeps the omissions and the indentation', () => {
  const pageOf = (first: string, last: string) =>
    `1. Run:\n\n       ls\n\n   \`\`\`text\n   ${first}\n   …\n   ${last}\n   \`\`\`\n\nDone.\n`;
  const { page, read } = pageWith(pageOf('Cluster test (1111aaaa): 3 of 3 members healthy', 'saved …'), {
    asShown: (text: string) => text.replace('8e9e05c52164694d', 'abcdef01'),
  });
  vi.stubEnv('ETCD_AGENT_TEST_RECORD', '1');
  page.step('ls').expectOutput(printed);
  expect(read()).toBe(pageOf('Cluster test (abcdef01): 3 of 3 voters healthy', 'saved …'));
});

it('a UUID is ignored even if a part of it looks like a duration', () => {
  const comparison = new SampleComparison('Undo restore 14c97908-874d-445c-a864-8346da01829e of prod\n');
  expect(comparison.matches(['Undo restore 5b509fa1-d240-4b26-94bf-17e8ae3a0eb9 of prod'])).toBe(true);
});
