/** `coordinator snapshot verify`: checks a snapshot by running a test restore on an agent. */

import { coordinator } from '../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import type { Progress } from '../../../base/progress.js';
import type { CommandView } from '../../../base/view.js';
import { type Cluster, nodeAddressOf } from '../../../cluster/record/open-cluster.js';
import {
  formatPointInTime,
  withPointInTimeSnapshot,
} from '../../../operations/backup/history/point-in-time.js';
import { requireNoDefect } from '../../../operations/backup/snapshots/snapshot-defects.js';
import {
  isSnapshotFromCluster,
  type SnapshotFile,
} from '../../../operations/backup/snapshots/snapshot-file.js';
import { parseSnapshotArgument } from '../../../operations/backup/snapshots/sources/plan/snapshot-argument.js';
import { withSnapshotArgument } from '../../../operations/backup/snapshots/sources/resolve-snapshot.js';
import {
  verifySnapshotFile,
  verifySnapshotOnNode,
} from '../../../operations/backup/snapshots/test-restore-on-agent.js';
import type { CliOptions } from '../../definitions/index.js';
import { verifiedSnapshotText } from './snapshot-view.js';

export async function verifyOnCluster(
  context: CommandContext,
  cluster: Cluster,
  { on, until, ...request }: Omit<CliOptions<'snapshot verify'>, 'etcd'>,
): Promise<CommandView> {
  const { progress } = context;
  const { argument = '' } = request;
  if (until !== undefined) {
    if (on !== undefined) nodeAddressOf(cluster, on, 'snapshot verify --until end --on');
    return withPointInTimeSnapshot(context, cluster, { ...request, until, isTest: true }, async (file) => {
      const view = await verifyFile(cluster, file.name, file.path, on, progress);
      return {
        ...view,
        document: { ...view.document!, until: file.until },
        table: `${formatPointInTime(file.until)}, replayed from this snapshot:\n${view.table}`,
      };
    });
  }
  const [node, ...rest] = argument.split(':');
  const nodes = cluster.nodeAddresses.map(({ name }) => name);
  if (rest.length > 0 && nodes.includes(node!) && parseSnapshotArgument(argument, nodes).kind !== 'bucket')
    return verifyOnNode(cluster, node!, rest.join(':'), progress);
  return withSnapshotArgument(context, cluster, { ...request, argument }, ({ name, defect, withFile }) => {
    requireNoDefect(name, defect);
    return withFile((path) => verifyFile(cluster, name, path, on, progress));
  });
}

async function verifyFile(
  cluster: Cluster,
  name: string,
  path: string,
  on: string | undefined,
  progress: Progress,
): Promise<CommandView> {
  const { tried, unlisted } = await verifySnapshotFile(cluster, path, on, progress);
  const { backend } = tried;
  const isFromThisCluster = await isSnapshotFromCluster(backend, cluster);
  return {
    document: { ...fileDocument(tried), path: name, ofThisCluster: isFromThisCluster },
    table: verifiedSnapshotText(name, tried),
    notes: [
      ...(unlisted === undefined
        ? []
        : [
            warning(
              'harmless',
              `the test restore succeeded but will not appear in ${coordinator()} snapshot list: ${unlisted}`,
            ),
          ]),
      ...(isFromThisCluster
        ? []
        : [
            warning(
              'existing',
              `the snapshot is from another cluster (${backend.members.map(({ name, peerURLs }) => `${name} ${peerURLs.join(',')}`).join('; ')})`,
            ),
          ]),
      ...checksumWarnings(tried),
    ],
  };
}

export function fileDocument({ backend, ...file }: SnapshotFile): NonNullable<CommandView['document']> {
  const { members, clusterVersion = null } = backend;
  return { kind: 'SnapshotVerification', ...file, members, clusterVersion };
}

export function checksumWarnings({ seal }: SnapshotFile): Warning[] {
  if (seal === 'right') return [];
  return [
    warning(
      'existing',
      "this is a copy of a member's db file: it has no checksum and lacks the latest WAL entries",
    ),
  ];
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
