import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import { removeCachedCredentials, renewCredentials } from './credentials.js';

/** The program fails unless it can write to its home directory. The account's own does not exist yet. */
function setUp(): { host: AgentHost; runDir: string; accountHome: string } {
  const directory = mkdtempSync(join(tmpdir(), 'credentials-'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  const script = join(directory, 'program');
  writeFileSync(
    script,
    `set -eu; touch "$HOME/cache"; echo '{"Version":1,"AccessKeyId":"a","SecretAccessKey":"b"}'`,
  );
  const accountHome = join(directory, 'home');
  vi.stubEnv('HOME', accountHome);
  const runDir = join(directory, 'run');
  const host = { config: { s3CredentialProcess: `/bin/sh "${script}"` }, paths: { runDir } } as AgentHost;
  return { host, runDir, accountHome };
}

test('a credential program gets a private home directory, which is removed with the credentials', async () => {
  const { host, runDir } = setUp();
  expect(await renewCredentials(host)).toBeNull();
  expect(statSync(join(runDir, 's3-home')).mode & 0o777).toBe(0o700);
  await removeCachedCredentials(host);
  expect(readdirSync(runDir)).toEqual([]);
});

test("a credential program keeps the account's home directory if that is writable", async () => {
  const { host, accountHome } = setUp();
  mkdirSync(accountHome);
  expect(await renewCredentials(host)).toBeNull();
  await removeCachedCredentials(host);
  expect(existsSync(join(accountHome, 'cache'))).toBe(true);
});
