/** Finds the snapshot on the agents that `latest`, NAME or NODE:NAME refers to. */

import { describeDefect, Fault, formatBytes, type StoredSnapshot } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { rerunAdvice } from '../../../../base/advice/retry.js';
import { coordinator, rerunCommandWithArgument } from '../../../../base/advice/suggested-commands.js';
import { warning } from '../../../../base/advice/warning.js';
import type { Terminal } from '../../../../base/context.js';
import { ageText } from '../../../../base/durations.js';
import { Failure } from '../../../../base/failure.js';
import { describeUnreadBackups } from '../../../../cluster/agents/available-snapshots.js';
import { toNodeFailure } from '../../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../../cluster/link/dial-node.js';
import { snapshotChunks } from '../../../../cluster/link/fetch-file.js';
import type { Cluster } from '../../../../cluster/record/open-cluster.js';
import { checkDatabaseOnHost, type Defect } from '../snapshot-defects.js';
import {
  type AgentSnapshot,
  type AgentSnapshots,
  describeOmitted,
  newestSnapshotPredatesRestore,
  omittedAfter,
  requireScheduledSnapshots,
} from './agent-snapshots.js';
import type { LocatedSnapshot } from './located-snapshot.js';
import { predatesRestoreText } from './plan/remote-snapshot.js';
import type { AgentSnapshotRef, SnapshotRequest } from './plan/snapshot-argument.js';

export async function locateSnapshotOnAgent(
  terminal: Terminal,
  cluster: Cluster,
  found: AgentSnapshots,
  { node, name, replacesCluster }: AgentSnapshotRef & Pick<SnapshotRequest, 'replacesCluster'>,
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
      where: [
        ...unreachable,
        ...(found.omitted ?? []).filter((each) => each.name === name).map(describeOmitted),
      ],
      next: `${coordinator()} snapshot list`,
    });
  const { link, ageMs } = snapshot;
  const stored = `${link.nodeAddress.name}:${snapshot.name}`;
  const defect =
    snapshot.origin === 'scheduled' ? (await checkDatabaseOnHost(link, snapshot)).defect : undefined;
  if (name === 'latest') {
    const unread = describeUnreadBackups(found.unread ?? []);
    const choice = `${unread.length === 0 ? 'latest' : 'the newest readable snapshot'} is ${stored}, taken ${ageText(ageMs)} ago`;
    terminal.show(choice);
    if (cluster.topology.snapshots?.s3 !== undefined)
      terminal.show('latest covers only the agents; the newest snapshot in the bucket is s3:latest');
    for (const why of unreachable) terminal.show(warning('unknown', `a newer snapshot may exist: ${why}`));
    if (defect !== undefined) throw await defectiveLatestFailure(cluster, found, stored, defect);
    warnIfReplacement(terminal, requireScheduledSnapshots(cluster, found));
    if (await newestSnapshotPredatesRestore(cluster, snapshot))
      throw new Failure({
        exit: 'refused',
        what: `${stored} ${predatesRestoreText}`,
        ...refusalAdvice.latestPredatesRestore({ command: rerunCommandWithArgument('latest', stored) }),
      });
    const skipped = omittedAfter(found, snapshot);
    if (skipped.length > 0)
      throw new Failure({
        exit: 'refused',
        what: 'the latest snapshot cannot be selected',
        where: skipped.map(describeOmitted),
        next: `${rerunCommandWithArgument('latest', stored)}   # uses the previous snapshot instead`,
      });
    if (replacesCluster && unread.length > 0)
      throw new Failure({
        exit: 'refused',
        what: 'cannot determine the latest snapshot',
        where: unread,
        next: `repair that storage, then ${rerunAdvice}\n${rerunCommandWithArgument('latest', stored)}   # uses the newest readable snapshot instead`,
      });
  }
  if (defect?.kind === 'altered')
    throw new Failure({
      exit: 'failed',
      what: `${stored} ${describeDefect(defect)}`,
      ...refusalAdvice.snapshotAltered(),
    });
  return { ...locatedAgentSnapshot(link, snapshot), defect };
}

/** A failed restore makes the agent take a snapshot at once, which may then postdate the operator's accident. */
function warnIfReplacement(terminal: Terminal, [, replaced, ...older]: readonly AgentSnapshot[]): void {
  if (!replaced?.defect) return;
  const previous = older.find(({ defect }) => defect === null);
  const alternative =
    previous === undefined
      ? ''
      : `; for earlier data, use ${previous.link.nodeAddress.name}:${previous.name}`;
  terminal.show(
    warning(
      'unknown',
      `latest replaces a wrong or damaged snapshot, and may already include the change that you want to undo${alternative}`,
    ),
  );
}

async function defectiveLatestFailure(
  cluster: Cluster,
  found: AgentSnapshots,
  name: string,
  defect: Defect,
): Promise<Failure> {
  const previous = requireScheduledSnapshots(cluster, found)
    .slice(1)
    .find((each) => each.defect === null);
  const next: string[] = [];
  if (previous !== undefined) {
    const command = rerunCommandWithArgument('latest', `${previous.link.nodeAddress.name}:${previous.name}`);
    const age = (await newestSnapshotPredatesRestore(cluster, previous))
      ? predatesRestoreText
      : `is ${ageText(previous.ageMs)} old`;
    next.push(`${command}   # uses the previous snapshot, which ${age}`);
  }
  next.push(`${coordinator()} snapshot list   # choose a snapshot by name`);
  return new Failure({
    // A checksum mismatch has the same exit code, whether or not it was known in advance.
    exit: defect.kind === 'altered' ? 'failed' : 'refused',
    what: `${name} ${describeDefect(defect)}`,
    next: next.join('\n'),
  });
}

export function locatedAgentSnapshot(link: NodeLink, snapshot: StoredSnapshot): LocatedSnapshot {
  const { name, sha256, bytes } = snapshot;
  const stored = `${link.nodeAddress.name}:${name}`;
  return {
    name: stored,
    bytes,
    sha256,
    host: { link, snapshot },
    title: `Download ${formatBytes(bytes)} from ${link.nodeAddress.name}`,
    async *read() {
      try {
        yield* snapshotChunks(link, sha256);
      } catch (error) {
        const failure = toNodeFailure(link.nodeAddress, error);
        // A lost connection says nothing about the snapshot.
        if (!(error instanceof Fault)) throw failure;
        // The agent may have deleted a working copy, which a rerun creates again.
        const advice =
          snapshot.origin === 'scheduled' ? refusalAdvice.snapshotDamaged() : { next: rerunAdvice };
        throw new Failure({ ...failure.parts, ...advice }, { cause: error });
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
