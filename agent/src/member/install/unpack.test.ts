import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { elfArchitecture } from '@etcd-agent/etcd';
import * as fc from 'fast-check';
import { type Header, pack } from 'tar-stream';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { UnpackError, unpackEtcd, unpackLimits } from './unpack.js';

let home: string;
let into: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'unpack-'));
  into = join(home, 'into');
  mkdirSync(into);
});
afterEach(() => rmSync(home, { recursive: true }));

type Entry = readonly [header: Partial<Header> & Pick<Header, 'name'>, content?: string];

/** Writes a .tar.gz with these entries and returns its path. */
async function archive(...entries: Entry[]): Promise<string> {
  const tar = pack();
  for (const [header, content] of entries) tar.entry(header, content ?? '');
  tar.finalize();
  const chunks: Buffer[] = [];
  for await (const chunk of tar) chunks.push(chunk as Buffer);
  return file(gzipSync(Buffer.concat(chunks)));
}

function file(bytes: Uint8Array): string {
  const path = join(home, 'sent');
  writeFileSync(path, bytes);
  return path;
}

/** Returns the reason why the file was rejected. */
async function refusal(path: string, limits = unpackLimits): Promise<string> {
  const error = await unpackEtcd(path, into, limits).then(
    (names) => new Error(`unpacked ${names.join()}`),
    (thrown: unknown) => thrown as Error,
  );
  expect(error).toBeInstanceOf(UnpackError);
  return error.message;
}

const release: readonly Entry[] = [
  [{ name: 'etcd-v3.5.30-linux-amd64/', type: 'directory' }],
  [{ name: 'etcd-v3.5.30-linux-amd64/README.md' }, 'read me'],
  [{ name: 'etcd-v3.5.30-linux-amd64/etcdutl', mode: 0o755 }, 'utl'],
  [{ name: 'etcd-v3.5.30-linux-amd64/Documentation/etcd/', type: 'directory' }],
  [{ name: 'etcd-v3.5.30-linux-amd64/etcd', mode: 0o4777, uid: 7 }, 'server'],
  [{ name: 'etcd-v3.5.30-linux-amd64/latest', type: 'symlink', linkname: '/etc/shadow' }],
  [{ name: 'etcd-v3.5.30-linux-amd64/etcdctl' }, 'ctl'],
];

describe('an etcd archive', () => {
  it('yields only the three binaries, with mode 0755', async () => {
    expect([...(await unpackEtcd(await archive(...release), into))].sort()).toEqual([
      'etcd',
      'etcdctl',
      'etcdutl',
    ]);
    expect(readdirSync(into).sort()).toEqual(['etcd', 'etcdctl', 'etcdutl']);
    expect(readFileSync(join(into, 'etcd'), 'utf8')).toBe('server');
    expect(statSync(join(into, 'etcd')).mode & 0o7777).toBe(0o755);
  });

  it('may be flat and lack etcdutl, which etcd 3.4 does not ship', async () => {
    expect(
      await unpackEtcd(await archive([{ name: './etcd' }, 'x'], [{ name: 'etcdctl' }, 'y']), into),
    ).toEqual(['etcd', 'etcdctl']);
  });

  it('created by GNU tar is unpacked, including long names', async () => {
    const directory = join(home, 'etcd-'.padEnd(120, 'x'));
    mkdirSync(directory);
    writeFileSync(join(directory, 'etcd'), 'gnu');
    execFileSync('tar', ['-czf', join(home, 'gnu'), '-C', home, directory.slice(home.length + 1)]);
    await unpackEtcd(join(home, 'gnu'), into);
    expect(readFileSync(join(into, 'etcd'), 'utf8')).toBe('gnu');
  });
});

