/** The floors of a restore: what an operator's script does with etcd's own tools. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFile, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type TestCluster, waitFor } from '../../support/index.js';
import { freePorts } from '../../support/ports.js';
import { operationMsMax } from './loaded-cluster.js';

export async function measureSeconds(act: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await act();
  return (performance.now() - startedMs) / 1_000;
}

export function restoreWithTool(
  { binaries }: TestCluster,
  snapshot: string,
  ...args: string[]
): Promise<unknown> {
  return promisify(execFile)(binaries.etcdutl ?? binaries.etcdctl, [
    'snapshot',
    'restore',
    snapshot,
    ...args,
  ]);
}

/** Copies, restores and starts all members at once, without TLS. Returns the seconds until each is healthy. */
export async function restoreByScript(cluster: TestCluster, snapshot: string): Promise<number> {
  const directory = await mkdtemp(join(cluster.dir, 'script-'));
  const urls = (await freePorts(2 * cluster.nodes.length)).map((port) => `http://127.0.0.1:${port}`);
  const members = cluster.nodes.map(({ name }) => ({ name, client: urls.pop()!, peer: urls.pop()! }));
  const initialCluster = members.map(({ name, peer }) => `${name}=${peer}`).join();
  const children: ChildProcess[] = [];
  const restore = async ({ name, client, peer }: (typeof members)[number]): Promise<void> => {
    const dataDir = join(directory, name);
    const flags = [
      `--name=${name}`,
      `--data-dir=${dataDir}`,
      `--initial-cluster=${initialCluster}`,
      `--initial-advertise-peer-urls=${peer}`,
    ];
    await copyFile(snapshot, `${dataDir}.db`);
    await restoreWithTool(cluster, `${dataDir}.db`, ...flags);
    const listen = [
      `--listen-peer-urls=${peer}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
    ];
    const args = [...flags, ...listen, `--quota-backend-bytes=${16 * 1024 ** 3}`];
    children.push(spawn(cluster.binaries.etcd, args, { stdio: 'ignore', env: {} }));
    const isHealthy = () =>
      fetch(`${client}/health`).then(
        ({ ok }) => ok,
        () => false,
      );
    await waitFor(`${name} to be healthy`, isHealthy, operationMsMax, 100);
  };
  try {
    return await measureSeconds(() => Promise.all(members.map(restore)));
  } finally {
    for (const child of children) if (child.kill('SIGKILL')) await once(child, 'exit');
    await rm(directory, { recursive: true });
  }
}
