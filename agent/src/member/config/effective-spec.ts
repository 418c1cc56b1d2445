/**
 * Applies two local overrides to the member spec (this node's configuration, as sent by the coordinator):
 * - Member ID. The spec contains the ID assigned at bootstrap, but the member gets a new ID each time it is repaired.
 *   The new ID is read from the repair journal while the repair runs, and from the stored healing state afterward.
 * - etcd settings. If a configuration change was rolled back, the last known good settings are used.
 */
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import type { RepairJournal } from '../../host/state/repair-journal.js';
import type { ConfigTrial } from '../../host/state/store.js';

/**
 * Returns the stored member spec, updated to use the current member ID and etcd settings. Returns undefined if there is
 * no spec yet.
 */
export async function effectiveSpec({
  store,
  heal,
}: Pick<AgentHost, 'store' | 'heal'>): Promise<MemberSpec | undefined> {
  const [spec, trial, memory, journal] = await Promise.all([
    store.spec(),
    store.trial(),
    heal.read(),
    heal.journal(),
  ]);
  return spec === undefined ? undefined : withMember(withRollback(spec, trial), memory.member, journal);
}

function withRollback(spec: MemberSpec, trial: ConfigTrial | undefined): MemberSpec {
  if (trial === undefined || trial.stage === 'pending') return spec;
  const cached = rolledBack.get(spec);
  if (cached?.good === trial.good) return cached.spec;
  const peerURLs = trial.good.initialAdvertisePeerURLs;
  const reverted = {
    ...spec,
    etcd: { ...trial.good, version: spec.etcd.version },
    initialCluster: spec.initialCluster.map((each) =>
      each.name === spec.node ? { ...each, peerURLs } : each,
    ),
  };
  rolledBack.set(spec, { good: trial.good, spec: reverted });
  return reverted;
}

/**
 * Caches the result of `withRollback`. The same inputs must yield the same object, because callers use that object as a
 * cache key.
 */
const rolledBack = new WeakMap<
  MemberSpec,
  { readonly good: ConfigTrial['good']; readonly spec: MemberSpec }
>();

function withMember(
  spec: MemberSpec,
  member: { readonly bootstrapId: string; readonly memberId: string } | undefined,
  journal: RepairJournal | undefined,
): MemberSpec {
  const { bootstrapId } = spec.cluster;
  const joining = journal?.bootstrapId === bootstrapId ? journal.newId : undefined;
  const known = member?.bootstrapId === bootstrapId ? member.memberId : undefined;
  const memberId = joining ?? known ?? spec.memberId;
  if (memberId === spec.memberId) return spec;
  let changed = withIds.get(spec);
  if (changed?.memberId !== memberId) {
    changed = { ...spec, memberId };
    withIds.set(spec, changed);
  }
  return changed;
}

/** Caches the result of overriding a spec's member ID, so that repeated calls return the same object. */
const withIds = new WeakMap<MemberSpec, MemberSpec>();
