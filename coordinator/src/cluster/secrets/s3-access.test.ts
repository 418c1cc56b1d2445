import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { readAgentCredentials, readCredentials } from './s3-access.js';

test('a credential program is not sent to the agents, and is refused if another user can change its name', async () => {
  const directory = mkdtempSync(`${tmpdir()}/s3-access-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = `${directory}/credentials`;
  writeFileSync(file, 'credential_process = /bin/false\nproxy_auth = a:b\n', { mode: 0o600 });
  expect(await readAgentCredentials(file)).toEqual({ proxyAuth: 'a:b' });
  expect(await readCredentials(file)).toHaveProperty('current');
  chmodSync(file, 0o620);
  await expect(readCredentials(file)).rejects.toThrow('another user can change the file');
});
