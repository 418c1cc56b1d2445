import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { linuxAccounts, linuxFiles, silentLogger, systemClock } from '@etcd-agent/platform';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import { agentPaths, configSchema } from '../../host/config.js';
import { fakeAgent } from '../../rpc/testing/fake-agent.js';
import { writeFile } from '../testing/fake-node.js';
import { backUpForeignPems, confHeader, installConf, installPems } from './etcd-files.js';

let dir: string;
let host: AgentHost;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'etcd-files-'));
  const config = configSchema.parse({
    stateDir: join(dir, 'agent'),
    etcdConfigDir: join(dir, 'etc'),
    etcdUser: '',
  });
  host = {
    config,
    paths: agentPaths(config),
    clock: systemClock,
    files: linuxFiles,
    accounts: linuxAccounts,
    log: silentLogger,
  } as unknown as AgentHost;
  mkdirSync(join(dir, 'etc'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

it('an etcd private key that the agent did not write is backed up once with mode 0600, even if the backup is repeated', async () => {
  writeFileSync(host.paths.etcdKey, 'the only copy');
  await backUpForeignPems(host);
  await backUpForeignPems(host);
  expect(readdirSync(join(dir, 'etc'))).toEqual(['etcd-key.pem', 'etcd-key.pem.before-etcd-agent']);
  expect(readFileSync(`${host.paths.etcdKey}.before-etcd-agent`, 'utf8')).toBe('the only copy');
  expect(await linuxFiles.stat(`${host.paths.etcdKey}.before-etcd-agent`)).toMatchObject({ mode: 0o600 });
});

it('the backup of a second private key that the agent did not write does not overwrite the first backup', async () => {
  writeFileSync(host.paths.etcdKey, 'first');
  await backUpForeignPems(host);
  writeFileSync(host.paths.etcdKey, 'second');
  await backUpForeignPems(host);
  const kept = readdirSync(join(dir, 'etc')).filter((name) => name.includes('before'));
  expect(kept.map((name) => readFileSync(join(dir, 'etc', name), 'utf8')).sort()).toEqual([
    'first',
    'second',
  ]);
});

const pems = {
  etcdKey: 'etcdKey',
  peerKey: 'peerKey',
  etcdCa: 'etcdCa',
  peerCa: 'peerCa',
  etcd: 'etcdCert',
  peer: 'peerCert',
} as const;

function withFailingWrite(of: AgentHost, suffix: string): AgentHost {
  const writeAtomic: AgentHost['files']['writeAtomic'] = (path, ...rest) =>
    path.endsWith(suffix) ? Promise.reject(new Error('ENOSPC')) : of.files.writeAtomic(path, ...rest);
  return { ...of, files: { ...of.files, writeAtomic } };
}

it('all six PEM files are backed up and installed, and the keys are private', async () => {
  for (const name of Object.values(pems)) writeFileSync(host.paths[name], `foreign ${name}`);
  await backUpForeignPems(host);
  await installPems(host, pems);
  for (const name of Object.values(pems)) {
    expect(readFileSync(`${host.paths[name]}.before-etcd-agent`, 'utf8')).toBe(`foreign ${name}`);
    expect(readFileSync(host.paths[name], 'utf8')).toBe(name);
  }
  for (const path of [host.paths.etcdKey, host.paths.peerKey])
    expect(await linuxFiles.stat(path)).toMatchObject({ mode: 0o600 });
});

it('no certificate is installed if its key cannot be written', async () => {
  await expect(installPems(withFailingWrite(host, '-key.pem'), pems)).rejects.toThrow('ENOSPC');
  expect(readdirSync(join(dir, 'etc'))).toEqual([]);
});

it("a foreign etcd.conf is replaced only after its backup, and the agent's own is not backed up", async () => {
  const { host, spec } = fakeAgent();
  const path = host.paths.etcdConf;
  writeFile(path, 'foreign');
  await expect(installConf(withFailingWrite(host, '.before-etcd-agent'), spec, 'new')).rejects.toThrow(
    'ENOSPC',
  );
  expect(readFileSync(path, 'utf8')).toBe('foreign');
  expect(await installConf(host, spec, 'new')).toBe(true);
  expect(await installConf(host, spec, 'existing')).toBe(true);
  expect(await installConf(host, spec, 'existing')).toBe(false);
  expect(readFileSync(path, 'utf8')).toContain(confHeader);
  expect(readdirSync(dirname(path)).filter((name) => name.includes('.before-'))).toHaveLength(1);
  expect(readFileSync(`${path}.before-etcd-agent`, 'utf8')).toBe('foreign');
});
