/** `coordinator rebuild`: prepares the state directory for restoring a lost cluster on new hosts. */

import { existsSync } from 'node:fs';
import {
  applyCommand,
  printTopologyCommand,
  suggestedTopologyFile,
  withPackageOption,
} from '../../../base/advice/apply-commands.js';
import { nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator, rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import {
  missingCoordinatorFiles,
  rebuildChange,
} from '../../../operations/recovery/lost-hosts/rebuild-change.js';
import { declinedFailure, formatNumberedSteps, runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';

export async function rebuildHandler(
  context: CommandContext,
  flags: CliOptions<'rebuild'>,
): Promise<CommandView> {
  const outcome = await runChange(context, rebuildChange(context), flags);
  if (outcome.kind === 'declined') throw declinedFailure();
  const { cluster } = outcome.observed;
  const missing = missingCoordinatorFiles(cluster);
  const document = { kind: 'Rebuild', outcome: outcome.kind, steps: outcome.steps, missingFiles: missing };
  if (outcome.kind === 'planned' && outcome.steps.length > 0)
    return {
      document,
      table: formatNumberedSteps(outcome.steps),
      notes: [...outcome.notes, nextStep(rerunCommandWithoutDryRun())],
    };
  return {
    document,
    table: `Cluster ${cluster.topology.name} is ready for new hosts. etcd will not start until a snapshot is restored.`,
    notes: [
      ...(outcome.kind === 'done' ? [`the previous state is kept in ${outcome.result}`] : []),
      refusalAdvice.undoRebuild().next,
      ...missing.map(({ key, path }) =>
        warning('existing', `${path} does not exist on this host; create it, or change ${key}`),
      ),
      `to change addresses or paths: ${printTopologyCommand()}, edit the file, then ${applyCommand(suggestedTopologyFile(), '--no-converge')}`,
      ...rebuildSteps(cluster),
      ...(cluster.topology.snapshots?.s3 === undefined
        ? []
        : [
            `or run all these steps at once: ${withPackageOption(`${coordinator()} rebuild --recovery-file FILE`)}`,
          ]),
    ],
  };
}

/** The commands that remain between `rebuild` and the restore. */
export function rebuildSteps({ state, topology }: Cluster): OutputNote[] {
  const { install } = topology.etcd;
  const lacksEtcd = install?.from === 'file' && !existsSync(state.file('etcd', install.sha256));
  return [
    nextStep(`${withPackageOption(`${coordinator()} install`)}   # without ssh: ${coordinator()} token NODE`),
    ...(lacksEtcd ? [`then: ${refusalAdvice.etcdFileLost().next}`] : []),
    `then: ${coordinator()} bootstrap`,
    `then: ${refusalAdvice.restoreRebuilt({ hasS3: topology.snapshots?.s3 !== undefined, hasLog: topology.snapshots?.continuous }).next}`,
  ];
}
