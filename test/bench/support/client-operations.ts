/** The operations of the `clients` benchmark, in the order in which they run. */
import { connectEtcd, hashAtRevision } from '@etcd-agent/etcd';
import { hashCheckDbBytesMax } from '@etcd-agent/protocol';
import { runProgram, sleep, type TestNode, waitFor } from '../../support/index.js';
import { eventLines } from '../../worlds/loopback/agent-record.js';
import { etcdCredentials, withEtcdAdmin } from '../../worlds/loopback/etcd-access.js';
import { keyPrefix, type LoadedCluster, operationMsMax } from './loaded-cluster.js';

interface Operation {
  /** Runs before the clients start. */
  readonly prepare?: (loaded: LoadedCluster) => Promise<unknown>;
  readonly run: (loaded: LoadedCluster) => Promise<unknown>;
}

export const benchmarkOperations: Readonly<Record<string, Operation>> = {
  idle: { run: () => sleep(5_000) },
  check: {
    async run(loaded) {
      for (const command of ['status', 'health', 'check']) await loaded.cluster.coordinator([command]);
    },
  },
  'move-leader': {
    run: async (loaded) => loaded.run('member', 'move-leader', (await loaded.roles()).follower.name),
  },
  renew: { run: (loaded) => loaded.run('certs', 'renew') },
  'auto-hash': { prepare: evictDatabases, run: awaitComparisons },
  hash: { run: hashAllMembers },
  snapshot: { run: (loaded) => loaded.run('snapshot', 'save', '--verify') },
  'auto-snapshot': {
    async run(loaded) {
      await loaded.apply({ snapshots: { every: '24h' } });
      const isDone = (node: TestNode) => eventLines(node).some((line) => line.startsWith('done snapshot'));
      await until('a scheduled snapshot', () => loaded.cluster.nodes.some(isDone));
    },
  },
  restart: { run: (loaded) => loaded.run('restart', '--yes') },
  apply: { run: (loaded) => loaded.apply({ etcd: { snapshotCount: 50_000 } }) },
  replace: {
    run: async (loaded) => loaded.run('member', 'replace', (await loaded.roles()).leader.name, '--yes'),
  },
  compact: { prepare: overwriteThird, run: compact },
  defrag: { run: (loaded) => loaded.run('defrag', '--yes') },
  'auto-defrag': {
    prepare: (loaded) => overwriteThird(loaded).then(() => compact(loaded)),
    async run(loaded) {
      await loaded.apply({ maintenance: { minReclaimableBytes: '1MiB', minReclaimablePercent: 15 } });
      await until('the defragmentation of every member', () => areAllDefragmented(loaded));
      await loaded.apply({ maintenance: undefined });
    },
  },
  delete: {
    async run(loaded) {
      await loaded.run('data', 'delete', keyPrefix, '--yes', '--confirm', loaded.cluster.name);
      await compact(loaded);
    },
  },
};

function overwriteThird(loaded: LoadedCluster): Promise<void> {
  return loaded.write(Math.ceil(loaded.keys / 3));
}

function compact(loaded: LoadedCluster): Promise<unknown> {
  return loaded.run('compact', '--yes');
}

/** Requests the same hashes as `upgrade` does after each restart up to 1 GiB, and as `alarm disarm CORRUPT` does once. */
async function hashAllMembers({ cluster }: LoadedCluster): Promise<void> {
  const credentials = await etcdCredentials(cluster);
  await Promise.all(
    cluster.nodes.map(async ({ clientURL }) => {
      const etcd = await connectEtcd({ endpoint: clientURL, ...credentials, deadlineMs: operationMsMax });
      await hashAtRevision(etcd, (await etcd.status()).revision).finally(() => etcd.close());
    }),
  );
}

/** Drops the pages that etcd has written but never read, as memory pressure would. */
async function evictDatabases({ cluster }: LoadedCluster): Promise<void> {
  for (const { dataDir } of cluster.nodes)
    await runProgram('dd', [`if=${dataDir}/member/snap/db`, 'iflag=nocache', 'count=0']);
}

/** After a member has started, its agent compares it with a peer. For a small database, the other agents do too. */
async function awaitComparisons(loaded: LoadedCluster): Promise<void> {
  const { follower } = await loaded.roles();
  const { dbSizeBytes } = await withEtcdAdmin(loaded.cluster, follower, (etcd) => etcd.status());
  const nodes = dbSizeBytes > hashCheckDbBytesMax ? [follower] : loaded.cluster.nodes;
  const counts = () => nodes.map((node) => node.agentLog().split('compared data between members').length);
  await loaded.run('restart', follower.name, '--yes');
  const before = counts();
  await until('the comparisons', () => counts().every((count, at) => count > before[at]!));
}

async function areAllDefragmented({ cluster }: LoadedCluster): Promise<boolean> {
  const isDefragmented = (node: TestNode) =>
    withEtcdAdmin(cluster, node, (etcd) => etcd.status()).then(
      ({ dbSizeBytes, dbSizeInUseBytes = 0 }) => dbSizeInUseBytes > 0.9 * dbSizeBytes,
      () => false,
    );
  return (await Promise.all(cluster.nodes.map(isDefragmented))).every(Boolean);
}

function until(what: string, isDone: () => boolean | Promise<boolean>): Promise<unknown> {
  return waitFor(what, isDone, operationMsMax, 2_000);
}
