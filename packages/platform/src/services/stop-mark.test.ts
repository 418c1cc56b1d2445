import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { linuxFiles } from '../files/linux-files.js';
import { contradictsStopMark, stopMarkPaths } from './stop-mark.js';

const mark = 'container-boot 1:2 0123abcd 0.wal 0.wal\n';

test.runIf(existsSync('/dev/shm'))(
  'a stop mark on tmpfs detects a changed WAL even if the unit sees another boot ID than the agent',
  async ({ onTestFinished }) => {
    const directory = mkdtempSync('/dev/shm/etcd-agent-test-');
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const paths = { diskVerifiedFile: join(directory, 'cleared'), walDir: directory };
    writeFileSync(stopMarkPaths(paths.diskVerifiedFile).mark, mark);
    writeFileSync(join(directory, '0.wal'), 'changed');
    expect(await contradictsStopMark(linuxFiles, paths, 'kernel-boot')).toBe(true);
  },
);

test('a stop mark that may have survived a reboot counts only with the current boot ID', async () => {
  const files = { ...linuxFiles, readText: async () => mark };
  const paths = { diskVerifiedFile: '/nonexistent/cleared', walDir: '/nonexistent/wal' };
  expect(await contradictsStopMark(files, paths, 'container-boot')).toBe(true);
  expect(await contradictsStopMark(files, paths, 'later-boot')).toBe(false);
});

test.each([
  ['only later segments', ['2.wal', '3.wal'], false],
  ['an earlier segment too', ['0.wal', '2.wal'], true],
  ['only earlier segments', ['0.wal'], true],
  ['no segment', [], true],
])('a missing segment counts as purged only if no earlier one remains: %s', async (_, names, contradicts) => {
  const files = {
    ...linuxFiles,
    readText: async () => mark.replaceAll('0.wal', '1.wal'),
    list: async () => names,
  };
  const paths = { diskVerifiedFile: '/nonexistent/cleared', walDir: '/nonexistent/wal' };
  expect(await contradictsStopMark(files, paths, 'container-boot')).toBe(contradicts);
});
