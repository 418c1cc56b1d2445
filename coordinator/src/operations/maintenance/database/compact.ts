/** Compacts the key history on every member. */

import { EtcdError, timeoutMsForSize } from '@etcd-agent/etcd';
import { observeUntil } from '@etcd-agent/platform';
import { dbLoadMsPerByte } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { system } from '../../../base/system.js';
import { etcdFailure } from '../../../cluster/members/etcd-failure.js';
import { MemberClients } from '../../../cluster/members/member-clients.js';
import { withMaintenanceClient } from '../../../cluster/members/observe-members.js';
import type { ClusterState, MemberState } from '../../../cluster/members/plan/member-states.js';
import { hasNoSpaceAlarm, memberSizes } from '../../../cluster/members/plan/member-states.js';
import type { MaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { openDatabaseContext, pickHealthyMember } from '../../../cluster/record/open-maintenance.js';
import type { Change } from '../../runner/change.js';

export interface CompactRequest {
  /** The revision to compact at, as a decimal string. Defaults to the latest revision minus `keep`. */
  readonly revision: string | undefined;
  readonly keep: number;
}

interface Observed extends MaintenanceContext {
  readonly state: ClusterState;
  readonly endpoint: string;
  readonly newest: bigint;
}

interface Compacted {
  readonly outcome: 'compacted' | 'already';
  readonly members: readonly MemberState[];
}

/** Builds the `coordinator compact` operation. The plan consists only of the target revision. */
export function compactChange(
  { stateDir, progress }: CommandContext,
  { revision, keep }: CompactRequest,
): Change<Observed, string, Compacted> {
  // Read the latest revision only once, so that writes made while the confirmation prompt is open do not change the
  // plan.
  let newest: bigint | undefined;
  return {
    action: 'compact',
    interruptsMembers: false,
    excludesMaintenance: true,
    duringAdoption: 'onceTaken',
    endsOutage: ({ state }) => hasNoSpaceAlarm(state),
    async observe() {
      const maintenance = await openDatabaseContext(stateDir);
      const state = await maintenance.observe();
      const { node, endpoint } = pickHealthyMember(state);
      newest ??= await new MemberClients(state.members, maintenance.credentials).newestRevision(node);
      return { ...maintenance, state, endpoint, newest };
    },
    plan({ newest }) {
      const target = revision === undefined ? newest - BigInt(keep) : BigInt(revision);
      if (target < 1n || target > newest)
        throw new Failure({
          exit: 'usage',
          what: `revision ${target} is not between 1 and the latest revision (${newest})`,
          next: `${coordinator()} compact, optionally with --revision N`,
        });
      return String(target);
    },
    outline: (target, { cluster, state, newest }) => ({
      steps: [`compact at revision ${target}`],
      confirmation: {
        question: `Discard the history of ${cluster.topology.name} before revision ${target} (the latest is ${newest})? Watches on older revisions will be canceled.`,
      },
      before: { newest: String(newest), members: memberSizes(state.members) },
      resume: `${coordinator()} compact --revision ${target}`,
    }),
    async execute(target, { endpoint, credentials, observe, state }, operation) {
      const fileBytes = Math.max(...state.members.map((member) => member.fileBytes ?? 0));
      const outcome = await operation.step(`compact at ${target}`, () =>
        progress.phase(`Compact at revision ${target}`, () =>
          compactAt(target, endpoint, credentials, timeoutMsForSize(fileBytes)),
        ),
      );
      // The other members compact in the background, and may not respond meanwhile.
      const responding = ({ members }: ClusterState) => members.filter(({ responds }) => responds).length;
      const { clock } = system;
      const schedule = { clock, everyMs: 500, untilMs: clock.monotonicMs() + fileBytes * dbLoadMsPerByte };
      const { members } = await progress.phase('Wait for the members', () =>
        observeUntil(observe, (current) => responding(current) >= responding(state), schedule),
      );
      return { outcome, members };
    },
    audit: ({ outcome }) => ({ after: { outcome } }),
  };
}

async function compactAt(
  revision: string,
  endpoint: string,
  credentials: Parameters<typeof withMaintenanceClient>[1],
  timeoutMs: number,
): Promise<'compacted' | 'already'> {
  try {
    await withMaintenanceClient(endpoint, credentials, (client) => client.compact(revision, timeoutMs));
    return 'compacted';
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    if (error.kind === 'compacted') return 'already';
    throw etcdFailure(error, `cannot determine whether compaction at revision ${revision} succeeded`, {
      next: `${coordinator()} compact --revision ${revision}   # safe to repeat`,
    });
  }
}
