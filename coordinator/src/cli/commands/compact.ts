/** `coordinator compact`: throws away what keys were before, on every member. What they are stays. */
import { EtcdError } from '@etcd-agent/etcd';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { etcdFailure } from '../../cluster/core/etcd-failure.js';
import { withMaintenanceClient } from '../../cluster/core/observe-members.js';
import { healthyMember, openMaintenance } from '../../cluster/core/open-maintenance.js';
import { newestRevision } from '../../operations/rolling/newest-revision.js';
import { runLocked } from '../../store/audit/operation.js';
import { memberSizes, memberSizeTable } from '../output/maintenance.js';
import { agree } from './ask.js';

/** etcd goes through the whole history, some thousand revisions at a time, and lets others write between. */
const compactMsMax = 10 * 60_000;

export interface CompactFlags {
  /** Decimal; what was before it goes. Undefined: the newest, less `keep`. */
  readonly revision: string | undefined;
  readonly keep: number;
  readonly yes: boolean;
}

export async function compact(
  { stateDir, progress }: CommandContext,
  { revision, keep, yes }: CompactFlags,
): Promise<View> {
  const { cluster, credentials, observe } = await openMaintenance(stateDir);
  const before = await observe();
  const member = healthyMember(before);
  const newest = await newestRevision(member.endpoint, credentials);
  const target = revision === undefined ? newest - BigInt(keep) : BigInt(revision);
  if (target < 1n || target > newest)
    throw new Failure({
      exit: 'usage',
      what: `revision ${target} is not between 1 and the newest, ${newest}`,
      ...refusals.noSuchRevision(),
    });
  const question = `Throw away what keys of ${cluster.topology.name} were before revision ${target} (the newest is ${newest})? Watchers that are behind it begin anew.`;
  await agree(question, yes);
  const outcome = await runLocked(
    cluster.state,
    {
      action: 'compact',
      plan: [`compact at revision ${target}, through ${member.node}`],
      before: { newest: String(newest), members: memberSizes(before.members) },
      resume: `${coordinator()} compact --revision ${target}`,
    },
    (operation) =>
      operation.step(`compact at ${target}`, () =>
        progress.phase(`Compact at revision ${target}`, () =>
          compactAt(String(target), member.endpoint, credentials),
        ),
      ),
    (value) => ({ outcome: value }),
  );
  const after = await observe();
  return {
    document: {
      kind: 'Compact',
      outcome,
      revision: String(target),
      newest: String(newest),
      members: memberSizes(after.members),
    },
    table: `${outcome === 'already' ? 'compacted there before' : 'compacted'} at revision ${target}\n\n${memberSizeTable(after.members)}`,
    notes: [`the files are as large as before; next: ${coordinator()} defrag`],
  };
}

async function compactAt(
  revision: string,
  endpoint: string,
  credentials: Parameters<typeof withMaintenanceClient>[1],
): Promise<'compacted' | 'already'> {
  try {
    await withMaintenanceClient(endpoint, credentials, (room) => room.compact(revision, compactMsMax));
    return 'compacted';
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    if (error.kind === 'compacted') return 'already';
    throw etcdFailure(
      error,
      `whether the history was compacted at ${revision} is not known`,
      refusals.maybeCompacted({ revision }),
    );
  }
}
