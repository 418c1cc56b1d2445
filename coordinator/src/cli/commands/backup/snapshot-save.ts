/** `coordinator snapshot save`: saves an etcd snapshot to a local file. */

import { describeDefect } from '@etcd-agent/protocol';
import { nextStep } from '../../../base/advice/next-step.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { describeV2Keys, servesV2Keys } from '../../../cluster/status/security/v2-usage.js';
import { takeOnDemandSnapshot } from '../../../operations/backup/snapshots/save-on-demand.js';
import type { CliOptions } from '../../definitions/index.js';
import { savedSnapshotText } from './snapshot-view.js';

export async function snapshotSaveHandler(
  context: CommandContext,
  flags: CliOptions<'snapshot save'>,
): Promise<CommandView> {
  const taken = await takeOnDemandSnapshot(context, { ...flags, directory: process.cwd() });
  const { source, unlisted, ...snapshot } = taken;
  const cluster = await openCluster(context.stateDir);
  const v2Keys = await describeV2Keys(cluster);
  const omitsV2Keys = v2Keys === undefined ? [] : [`${v2Keys}; the snapshot omits them`];
  const isIncomplete = v2Keys !== undefined && (await servesV2Keys(cluster)) === true;
  const view: CommandView = {
    document: { kind: 'Snapshot', ...snapshot, role: source.role },
    table: savedSnapshotText(taken),
    notes: [
      ...(isIncomplete ? [] : omitsV2Keys.map((text) => warning('unknown', text))),
      ...(unlisted === undefined
        ? []
        : [
            warning(
              'harmless',
              `the snapshot was saved but will not appear in ${coordinator()} snapshot list: ${unlisted}`,
            ),
          ]),
      ...(taken.defect === undefined
        ? []
        : [nextStep(`save a snapshot of another member: ${coordinator()} snapshot save --from NODE`)]),
      ...(flags.verify || taken.defect !== undefined
        ? []
        : [nextStep(`${coordinator()} snapshot verify ${shellQuote(taken.file)}`)]),
    ],
  };
  return withUnmet(view, [
    ...(isIncomplete ? omitsV2Keys : []),
    ...(source.role === 'out of touch'
      ? [
          `${source.name} has lost contact with the other members, so the snapshot may be missing recent writes`,
        ]
      : []),
    ...(taken.defect === undefined ? [] : [`the database of ${source.name} ${describeDefect(taken.defect)}`]),
  ]);
}
