import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { createLauncher } from '../../host/launcher.js';
import { BackupNode } from '../testing/backup-node.js';
import { createCredentials, startTemporaryEtcd } from './temporary-etcd.js';

test('a temporary etcd listens on loopback, and requires a certificate whose key is private', async () => {
  const { host, files, directory, tool } = new BackupNode();
  writeFileSync(tool.etcd.path, '#!/bin/sh\necho "$@"; exit 1', { mode: 0o700 });
  await createCredentials(files, host.clock, directory);
  const launcher = await createLauncher(host);
  const etcd = await startTemporaryEtcd({
    launcher,
    etcd: tool.etcd.path,
    name: 'a',
    directory,
    quotaBytes: 1,
  });
  const args = (await vi.waitUntil(etcd.exitReason, { interval: 5, timeout: 60_000 })).split(' ');
  for (const prefix of ['--', '--peer-']) {
    expect(args).toContain(`${prefix}client-cert-auth`);
    expect(args).toContain(`${prefix}trusted-ca-file=${directory}/ca.pem`);
  }
  expect(args.filter((arg) => /^--listen-\w+-urls=https:\/\/127\.0\.0\.1:\d+$/.test(arg))).toHaveLength(2);
  expect(statSync(join(directory, 'key.pem')).mode & 0o777).toBe(0o600);
  expect(etcd.hasRejectedData()).toBe(true);
});
