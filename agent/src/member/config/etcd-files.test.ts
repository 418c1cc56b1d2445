import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxAccounts, linuxFiles, silentLogger, systemClock } from '@etcd-agent/platform';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import { agentPaths, configSchema } from '../../host/config.js';
import { backUpForeignPems } from './etcd-files.js';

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
