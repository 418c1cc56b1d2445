/** The production topology that `coordinator template ADDRESS...` prints. */
import { recommendedVersion } from '@etcd-agent/etcd';
import { Document } from 'yaml';
import { templateSnapshots } from './schema/snapshot-settings.js';
import { authenticationLine, clusterNameLine } from './template.js';
import type { TemplateNode } from './template-nodes.js';

export type TemplateApplication = 'patroni' | 'kubernetes';

const compaction = `autoCompactionMode: periodic
  autoCompactionRetention: 8h        # how long old revisions of a key are kept`;

const etcdSettingsFor: Readonly<Record<TemplateApplication, string>> = {
  patroni: compaction,
  kubernetes: `# Kubernetes compacts etcd itself. Progress notifications keep its watch cache current.
  options: { watch-progress-notify-interval: 5s }`,
};

/** The result has at most 30 lines, even with nine nodes. */
export function shortTemplate(
  nodes: readonly TemplateNode[],
  application?: TemplateApplication,
  name?: string,
): string {
  const nodeLines = nodes.map((node) => new Document(node, { flow: true }).toString({ lineWidth: 0 }).trim());
  return `# To apply this file, now and after every edit: coordinator apply -f cluster.yaml
# For more settings, run coordinator template without addresses.
${clusterNameLine(name).padEnd(36)} # cannot be changed later
${authenticationLine}
nodes:
  - ${nodeLines.join('\n  - ')}
etcd:
  install: { from: release, version: ${recommendedVersion} }   # to upgrade etcd, change the version
  ${application === undefined ? compaction : etcdSettingsFor[application]}
pki:
  key: { algo: ecdsa, size: 256 }
  names: [{ O: etcd }]
healing:
  mode: heal                         # watch only reports faults
  stopped: 30m                       # how long a manual systemctl stop etcd lasts
maintenance:                         # defragments the members when necessary
  emergencyRetention: auto           # discards old revisions if the database is nearly full
snapshots:
  every: ${templateSnapshots.every}
  keep: ${templateSnapshots.keep}                            # on each node
  continuous: ${templateSnapshots.continuous}                   # archives every write, to restore to any point in time
`;
}
