/**
 * Checks that faults affect only the playground's own data, and that WAL corruption lands inside a checksummed record,
 * never in unwritten space.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as agent from '@etcd-agent/agent';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import { testDirectory } from '../../testing/certified-cluster.js';
import { middleWalRecordOffset, playgroundEtcdProcess } from './break-node.js';
import { playgroundPaths } from './layout.js';

/** Builds a WAL frame: an 8-byte length, the record, and padding to a multiple of 8 bytes. */
function frame(record: readonly number[]): number[] {
  const padding = (8 - (record.length % 8)) % 8;
  const flag = padding === 0 ? 0 : 0x80 | padding;
  return [record.length, 0, 0, 0, 0, 0, 0, flag, ...record, ...Array<number>(padding).fill(0)];
}
const unwritten = Array<number>(4_096).fill(0);

describe('the WAL byte to corrupt', () => {
  it('is the last byte of the middle record, regardless of unwritten space in the segment', () => {
    const segment = [...frame([1, 2, 3]), ...frame([4, 5, 6, 7, 99]), ...frame([8]), ...unwritten];
    const at = middleWalRecordOffset(Uint8Array.from(segment));
    expect(segment[at!]).toBe(99);
  });

  it('is undefined for an empty segment', () => {
    expect(middleWalRecordOffset(Uint8Array.from(unwritten))).toBeUndefined();
    expect(middleWalRecordOffset(new Uint8Array())).toBeUndefined();
  });
});

describe('fault injection into a data directory outside the playground', () => {
  const dir = mkdtempSync(join(tmpdir(), 'break-node-'));
  const at = playgroundPaths(dir);
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  const [nodeAddress] = nodeAddresses(1);
  const refused = { parts: { exit: 'refused', cause: expect.stringContaining('nothing was touched') } };

  it.each(['/var/lib/etcd', `${at.node('n0')}-other/data`, `${at.node('n0')}/../n1/data`])(
    'at %s is refused',
    async (dataDir) => {
      await expect(playgroundEtcdProcess(at, { ...nodeAddress!, dataDir })).rejects.toMatchObject(refused);
    },
  );

  it('behind a symbolic link is refused', async () => {
    mkdirSync(at.node('n0'));
    symlinkSync('/var/lib', `${at.node('n0')}/data`);
    await expect(
      playgroundEtcdProcess(at, { ...nodeAddress!, dataDir: `${at.node('n0')}/data` }),
    ).rejects.toMatchObject(refused);
  });
});

describe('the process that the agent recorded', () => {
  /** Records a child process that exits when its input closes. No signal is sent. */
  async function setUp(environmentFor: (dataDir: string) => Record<string, string>) {
    const at = playgroundPaths(testDirectory());
    const dataDir = join(at.node('n0'), 'data');
    const child = spawn('cat', { env: { ...process.env, ...environmentFor(dataDir) } });
    const spy = vi
      .spyOn(agent, 'localAgent')
      .mockReturnValue({ etcd: async () => ({ pid: child.pid }) } as never);
    onTestFinished(async () => {
      spy.mockRestore();
      child.stdin.end();
      await once(child, 'close');
    });
    child.stdin.write('\n');
    await once(child.stdout, 'data');
    return { pid: child.pid, find: () => playgroundEtcdProcess(at, { ...nodeAddresses(1)[0]!, dataDir }) };
  }

  it("is accepted if it uses the node's data directory", async () => {
    const { pid, find } = await setUp((dataDir) => ({ ETCD_DATA_DIR: dataDir }));
    expect(await find()).toEqual({ pid });
  });

  it('is refused if its environment has only a similar directory or variable', async () => {
    const { find } = await setUp((dataDir) => ({ ETCD_DATA_DIR: `${dataDir}2`, OLD_ETCD_DATA_DIR: dataDir }));
    await expect(find()).rejects.toThrow('does not belong to this playground');
  });
});
