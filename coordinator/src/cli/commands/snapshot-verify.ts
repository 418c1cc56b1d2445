/** `coordinator snapshot verify`: the bytes of a snapshot, and what a real etcd serves from it. */
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { Progress } from '../../base/progress.js';
import type { View } from '../../base/view.js';
import { withAgents } from '../../cluster/core/ask-agents.js';
import { type Cluster, nodeAddressOf, openCluster } from '../../cluster/core/open-cluster.js';
import { nodeFailure } from '../../cluster/link/dial-error.js';
import { findSource } from '../../operations/snapshots/find-source.js';
import { isOfCluster } from '../../operations/snapshots/snapshot-file.js';
import { testRestoreOfFile, verifyStored } from '../../operations/snapshots/trial-on-agent.js';
import { noteSaved } from '../../store/state/saved-snapshots.js';
import { verifiedLines } from '../output/snapshots.js';

/** `what`: a file of this host, or NODE:NAME as `snapshot list` shows it. */
export async function snapshotVerify(
  { stateDir, progress }: CommandContext,
  what: string,
  on: string | undefined,
): Promise<View> {
  const cluster = await openCluster(stateDir);
  const [node, ...rest] = what.split(':');
  const stored = rest.length > 0 && cluster.nodeAddresses.some(({ name }) => name === node);
  return stored ? onNode(cluster, node!, rest.join(':'), progress) : ofFile(cluster, what, on, progress);
}

async function ofFile(
  cluster: Cluster,
  path: string,
  on: string | undefined,
  progress: Progress,
): Promise<View> {
  const rather = on ?? (await findSource(cluster, undefined).catch(() => undefined))?.name;
  const tried = await testRestoreOfFile(cluster, path, { on, rather }, progress);
  const verified = { at: new Date().toISOString(), on: tried.on, content: tried.content };
  const unlisted = await noteSaved(cluster.state, 'coordinator snapshot verify', (notes) =>
    notes.map((note) => (note.sha256 === tried.sha256 ? { ...note, verified } : note)),
  );
  const { backend, ...file } = tried;
  const ours = isOfCluster(backend, cluster.nodeAddresses);
  return {
    document: {
      kind: 'SnapshotVerification',
      ...file,
      ofThisCluster: ours,
      members: backend.members,
      clusterVersion: backend.clusterVersion ?? null,
    },
    table: verifiedLines(file.path, tried),
    notes: [
      ...(unlisted === undefined
        ? []
        : [
            `warning: the test restore succeeded, and ${coordinator()} snapshot list does not have it: ${unlisted}`,
          ]),
      ...(ours
        ? []
        : [
            `warning: it is of another cluster (${backend.members.map(({ name, peerURLs }) => `${name} ${peerURLs.join(',')}`).join('; ')})`,
          ]),
      ...(file.seal === 'none'
        ? [
            "warning: it is a copy of a member's db: nothing vouches for its bytes, and the end of the WAL is not in it",
          ]
        : []),
    ],
  };
}

function onNode(cluster: Cluster, node: string, name: string, progress: Progress): Promise<View> {
  const nodeAddress = nodeAddressOf(cluster, node, `snapshot verify NODE:${name}`);
  return withAgents(cluster, [nodeAddress], async ({ links, failures }) => {
    const [link] = links;
    if (link === undefined) throw failures[0]!.failure;
    try {
      const { snapshots } = await link.call('snapshot.list', {});
      const found = snapshots.find((snapshot) => snapshot.name === name);
      if (found === undefined)
        throw new Failure({
          exit: 'usage',
          what: `${node} has no snapshot ${name}`,
          ...refusals.noSuchSnapshot(),
        });
      const verified = await verifyStored(link, found, progress);
      const tried = { ...verified, on: node, content: verified.verified!.content };
      return {
        document: { kind: 'SnapshotVerification', ...verified, on: node },
        table: verifiedLines(`${node}:${name}`, tried),
      };
    } catch (error) {
      throw nodeFailure(nodeAddress, error);
    }
  });
}
