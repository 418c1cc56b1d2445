import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createTestState, temporaryDirectory } from '../../operations/recovery/testing/test-state.js';
import * as archiveTools from './archive-tools.js';
import { findLocalEtcd } from './local-etcd.js';

/** No installed etcd has this version. */
const version = '3.99.0';

function withoutEtcdBin(): void {
  vi.stubEnv('ETCD_BIN', '');
  onTestFinished(() => void vi.unstubAllEnvs());
}

it("uses the cluster's own etcd from the state directory if no other one fits", async () => {
  withoutEtcdBin();
  const { state } = await createTestState();
  const directory = join(temporaryDirectory(), 'bin');
  mkdirSync(directory);
  for (const [name, label] of Object.entries({ etcd: 'etcd Version', etcdutl: 'etcdutl version' }))
    writeFileSync(join(directory, name), `#!/bin/sh\necho "${label}: ${version}"\n`, { mode: 0o755 });
  const find = vi.spyOn(archiveTools, 'findArchiveTools').mockResolvedValue({ kind: 'found', directory });
  onTestFinished(() => find.mockRestore());
  const context = { stateDir: state.path };
  expect((await findLocalEtcd(undefined, version, context)).path).toBe(join(directory, 'etcdutl'));
  await expect(findLocalEtcd(undefined, '3.98.0', context)).rejects.toMatchObject({
    parts: { where: expect.arrayContaining([`${directory}/etcd is etcd ${version}`]) },
  });
});

it('names the release to download if there is no state directory', async () => {
  withoutEtcdBin();
  const context = { stateDir: join(temporaryDirectory(), 'missing') };
  await expect(findLocalEtcd(undefined, version, context)).rejects.toMatchObject({
    parts: { next: expect.stringContaining('the newest v3.99 release') },
  });
});
