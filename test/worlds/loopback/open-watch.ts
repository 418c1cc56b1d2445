/** A watch whose connection stays open while its certificate is withdrawn. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { etcdctlTimeouts, sleep, startProgram, type TestCluster, waitFor } from '../../support/index.js';
import { etcdctl } from './etcd-access.js';

export interface OpenWatch {
  expectServed(): Promise<void>;
  expectClosed(): Promise<void>;
}

/** Watches through the first node, and returns once the watch has received an event. */
export async function openWatch(
  cluster: TestCluster,
  { cert, key }: { readonly cert: string; readonly key: string },
): Promise<OpenWatch> {
  const node = cluster.nodes[0]!;
  const directory = mkdtempSync(join(cluster.dir, 'watch-'));
  const files = { ETCDCTL_CERT: join(directory, 'cert.pem'), ETCDCTL_KEY: join(directory, 'key.pem') };
  writeFileSync(files.ETCDCTL_CERT, cert);
  writeFileSync(files.ETCDCTL_KEY, key);
  const env = {
    ...(await cluster.etcdctlVariables()),
    ...files,
    ...etcdctlTimeouts,
    ETCDCTL_ENDPOINTS: node.clientURL,
  };
  const watch = startProgram(cluster.binaries.etcdctl, ['watch', 'watched'], { env, timeoutMs: 900_000 });
  onTestFinished(async () => {
    watch.kill('SIGKILL');
    await watch.ended;
  });
  const put = (value: string) => etcdctl(cluster, node, ['put', 'watched', value]);

  async function expectServed(): Promise<void> {
    const value = crypto.randomUUID();
    await waitFor(
      'the watch to report a change',
      async () => {
        await put(value);
        return watch.stdout().includes(value);
      },
      60_000,
      100,
    );
  }

  async function expectClosed(): Promise<void> {
    const value = crypto.randomUUID();
    await put(value);
    await sleep(1_000);
    expect(watch.stdout()).not.toContain(value);
  }

  await expectServed();
  return { expectServed, expectClosed };
}
