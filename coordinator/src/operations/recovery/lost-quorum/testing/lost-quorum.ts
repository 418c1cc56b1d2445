/** A fake cluster in which only etcd0 still has its data. */
import { parseEtcdVersion } from '@etcd-agent/etcd';
import { FakeCluster } from '../../testing/fake-cluster.js';
import type { FakeNode } from '../../testing/fake-node.js';
import type { RecoveryContext } from '../observe.js';
import { recoverChange } from '../recover-change.js';

type Options = Partial<RecoveryContext['options']>;
const defaults = { giveUp: [], from: undefined, dryRun: false, exact: false, timeoutMs: 100 };

export async function clusterWithoutQuorum(): Promise<FakeCluster> {
  const fake = await FakeCluster.create();
  for (const node of fake.nodes.slice(1)) node.wipe();
  return fake;
}

export function recovery({ context }: FakeCluster, options: Options = {}): ReturnType<typeof recoverChange> {
  return recoverChange(context, { ...defaults, ...options });
}

export async function recoveryContext(fake: FakeCluster, options: Options = {}): Promise<RecoveryContext> {
  const { context, cluster, connections } = fake;
  const etcd = parseEtcdVersion('3.5.16')!;
  return {
    ...context,
    cluster,
    connections,
    etcd,
    record: await fake.record(),
    options: { ...defaults, ...options },
  };
}

/** Gives the node a snapshot at raft index 30, and an archived log that continues it up to `last`. */
export function addArchive(node: FakeNode, last: number, term = 2): void {
  const owner = node.nodeAddress.name;
  const runs = [{ after: 20, last, committed: last, terms: [{ index: last, term }], checksums: [] }];
  const log = { kind: 'archive', owner, name: 'log', runs, knownIndex: last, clusterIds: [], damage: [] };
  const base = {
    kind: 'snapshot',
    owner,
    name: 'old.db',
    index: 30,
    term: 2,
    revision: 30,
    isOfHistory: true,
    warnings: [],
  };
  const current = { logs: [log], bases: [base], databases: [], knownIndex: last };
  node.handlers['salvage.survey'] = () => ({ current, quarantined: [], problems: [], canReplay: true });
  node.handlers['salvage.run'] = ({ plan }) => ({
    snapshot: node.store(`salvage to ${plan.lastIndex}`),
    revision: last,
  });
}