describe('a malicious or invalid file', () => {
  it.each<[string, Entry[], RegExp]>([
    ['has a path traversal', [[{ name: '../../usr/bin/etcd' }, 'x']], /unsafe path "\.\.\/\.\.\/usr/],
    ['has a path traversal inside a path', [[{ name: 'a/../../etcd' }, 'x']], /unsafe path/],
    ['names an absolute path', [[{ name: '/usr/bin/etcd' }, 'x']], /unsafe path "\/usr/],
    [
      'has a path traversal in a skipped entry',
      [
        [{ name: 'etcd' }, 'x'],
        [{ name: '../README' }, 'x'],
      ],
      /unsafe path "\.\.\/README"/,
    ],
    [
      'has a symbolic link for etcd',
      [[{ name: 'a/etcd', type: 'symlink', linkname: '/bin/sh' }]],
      /a symlink, not/,
    ],
    ['has a hard link for etcd', [[{ name: 'etcd', type: 'link', linkname: '/bin/sh' }]], /a link, not/],
    ['has a device for etcd', [[{ name: 'etcd', type: 'character-device' }]], /a character-device, not/],
    ['has a pipe for etcdctl', [[{ name: 'etcd' }, 'x'], [{ name: 'etcdctl', type: 'fifo' }]], /a fifo, not/],
    [
      'has two etcd binaries',
      [
        [{ name: 'a/etcd' }, 'x'],
        [{ name: 'b/etcd' }, 'y'],
      ],
      /two binaries named etcd/,
    ],
    ['has no etcd', [[{ name: 'etcdctl' }, 'x']], /no etcd binary/],
    ['is empty', [], /no etcd binary/],
  ])('that %s is rejected', async (_what, entries, why) => {
    expect(await refusal(await archive(...entries))).toMatch(why);
  });

  it('with an oversized binary is rejected from its header, before anything is written', async () => {
    const path = await archive([{ name: 'etcd' }, 'x'.repeat(2_000)]);
    expect(await refusal(path, { ...unpackLimits, binaryBytesMax: 1_999 })).toMatch(/2000 bytes.*1999/);
    expect(readdirSync(into)).toEqual([]);
  });

  it('that decompresses beyond the size limit is rejected', async () => {
    const path = await archive([{ name: 'README' }, '\0'.repeat(5_000_000)], [{ name: 'etcd' }, 'x']);
    expect(statSync(path).size).toBeLessThan(20_000);
    expect(await refusal(path, { ...unpackLimits, archiveBytesMax: 1_000_000 })).toMatch(
      /more than 1000000 bytes/,
    );
  });

  it('with too many entries is rejected', async () => {
    const many = Array.from({ length: 30 }, (_, index): Entry => [{ name: `doc/${index}` }, '']);
    expect(await refusal(await archive(...many), { ...unpackLimits, entriesMax: 20 })).toMatch(
      /more than 20 entries/,
    );
  });

  it.each([
    ['zero bytes long', ''],
    ['a web page', '<!DOCTYPE html><title>404</title>'],
    ['a zip', 'PK\u0003\u0004 something'],
    ['a script', '#!/bin/sh\nexit 0\n'],
  ])('that is %s is rejected', async (_what, text) => {
    expect(await refusal(file(Buffer.from(text)))).toMatch(/neither a \.tar\.gz nor a Linux binary/);
  });

  it('that is truncated or has a corrupt byte is rejected or yields an intact etcd binary', async () => {
    const original = readFileSync(await archive(...release));
    await fc.assert(
      fc.property(
        fc.nat(original.length - 1),
        fc.boolean(),
        fc.integer({ min: 1, max: 255 }),
        async (at, cut, flip) => {
          const bytes = Buffer.from(cut ? original.subarray(0, at) : original);
          if (!cut) bytes[at]! ^= flip;
          rmSync(into, { recursive: true });
          mkdirSync(into);
          const names = await unpackEtcd(file(bytes), into).catch((error: unknown) => {
            expect(error).toBeInstanceOf(UnpackError);
            return [];
          });
          if (names.length > 0) expect(readFileSync(join(into, 'etcd'), 'utf8')).toBe('server');
        },
      ),
      { numRuns: 150 },
    );
  });
});

describe('a standalone binary', () => {
  it('is unpacked as etcd, and its architecture is read from the ELF header', async () => {
    const node = readFileSync(process.execPath).subarray(0, 4_096);
    expect(await unpackEtcd(file(node), into)).toEqual(['etcd']);
    expect(elfArchitecture(readFileSync(join(into, 'etcd')))).toBe(process.arch);
  });

  it('for another architecture is identified from its ELF header', () => {
    const head = Buffer.alloc(20);
    head.write('\x7fELF\x02\x01', 'latin1');
    head.writeUInt16LE(0xb7, 18);
    expect(elfArchitecture(head)).toBe('arm64');
    head[5] = 2;
    head.writeUInt16BE(0x16, 18);
    expect(elfArchitecture(head)).toBe('s390x');
    expect(elfArchitecture(head.subarray(0, 19))).toBeUndefined();
  });
});
