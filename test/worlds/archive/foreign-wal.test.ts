import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles, systemClock } from '@etcd-agent/platform';
import { expect, onTestFinished, test, vi } from 'vitest';
import { encodeProtobuf, WalFrames, walRecordType } from '../simulated/etcd-wal.js';
import { agentModules } from './product.js';

const clusterId = '00000000000000c1';
const history = `${'0'.repeat(36)}-${clusterId}`;

test("a WAL is archived only if it has this cluster's ID", async () => {
  expect(await archiveWalOf(0xc1n)).toEqual({ segments: 1, problem: undefined });
  expect(await archiveWalOf(0xc2n)).toEqual({
    segments: 0,
    problem: expect.stringContaining('no WAL of this cluster'),
  });
});

async function archiveWalOf(owner: bigint): Promise<{ segments: number; problem: string | undefined }> {
  const dir = await mkdtemp(join(tmpdir(), 'foreign-wal-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await writeFile(join(dir, '0000000000000000-0000000000000000.wal'), walWithOnePut(owner));
  const round = {
    logDir: join(dir, 'log'),
    timelineDir: dir,
    walDir: dir,
    history,
    clusterId,
    samples: [],
    applied: { index: 0, term: 0 },
    isSampling: false,
    flush: true,
    bases: [],
    floorBytes: 0,
    upload: undefined,
  };
  const host = { files: linuxFiles, clock: systemClock, openBucket: vi.fn() };
  const archive = await agentModules.WalArchive.open(host, round);
  const { problem } = await archive.run(round);
  const segments = await agentModules.listSegments(round.logDir, history);
  return { segments: segments.length, problem: problem?.text };
}

function walWithOnePut(owner: bigint): Buffer {
  const put = encodeProtobuf([4, encodeProtobuf([1, Buffer.from('key')])], [100, new Uint8Array()]);
  const wal = new WalFrames(0);
  wal.add(walRecordType.crc, undefined);
  wal.add(walRecordType.metadata, encodeProtobuf([1, 1n], [2, owner]));
  wal.add(walRecordType.entry, encodeProtobuf([1, 0n], [2, 1n], [3, 1n], [4, put]));
  wal.add(walRecordType.state, encodeProtobuf([1, 1n], [2, 0n], [3, 1n]));
  return Buffer.concat(wal.frames);
}
