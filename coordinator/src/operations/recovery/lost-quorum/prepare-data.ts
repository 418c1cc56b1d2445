/** Turns a survivor's data or a salvage into a reviewed and tested snapshot on every participating node. */

import type { StoredSnapshot } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { type SalvagedSnapshot, salvageOnHosts } from '../../backup/salvage/salvage-on-hosts.js';
import type { HostSurvey } from '../../backup/salvage/survey-hosts.js';
import { refuseDamagedMember } from '../../backup/snapshots/snapshot-defects.js';
import type { HostedSnapshot } from '../../backup/snapshots/sources/located-snapshot.js';
import { hostedSource } from '../../backup/snapshots/sources/snapshot-source.js';
import { linksForNodes } from '../from-snapshot/observe.js';
import { withOpenSnapshot } from '../from-snapshot/pipeline/open-snapshot.js';
import type { PreparedSnapshot } from '../from-snapshot/pipeline/stages.js';
import { prepareSnapshot } from '../from-snapshot/pipeline/stages.js';
import type { RecoveryContext } from './observe.js';
import type { QuorumRecoveryPlan, SalvageRecoveryPlan } from './plan/plan-recover.js';
import type { SurvivingMember } from './plan/survivors.js';
import { saveSurvivorSnapshot } from './save-survivors.js';

export interface PreparedRecovery extends PreparedSnapshot {
  /** The snapshot without the edits. */
  readonly original: StoredSnapshot;
}

/** Changes no member, except that it may start the survivor's etcd if only that can apply the log. */
export async function prepareSurvivor(
  context: RecoveryContext,
  { chosen: { survivor }, takePart }: QuorumRecoveryPlan,
): Promise<PreparedRecovery> {
  const saved = await saveOnHost(context, survivor);
  await refuseDamagedMember(
    saved.link,
    saved.snapshot,
    `to recover from another node: ${coordinator()} recover --from NODE`,
  );
  return prepareHosted(context, saved, takePart);
}

export async function prepareSalvage(
  context: RecoveryContext,
  { best, alternatives, takePart, nodes }: SalvageRecoveryPlan,
  survey: HostSurvey | undefined,
): Promise<PreparedRecovery & { readonly salvaged: SalvagedSnapshot }> {
  if (survey === undefined) throw new RangeError('a salvage needs a survey');
  const salvaged = await salvageOnHosts(context, survey, [best, ...alternatives]).catch((error: unknown) => {
    if (!(error instanceof Failure) || error.parts.exit === 'interrupted') throw error;
    const next = [
      error.parts.next,
      `to start from another node's data: ${coordinator()} recover --from NODE   # one of ${nodes.join(', ')}`,
      `or restore a snapshot: ${coordinator()} snapshot list`,
    ];
    throw new Failure({ ...error.parts, next: next.filter(Boolean).join('\n') }, { cause: error });
  });
  return { ...(await prepareHosted(context, salvaged, takePart)), salvaged };
}

export async function saveOnHost(
  { progress, record, connections }: RecoveryContext,
  survivor: SurvivingMember,
): Promise<HostedSnapshot> {
  const link = linksForNodes(connections, [survivor.node])[0]!;
  const snapshot = await progress.phase(`Save a snapshot of ${survivor.node}`, (report) =>
    saveSurvivorSnapshot(survivor, { incarnationId: record.bootstrapId, link, report }),
  );
  return { link, snapshot };
}

/** A dry run tests the snapshot only on its own host. */
async function prepareHosted(
  context: RecoveryContext,
  saved: HostedSnapshot,
  takePart: readonly string[],
): Promise<PreparedRecovery> {
  const { cluster, progress, connections, options } = context;
  const { link, snapshot: original } = saved;
  const links = options.dryRun ? [link] : linksForNodes(connections, takePart);
  const prepared = await withOpenSnapshot(progress, hostedSource(context, saved), (snapshot) =>
    prepareSnapshot({ cluster, progress, links, isQuorumLost: true }, snapshot, options.exact),
  );
  return { ...prepared, original };
}
