/**
 * The parts of a takeover that differ if this agent already runs the member for a lost coordinator. The previous
 * configuration then includes the agent's own spec and certificates, and etcd never runs without its start conditions.
 */
import { join } from 'node:path';
import type { MemberSpec, TakeoverCheck } from '@etcd-agent/protocol';
import { awaitsCoordinatorTakeover } from '../certificates/replaced-coordinator.js';
import type { AgentHost } from '../host/agent-host.js';
import { effectiveSpec } from '../member/config/effective-spec.js';
import { gracefulStopMsMax } from '../member/service/stop-deadlines.js';
import {
  readTakeoverJournal,
  removeTakeoverJournal,
  saveTakeoverJournal,
  type TakeoverJournal,
} from './journal.js';
import { restorePath } from './saved-paths.js';
import type { AdoptionSystem } from './system.js';

/** Returns the previous coordinator's spec, if the agent has been re-enrolled and still uses it. */
export async function previousSpec(host: AgentHost): Promise<MemberSpec | undefined> {
  const [spec, identity] = await Promise.all([effectiveSpec(host), host.store.identity()]);
  return spec && identity && (await awaitsCoordinatorTakeover(host, spec, identity)) ? spec : undefined;
}

/** Like `readTakeoverJournal`, but ignores a takeover that the previous coordinator completed. */
export async function currentTakeover(host: AgentHost): Promise<TakeoverJournal | undefined> {
  const journal = await readTakeoverJournal(host);
  const isComplete = journal?.stage === 'taken' || journal?.stage === 'finished';
  return isComplete && (await previousSpec(host)) !== undefined ? undefined : journal;
}

export async function managedMemberProblems(
  host: AgentHost,
  spec: MemberSpec,
): Promise<TakeoverCheck['problems']> {
  if (spec.hold !== undefined)
    return [
      {
        why: `the previous coordinator did not finish operation ${spec.hold.id}`,
        fix: 'Copy the data into a new cluster with the migrate command.',
      },
    ];
  const isRepairing = (await host.heal.journal())?.bootstrapId === spec.cluster.bootstrapId;
  return isRepairing
    ? [{ why: 'its member is being repaired', fix: 'Wait until the repair has finished.' }]
    : [];
}

/** The state files that a takeover replaces. The healing state is not one of them, because it describes the data. */
export async function managedStatePaths({ files, paths }: AgentHost): Promise<string[]> {
  const inside = async (directory: string) =>
    (await files.list(directory)).map((name) => join(directory, name));
  return [
    ...[paths.spec, paths.dataDirRecord, paths.trial],
    ...(await inside(paths.certificatesDir)),
    ...(await inside(paths.keysDir)),
  ];
}

/** Restores the previous coordinator's configuration. Safe to repeat. */
export async function restoreManagedMember(
  host: AgentHost,
  system: AdoptionSystem,
  journal: TakeoverJournal,
): Promise<void> {
  const { services, store } = host;
  await saveTakeoverJournal(host, { ...journal, stage: 'undoing' });
  await services.stop(gracefulStopMsMax);
  try {
    for (const each of journal.saved.toReversed()) await restorePath(host, each);
  } finally {
    store.dropCache();
  }
  await system.reload();
  // The start conditions defer this request until the healing loop has verified the disk.
  await services.start();
  await removeTakeoverJournal(host);
}
