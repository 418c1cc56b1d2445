/** `coordinator rebuild`: prepares the state directory for restoring a lost cluster on new hosts. */
import { existsSync } from 'node:fs';
import { coordinator, withoutDryRun } from '../../../base/advice/coordinator.js';
import { type Note, nextStep } from '../../../base/advice/next-step.js';
import { refusals } from '../../../base/advice/refusals.js';
import type { CommandContext } from '../../../base/context.js';
import type { View } from '../../../base/view.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { missingFiles, rebuildChange } from '../../../operations/recovery/lost-hosts/rebuild-change.js';
import { declined, numbered, runChange } from '../../../operations/runner/run-change.js';
import type { Options } from '../../definitions/index.js';

export async function rebuild(context: CommandContext, flags: Options<'rebuild'>): Promise<View> {
  const outcome = await runChange(context, rebuildChange(context), flags);
  if (outcome.kind === 'declined') throw declined();
  const { cluster } = outcome.observed;
  const missing = missingFiles(cluster);
  const document = { kind: 'Rebuild', outcome: outcome.kind, steps: outcome.steps, missingFiles: missing };
  if (outcome.kind === 'planned' && outcome.steps.length > 0)
    return { document, table: numbered(outcome.steps), notes: [...outcome.notes, nextStep(withoutDryRun())] };
  return {
    document,
    table: `Cluster ${cluster.topology.name} is ready for new hosts. etcd will not start until a snapshot is restored.`,
    notes: [
      ...(outcome.kind === 'done' ? [`the previous state is kept in ${outcome.result}`] : []),
      refusals.undoRebuild().next,
      ...missing.map(
        ({ key, path }) => `warning: ${path} does not exist on this host; create it, or change ${key}`,
      ),
      `to change addresses or paths: ${coordinator()} topology > cluster.yaml, edit the file, then ${coordinator()} apply -f cluster.yaml`,
      ...rebuildSteps(cluster),
      ...(cluster.topology.snapshots?.s3 === undefined
        ? []
        : [`or run all these steps at once: ${coordinator()} rebuild --recovery-file FILE --package FILE`]),
    ],
  };
}

/** The commands that remain between `rebuild` and the restore. */
export function rebuildSteps({ state, topology }: Cluster): Note[] {
  const { install } = topology.etcd;
  const lacksEtcd = install?.from === 'file' && !existsSync(state.file('etcd', install.sha256));
  return [
    nextStep(`${coordinator()} install --package FILE   # without ssh: ${coordinator()} token NODE`),
    ...(lacksEtcd ? [`then: ${refusals.etcdFileLost().next}`] : []),
    `then: ${coordinator()} bootstrap`,
    `then: ${refusals.restoreRebuilt({ hasS3: topology.snapshots?.s3 !== undefined, hasLog: topology.snapshots?.continuous }).next}`,
  ];
}
