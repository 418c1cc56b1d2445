import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { killAndWait, sleep, waitFor } from '../../support/index.js';
import { divergeStore } from './faults.js';

/** Alternates a page between a value and other data, and exits if that data changes. */
const pageReuser = `
  const { openSync, readSync, writeSync } = require('node:fs');
  const file = openSync(process.argv[1], 'r+');
  const page = Buffer.alloc(5);
  const pause = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
  do {
    writeSync(file, 'value', 0);
    pause();
    writeSync(file, 'other', 0);
    pause();
    readSync(file, page, 0, page.length, 0);
  } while (page.toString() === 'other');
`;

test('changing a value does not damage a page that is being reused', async ({ onTestFinished }) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'etcd-agent-test-faults-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const path = join(dataDir, 'member', 'snap', 'db');
  mkdirSync(dirname(path), { recursive: true });
  // A large file widens the gap between finding the value and changing it.
  writeFileSync(path, Buffer.alloc(8 * 1024 * 1024));
  const writer = spawn(process.execPath, ['-e', pageReuser, path], { stdio: 'ignore' });
  onTestFinished(() => killAndWait(writer.pid!));
  const node = { dataDir, etcdPids: () => [writer.pid!] };

  for (let round = 0; round < 30; round++) {
    const isDone = async () => writer.exitCode !== null || (await divergeStore(node, 'value')) > 0;
    await waitFor('the value in the file', isDone, 10_000, 5);
    await sleep(5);
    expect(writer.exitCode).toBeNull();
  }
});
