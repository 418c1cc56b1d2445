/**
 * The steps before the first node is taken: install an etcd binary of the running version, test the derived settings
 * with it, and save a snapshot.
 */

import { formatBytes } from '@etcd-agent/protocol';
import { rerunAdvice } from '../../../base/advice/retry.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { Warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { type Progress, throttleByPercent } from '../../../base/progress.js';
import { runOnAllAgents } from '../../../cluster/link/connect.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { downloadSnapshot } from '../../backup/snapshots/save-snapshot.js';
import {
  prepareSnapshotDestination,
  type TakenSnapshot,
  verifyTakenSnapshot,
} from '../../backup/snapshots/take-snapshot.js';
import { provideEtcdFile } from '../../install-etcd/etcd-source.js';
import {
  decideEtcdInstalls,
  installEtcdOnNodes,
  installRefusalFailure,
} from '../../install-etcd/install-on-nodes.js';
import { rehearseTopology } from '../../rehearsal/rehearse.js';
import { openForeignClient } from '../connect/client.js';
import type { ForeignConnection } from '../connect/connection.js';
import type { TakeoverObservation } from './observe-take.js';
import type { DiscoveredMember } from './plan/refuse-take.js';

const copyMsMax = 5 * 60_000;

/** Writes only to the agents' own directories. */
export async function rehearseTakeover(
  context: CommandContext,
  { links, members, version, cluster: { topology } }: TakeoverObservation,
  nodes: readonly string[],
): Promise<Warning[]> {
  await runOnAllAgents(
    links.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name)),
    ({ nodeAddress, call }) => {
      const memberId = members.find(({ node }) => node === nodeAddress.name)!.id;
      return call('adopt.prepare', { memberId, version }, copyMsMax);
    },
  );
  return rehearseTopology(context, {
    connections: { links, failures: [] },
    topology,
    nodes,
    isUnmanaged: true,
  });
}

/** Installs etcd from `etcd.install` without starting it. Throws Failure if that is not the running version. */
export async function installEtcd(
  { progress }: CommandContext,
  { cluster: { state, topology }, links: all, version }: TakeoverObservation,
  nodes: readonly string[],
): Promise<void> {
  const links = all.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name));
  const source = topology.etcd.install!;
  const sha256 = await provideEtcdFile(progress, state, source, links);
  return progress.phase(`Install etcd on ${nodes.join(', ')}`, async (report) => {
    const decisions = await decideEtcdInstalls(state, links, source);
    const refusal = installRefusalFailure(decisions);
    if (refusal !== undefined) throw refusal;
    for (const outcome of await installEtcdOnNodes(state, links, sha256, decisions, report)) {
      if (outcome.kind === 'failed') throw outcome.failure;
      if (outcome.version !== version)
        throw new Failure({
          exit: 'refused',
          what: `etcd.install provides etcd ${outcome.version}, but the members run ${version}`,
          cause: 'adoption never changes the etcd version',
          next: `install the running version with ${coordinator()} etcd install, then ${rerunAdvice}`,
        });
    }
  });
}

const percentStep = 10;
const readMsMax = 60_000;

/** Saves a snapshot with the operator's original credentials and test-restores it on an agent. */
export async function saveVerifiedSnapshot(
  cluster: Cluster,
  connection: ForeignConnection,
  members: readonly DiscoveredMember[],
  file: string | undefined,
  progress: Progress,
): Promise<TakenSnapshot> {
  const follower = members.find(({ id, endpoint }) => endpoint.status?.leader !== id);
  const { node, endpoint } = follower ?? members[0]!;
  const target = await prepareSnapshotDestination(cluster, { file, from: undefined });
  const client = openForeignClient(endpoint.url, connection, readMsMax);
  const allKeys = { from: Uint8Array.of(0), end: 'toLast', countOnly: true } as const;
  const saved = await progress
    .phase(`Save a snapshot from ${node}`, (report) =>
      downloadSnapshot(
        {
          snapshot: (stallMs, signal) => client.snapshot(stallMs, signal),
          countKeys: async (revision) => (await client.range({ ...allKeys, revision })).count,
        },
        {
          ...target,
          node,
          endpoint: endpoint.url,
          onProgress: throttleByPercent(percentStep, (percent, total) =>
            report.note(`${percent}% of ${formatBytes(total)}`),
          ),
        },
      ),
    )
    .finally(() => client.close());
  const source = {
    name: node,
    endpoint: endpoint.url,
    role: follower ? 'follower' : 'leader',
    behind: 0,
    version: endpoint.version!,
  } as const;
  return verifyTakenSnapshot(cluster, { ...saved, verified: null, source }, progress);
}
