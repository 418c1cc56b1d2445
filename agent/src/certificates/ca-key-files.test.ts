import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import type { AgentHost } from '../host/agent-host.js';
import { caKeyFiles, recordCaKeyFiles } from './ca-key-files.js';

test('a CA key that stays on the host is reported only while etcd trusts its CA', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'ca-key-files-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const paths = { stateDir: dir, certificatesDir: join(dir, 'agent') };
  const host = { files: linuxFiles, paths } as AgentHost;
  const install = (from: string, ...names: string[]) => {
    for (const name of names) copyFileSync(join(dir, from), join(dir, 'agent', name));
  };
  mkdirSync(join(dir, 'agent'));
  for (const name of ['old', 'new']) {
    const request = `req -x509 -newkey ed25519 -nodes -subj /CN=${name} -keyout ${name}.key -out ${name}.crt`;
    execFileSync('openssl', request.split(' '), { cwd: dir, stdio: 'pipe' });
  }
  install('new.crt', 'peer-ca.pem');
  install('old.crt', 'etcd-root-ca.pem');
  const key = join(dir, 'old.key');
  await recordCaKeyFiles(host, { authorities: [readFileSync(join(dir, 'old.crt'), 'utf8')], paths: [key] });
  expect(await caKeyFiles(host)).toEqual([key]);
  install('new.crt', 'etcd-root-ca.pem');
  expect(await caKeyFiles(host)).toEqual([]);
});
