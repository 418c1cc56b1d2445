/** Checks that the built-in supervisor and the systemd shell scripts evaluate the start conditions identically. */
import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { linuxFiles } from '../files/linux-files.js';
import { renderDropIn } from '../systemd/unit-file.js';
import { temporaryDirectory } from '../testing/scratch.js';
import type { EtcdUnit } from './service-manager.js';
import { diskVerifiedText, startCondition } from './start-condition.js';
import { readWalMark } from './wal-mark.js';

const bootId = '6c1c7a0e-0000-4000-8000-000000000000';
/** Beyond one page of what is read at a time. */
const preallocated = 300_000;
const segments = [0, 1, 2].map((number) => `${String(number).padStart(16, '0')}-00000000000000ff.wal`);

function world() {
  const directory = temporaryDirectory();
  const at = (name: string) => join(directory, name);
  const unit: EtcdUnit & { diskVerifiedFile: string } = {
    binary: '/bin/true',
    environmentFile: at('etcd.conf'),
    dataDir: at('100% da ta'),
    firstStartPermitFile: at('permit'),
    diskVerifiedFile: at('cleared'),
  };
  const wal = (name = '') => join(unit.dataDir, 'member', 'wal', name);
  /** Writes into a preallocated segment, as etcd does. */
  const write = (segment: string, text: string) => {
    const size = (written.get(segment) ?? 0) + text.length;
    written.set(segment, size);
    truncateSync(wal(segment), size - text.length);
    appendFileSync(wal(segment), text);
    truncateSync(wal(segment), Math.max(size, preallocated));
  };
  const written = new Map<string, number>();
  mkdirSync(wal(), { recursive: true });
  for (const segment of segments.slice(0, 2)) {
    writeFileSync(wal(segment), '');
    write(segment, `the head of ${segment}`);
  }
  const clear = async (id = bootId) =>
    writeFileSync(
      unit.diskVerifiedFile,
      diskVerifiedText({ bootId: id, mark: await readWalMark(linuxFiles, unit, '8e9e05c52164694d') }),
    );
  return { unit, at, wal, write, clear };
}

/** Evaluates every `ExecCondition=` in the drop-in as systemd would. */
function bySystemd(unit: EtcdUnit): 'met' | 'unmet' {
  const scripts = [...renderDropIn(unit).matchAll(/^ExecCondition=\+\/bin\/sh -c '([^']+)'$/gm)].map(
    ([, script]) => script!.replaceAll('$$', '$').replaceAll('%%', '%'),
  );
  expect(scripts).toHaveLength(2);
  try {
    for (const script of scripts) execFileSync('/bin/sh', ['-c', script], { stdio: 'pipe' });
    return 'met';
  } catch {
    return 'unmet';
  }
}

type World = ReturnType<typeof world>;

test.each<[string, 'met' | 'unmet', (world: World) => unknown]>([
  ['nothing has changed', 'met', () => {}],
  ['etcd has written on', 'met', ({ write }) => write(segments[1]!, 'more'.repeat(50_000))],
  [
    'etcd has cut its log and removed what is old',
    'met',
    ({ wal }) => {
      writeFileSync(wal(segments[2]!), 'new');
      for (const segment of segments.slice(0, 2)) rmSync(wal(segment));
    },
  ],
  ['the newest segment is gone', 'unmet', ({ wal }) => rmSync(wal(segments[1]!))],
  [
    'an older copy is in the place of the data',
    'unmet',
    async ({ at, unit, write, clear }) => {
      cpSync(unit.dataDir, at('copy'), { recursive: true });
      write(segments[1]!, 'acknowledged');
      await clear();
      rmSync(unit.dataDir, { recursive: true });
      renameSync(at('copy'), unit.dataDir);
    },
  ],
  [
    'the directory is the same, and its log an older one',
    'unmet',
    async ({ at, wal, write, clear }) => {
      cpSync(wal(), at('copy'), { recursive: true });
      write(segments[1]!, 'acknowledged');
      await clear();
      cpSync(at('copy'), wal(), { recursive: true });
    },
  ],
  [
    'the data was moved to another directory',
    'unmet',
    ({ at, unit }) => {
      cpSync(unit.dataDir, at('copy'), { recursive: true });
      renameSync(unit.dataDir, at('former'));
      renameSync(at('copy'), unit.dataDir);
    },
  ],
  [
    'one bit of the log is another, long before its end',
    'unmet',
    async ({ wal, write, clear }) => {
      write(segments[1]!, 'acknowledged'.repeat(1_000));
      await clear();
      const bytes = readFileSync(wal(segments[1]!));
      bytes[5_000]! ^= 1;
      writeFileSync(wal(segments[1]!), bytes);
    },
  ],
  [
    'an agent that did not know of checksums has marked the log',
    'met',
    ({ unit }) =>
      writeFileSync(
        unit.diskVerifiedFile,
        readFileSync(unit.diskVerifiedFile, 'utf8').split('\n').slice(0, 2).join('\n'),
      ),
  ],
  ['the data is gone', 'unmet', ({ unit }) => rmSync(unit.dataDir, { recursive: true })],
  ['there is no clearance', 'unmet', ({ unit }) => rmSync(unit.diskVerifiedFile)],
  [
    'an agent of an earlier version has written the clearance',
    'met',
    ({ unit }) => writeFileSync(unit.diskVerifiedFile, `${bootId}\n`),
  ],
  [
    'etcd is to start on nothing, and has the permit',
    'met',
    async ({ unit, clear }) => {
      rmSync(join(unit.dataDir, 'member'), { recursive: true });
      mkdirSync(join(unit.dataDir, 'member', 'wal'), { recursive: true });
      await clear();
      writeFileSync(unit.firstStartPermitFile, '');
    },
  ],
])('%s: %s', async (_what, expected, change) => {
  const made = world();
  await made.clear();
  await change(made);
  expect((await startCondition(linuxFiles, made.unit, async () => bootId)).kind).toBe(expected);
  expect(bySystemd(made.unit)).toBe(expected);
});

test('a person who makes the clearance by hand starts etcd on the log that there is, by systemd', async () => {
  const { unit, wal, clear } = world();
  await clear();
  rmSync(wal(segments[1]!));
  writeFileSync(unit.diskVerifiedFile, '');
  expect(bySystemd(unit)).toBe('met');
});
