/** Finds the snapshot on the agents that `latest`, NAME or NODE:NAME refers to. */
import { formatBytes, type StoredSnapshot } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator, rerunCommandWithArgument } from '../../../../base/advice/suggested-commands.js';
import type { Terminal } from '../../../../base/context.js';
import { ageText } from '../../../../base/durations.js';
import { Failure } from '../../../../base/failure.js';
import { toNodeFailure } from '../../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../../cluster/link/dial-node.js';
import { snapshotChunks } from '../../../../cluster/link/fetch-file.js';
import type { Cluster } from '../../../../cluster/record/open-cluster.js';
import {
  type AgentSnapshot,
  type AgentSnapshots,
  newestSnapshotPredatesRestore,
  requireScheduledSnapshots,
} from './agent-snapshots.js';
import type { LocatedSnapshot } from './located-snapshot.js';
import { predatesRestoreText } from './plan/remote-snapshot.js';
import type { AgentSnapshotRef } from './plan/snapshot-argument.js';

export async function locateSnapshotOnAgent(
  terminal: Terminal,
  cluster: Cluster,
  found: AgentSnapshots,
  { node, name }: AgentSnapshotRef,
): Promise<LocatedSnapshot> {
  const snapshot =
    name === 'latest'
      ? latestOnAgents(cluster, found)
      : found.snapshots.find(
          (each) => each.name === name && (node === undefined || each.link.nodeAddress.name === node),
        );
  const unreachable = found.unreachable.map(({ failure }) => failure.parts.what);
  if (snapshot === undefined)
    throw new Failure({
      exit: 'usage',
      what: `no such file or snapshot on a reachable agent: ${node === undefined ? '' : `${node}:`}${name}`,
      where: unreachable,
      next: `${coordinator()} snapshot list`,
    });
  const { link, ageMs } = snapshot;
  const stored = `${link.nodeAddress.name}:${snapshot.name}`;
  if (name === 'latest') {
    terminal.show(`latest is ${stored}, taken ${ageText(ageMs)} ago`);
    if (cluster.topology.snapshots?.s3 !== undefined)
      terminal.show('latest covers only the agents; the newest snapshot in the bucket is s3:latest');
    for (const why of unreachable) terminal.show(`warning: a newer snapshot may exist: ${why}`);
    if (await newestSnapshotPredatesRestore(cluster, snapshot))
      throw new Failure({
        exit: 'refused',
        what: `${stored} ${predatesRestoreText}`,
        ...refusalAdvice.latestPredatesRestore({ command: rerunCommandWithArgument('latest', stored) }),
      });
  }
  return locatedAgentSnapshot(link, snapshot);
}

export function locatedAgentSnapshot(
  link: NodeLink,
  { name, sha256, bytes }: StoredSnapshot,
): LocatedSnapshot {
  const stored = `${link.nodeAddress.name}:${name}`;
  return {
    ...{ name: stored, bytes, sha256 },
    title: `Download ${formatBytes(bytes)} from ${link.nodeAddress.name}`,
    async *read() {
      try {
        yield* snapshotChunks(link, sha256);
      } catch (error) {
        const { parts } = toNodeFailure(link.nodeAddress, error);
        throw new Failure({ ...parts, ...refusalAdvice.snapshotDamaged() }, { cause: error });
      }
    },
    mismatch: () =>
      new Failure({
        exit: 'failed',
        what: `checksum mismatch in ${stored}`,
        ...refusalAdvice.snapshotDamaged(),
      }),
  };
}

/** `latest` never falls back to the bucket, which needs a key and does not prove who wrote a snapshot. */
function latestOnAgents(cluster: Cluster, found: AgentSnapshots): AgentSnapshot | undefined {
  try {
    return requireScheduledSnapshots(cluster, found)[0];
  } catch (error) {
    if (!(error instanceof Failure) || cluster.topology.snapshots?.s3 === undefined) throw error;
    const command = rerunCommandWithArgument('latest', 's3:latest');
    const advice = { next: [`${command}   # uses the bucket instead`, error.parts.next ?? ''].join('\n') };
    throw new Failure({ ...error.parts, ...advice }, { cause: error });
  }
}
