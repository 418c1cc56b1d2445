import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { processIdentity } from '@etcd-agent/platform';
import { expect, it, onTestFinished, vi } from 'vitest';
import { signElsewhere } from './sign-elsewhere.js';

const asked = {
  ...{ name: 'etcd0-server', request: 'a request', subject: { CN: 'etcd', names: [] }, hosts: [] },
  ...{ usages: ['client auth'] as const, now: new Date() },
};

const timeoutMs = 300_000;

const answer = (program: readonly string[]) =>
  signElsewhere({ program }, { known: '', chain: '' }, asked, timeoutMs);

it('a program that hangs is ended with everything that it has started', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'signer-'));
  onTestFinished(() => {
    vi.useRealTimers();
    rmSync(dir, { recursive: true });
  });
  const pidFile = join(dir, 'pid');
  const pid = () => Number(readFileSync(pidFile, 'utf8'));
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const signing = answer(['sh', '-c', 'sleep 900 & echo $! > "$0"; wait', pidFile]);
  await expect.poll(pid, { timeout: 60_000 }).toBeGreaterThan(0);
  vi.advanceTimersByTime(timeoutMs);
  vi.useRealTimers();
  await expect(signing).rejects.toThrow('no certificate etcd0-server: sh has not answered within 300 s');
  await expect.poll(() => processIdentity(pid()), { timeout: 60_000 }).toMatchObject({ kind: 'gone' });
});

it('one that is not there, or says nothing, is named', async () => {
  await expect(answer(['/no/such/program'])).rejects.toThrow('/no/such/program cannot be run');
  await expect(answer(['true'])).rejects.toThrow('true answers with another certificate');
});
