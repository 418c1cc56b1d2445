/** `coordinator snapshot verify`: checks a snapshot by running a test restore. */
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { Progress } from '../../../base/progress.js';
import type { CommandView } from '../../../base/view.js';
import { type Cluster, nodeAddressOf, openCluster } from '../../../cluster/record/open-cluster.js';
import {
  formatPointInTime,
  withPointInTimeSnapshot,
} from '../../../operations/backup/history/point-in-time.js';
import { isSnapshotFromCluster } from '../../../operations/backup/snapshots/snapshot-file.js';
import { parseSnapshotArgument } from '../../../operations/backup/snapshots/sources/plan/snapshot-argument.js';
import { withSnapshotArgument } from '../../../operations/backup/snapshots/sources/resolve-snapshot.js';
import {
  verifySnapshotFile,
  verifySnapshotOnNode,
} from '../../../operations/backup/snapshots/test-restore-on-agent.js';
import type { CliOptions } from '../../definitions/index.js';
import { verifiedSnapshotText } from './snapshot-view.js';

/** Verifies a snapshot with a test restore. */
export async function snapshotVerifyHandler(
  context: CommandContext,
  { on, until, ...request }: CliOptions<'snapshot verify'>,
): Promise<CommandView> {
  const { stateDir, progress } = context;
  const { argument = '' } = request;
  if (argument === '' && until === undefined)
    throw new Failure({
      exit: 'usage',
      what: 'specify a snapshot, --until or both',
      next: `${coordinator()} snapshot list`,
    });
  const cluster = await openCluster(stateDir);
  if (until !== undefined) {
    if (on !== undefined) nodeAddressOf(cluster, on, 'snapshot verify --until end --on');
    return withPointInTimeSnapshot(context, cluster, { ...request, until }, async (file) => {
      const view = await verifyFile(cluster, file.name, file.path, on, progress);
      return {
        ...view,
        document: { ...view.document!, until: file.until },
        table: `${formatPointInTime(file.until)}, replayed from\n${view.table}`,
      };
    });
  }
  const [node, ...rest] = argument.split(':');
  const nodes = cluster.nodeAddresses.map(({ name }) => name);
  if (rest.length > 0 && nodes.includes(node!) && parseSnapshotArgument(argument, nodes).kind !== 'bucket')
    return verifyOnNode(cluster, node!, rest.join(':'), progress);
  return withSnapshotArgument(context, cluster, { ...request, argument }, ({ name, withFile }) =>
    withFile((path) => verifyFile(cluster, name, path, on, progress)),
  );
}

async function verifyFile(
  cluster: Cluster,
  name: string,
  path: string,
  on: string | undefined,
  progress: Progress,
): Promise<CommandView> {
  const { tried, unlisted } = await verifySnapshotFile(cluster, path, on, progress);
  const { backend, ...file } = { ...tried, path: name };
  const isFromThisCluster = isSnapshotFromCluster(backend, cluster.nodeAddresses);
  return {
    document: {
      kind: 'SnapshotVerification',
      ...file,
      ofThisCluster: isFromThisCluster,
      members: backend.members,
      clusterVersion: backend.clusterVersion ?? null,
    },
    table: verifiedSnapshotText(file.path, tried),
    notes: [
      ...(unlisted === undefined
        ? []
        : [
            `warning: the test restore succeeded but will not appear in ${coordinator()} snapshot list: ${unlisted}`,
          ]),
      ...(isFromThisCluster
        ? []
        : [
            `warning: the snapshot is from another cluster (${backend.members.map(({ name, peerURLs }) => `${name} ${peerURLs.join(',')}`).join('; ')})`,
          ]),
      ...(file.seal === 'none'
        ? [
            "warning: this is a copy of a member's db file: it has no checksum and lacks the latest WAL entries",
          ]
        : []),
    ],
  };
}

async function verifyOnNode(
  cluster: Cluster,
  node: string,
  name: string,
  progress: Progress,
): Promise<CommandView> {
  const verified = await verifySnapshotOnNode(cluster, node, name, progress);
  const tested = { ...verified, on: node, content: verified.verified!.content };
  return {
    document: { kind: 'SnapshotVerification', ...verified, on: node },
    table: verifiedSnapshotText(`${node}:${name}`, tested),
  };
}
