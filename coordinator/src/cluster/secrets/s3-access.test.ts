import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { readAgentS3Credentials, readS3Credentials } from './s3-access.js';

test('a credential program is not sent to the agents, and is refused if another user can change its name', async () => {
  const directory = mkdtempSync(`${tmpdir()}/s3-access-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = `${directory}/credentials`;
  writeFileSync(file, 'credential_process = /bin/false\nproxy_auth = a:b\n', { mode: 0o600 });
  expect(await readAgentS3Credentials(file)).toEqual({ proxyAuth: 'a:b' });
  expect(await readS3Credentials(file)).toHaveProperty('current');
  chmodSync(file, 0o620);
  await expect(readS3Credentials(file)).rejects.toThrow('another user can change the file');
});
