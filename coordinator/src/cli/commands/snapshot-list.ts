/** `coordinator snapshot list`: lists local snapshots and those stored by each agent. */
import type { StoredSnapshot } from '@etcd-agent/protocol';
import { coordinator } from '../../base/advice/coordinator.js';
import type { CommandContext } from '../../base/context.js';
import type { View } from '../../base/view.js';
import { askAgents, exitForResponses, failedAgentNotes, withAgents } from '../../cluster/core/ask-agents.js';
import { openCluster } from '../../cluster/core/open-cluster.js';
import { savedSnapshots, snapshotFileExists } from '../../store/state/saved-snapshots.js';
import { scheduleLines, snapshotTable } from '../output/snapshots.js';

export async function snapshotList({ stateDir }: CommandContext): Promise<View> {
  const cluster = await openCluster(stateDir);
  const notes = await savedSnapshots(cluster.state);
  const here = await Promise.all(
    notes.map(async (note) => ({ where: 'here' as const, ...note, there: await snapshotFileExists(note) })),
  );
  const { answered, silent } = await withAgents(cluster, cluster.nodeAddresses, (reached) =>
    askAgents(reached, (link) => link.call('snapshot.list', {})),
  );
  const onNodes = answered.flatMap(({ nodeAddress, value }) =>
    value.snapshots.map((snapshot: StoredSnapshot) => ({ where: nodeAddress.name, ...snapshot })),
  );
  return {
    document: {
      kind: 'SnapshotList',
      here: here.map(({ where: _, ...note }) => note),
      nodes: answered.map(({ nodeAddress, value }) => ({ node: nodeAddress.name, ...value })),
    },
    table: [
      snapshotTable(here, onNodes),
      ...answered.flatMap(({ nodeAddress, value }) => scheduleLines(nodeAddress.name, value.schedule)),
    ].join('\n'),
    exit: exitForResponses({ answered, silent }),
    notes: [
      ...failedAgentNotes(silent, 'could not be queried'),
      ...(here.length + onNodes.length === 0
        ? [`no snapshots found; next: ${coordinator()} snapshot save`]
        : []),
    ],
  };
}
