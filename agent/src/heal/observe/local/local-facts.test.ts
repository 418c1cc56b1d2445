import { statSync, symlinkSync } from 'node:fs';
import { FileError } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import type { DataDirRecord } from '../../../host/state/store.js';
import { FakeNode, otherBootstrapId, writeFile } from '../../../member/testing/fake-node.js';
import {
  certificateFacts,
  dataDirFacts,
  exitFacts,
  findDatabaseReadError,
  readEtcdLogTail,
} from './local-facts.js';

/** The journal output of etcd 3.4 when it starts at the given second and fails on a damaged WAL. */
const damaged = (second: number) =>
  [
    'Starting etcd.service - etcd...',
    `{"level":"info","ts":"2026-01-01T00:00:${second}.000Z","msg":"configuring peer listeners"}`,
    `{"level":"fatal","ts":"2026-01-01T00:00:${second}.500Z","msg":"discovery failed","error":"walpb: crc mismatch"}`,
    'etcd.service: Main process exited, code=exited, status=1/FAILURE',
    '',
  ].join('\n');

const hostWith = (logText: string) =>
  ({ services: { logTail: async () => logText }, log: { warn() {} } }) as unknown as Parameters<
    typeof readEtcdLogTail
  >[0];

test('corruption exits are counted from zero after a repair, even if the error message is identical', async () => {
  const first = damaged(10) + damaged(11) + damaged(12);
  expect(await exitFacts(hostWith(first), '')).toMatchObject({ corruptInARow: 3, code: 'walCrc' });
  const previousTail = await readEtcdLogTail(hostWith(first));
  expect(await exitFacts(hostWith(first), previousTail)).toMatchObject({ corruptInARow: 0 });
  const repeated = first + damaged(20) + damaged(21);
  expect(await exitFacts(hostWith(repeated), previousTail)).toMatchObject({
    corruptInARow: 2,
    code: 'walCrc',
  });
});

test('the count of unexplained etcd exits includes unrecognized errors and corruption, and an exit for a full disk resets it', async () => {
  const unknown = damaged(20).replace('walpb: crc mismatch', 'runtime error: index out of range');
  expect(await exitFacts(hostWith(damaged(10) + unknown + damaged(30)), '')).toMatchObject({
    corruptInARow: 1,
    unexplained: 3,
  });
  const full = damaged(40).replace('walpb: crc mismatch', 'no space left on device');
  expect(await exitFacts(hostWith(unknown + unknown + full), '')).toMatchObject({
    corruptInARow: 0,
    unexplained: 0,
    code: 'noSpace',
  });
});

test('all etcd exits in the log are counted if the log lines saved at the last repair are no longer in it', async () => {
  const previousTail = await readEtcdLogTail(hostWith(damaged(10)));
  expect(await exitFacts(hostWith(damaged(20)), previousTail)).toMatchObject({ corruptInARow: 1 });
  expect(await readEtcdLogTail(hostWith('panic: somewhere\n'))).toBe('');
});

test('findDatabaseReadError reads the whole database file and reports an I/O error', async () => {
  const read: number[] = [];
  const files = (bytesOf: (offset: number, bytes: number) => number) => ({
    readRange: async (_path: string, offset: number, bytes: number) => {
      read.push(offset);
      return new Uint8Array(bytesOf(offset, bytes));
    },
  });
  const size = 9 * 1024 * 1024;
  expect(
    await findDatabaseReadError(
      files((offset, bytes) => Math.min(bytes, size - offset)),
      '/data',
    ),
  ).toBeUndefined();
  expect(read).toEqual([0, 4, 8].map((mebibytes) => mebibytes * 1024 * 1024));
  const failing = {
    readRange: async (path: string, offset: number, bytes: number) => {
      if (offset > 0) throw new FileError('read', path, 'EIO', 'i/o error');
      return new Uint8Array(bytes);
    },
  };
  expect(await findDatabaseReadError(failing, '/data')).toMatch(/member\/snap\/db.*i\/o error/);
});

test.each<[string, object, (node: FakeNode) => void]>([
  ['is absent', { kind: 'missing' }, () => {}],
  ['is a dangling symlink', { kind: 'unknown' }, (node) => symlinkSync(node.walDisk, node.dataDir)],
  ['has an unreadable WAL directory', { kind: 'unknown' }, (node) => writeFile(`${node.dataDir}/member/wal`)],
  [
    'is an empty volume',
    { kind: 'directory', content: false },
    (node) => writeFile(`${node.dataDir}/lost+found`),
  ],
  [
    'has data',
    { content: true, wal: { kind: 'present', memberId: 'a000000000000000' } },
    (node) => {
      writeFile(`${node.dataDir}/lost+found`);
      node.writeData({ memberId: 'a000000000000000' });
    },
  ],
  [
    'lacks its WAL disk',
    { fileSystem: 'other', walDisk: {} },
    (node) => {
      node.spec.etcd.walDir = node.walDisk;
    },
  ],
])('a data directory that %s is reported as %j', async (_, expected, arrange) => {
  const node = new FakeNode();
  arrange(node);
  expect(
    await dataDirFacts(node.host, node.spec, undefined, await node.host.heal.read(), false),
  ).toMatchObject(expected);
});

test('the records determine whether the data was started for this cluster or claimed for another', async () => {
  const node = new FakeNode();
  node.writeData();
  const { bootstrapId } = node.spec.cluster;
  const memory = await node.host.heal.read();
  const claimed = { ...statSync(node.dataDir), path: node.dataDir, bootstrapId, stage: 'claimed' } as const;
  const facts = (change: Partial<DataDirRecord>, state = memory, inRepair = false) =>
    dataDirFacts(node.host, node.spec, { ...claimed, ...change }, state, inRepair);
  const other = { bootstrapId: otherBootstrapId };
  expect((await facts({ stage: 'begun' })).startedHere).toBe(true);
  expect((await facts({}, memory, true)).startedHere).toBe(true);
  expect(
    (await facts({}, { ...memory, member: { bootstrapId, memberId: node.spec.memberId } })).startedHere,
  ).toBe(true);
  expect((await facts(other)).startedForOther).toBe(true);
  for (const change of [
    {},
    { ...other, stage: 'begun' },
    { ...other, ino: 0 },
    { ...other, path: '/other' },
  ] as const)
    expect(await facts(change)).toMatchObject({ startedHere: false, startedForOther: false });
});

test('a missing or expired certificate is not usable', () => {
  const ends = [undefined, new Date(5), new Date(6)];
  expect(ends.map((end) => certificateFacts(end, new Date(5)).usable)).toEqual([false, false, true]);
});
