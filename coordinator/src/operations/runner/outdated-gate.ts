/** Keeps a state directory that lacks another directory's changes from making its own. */

import { ignoreErrors } from '@etcd-agent/platform';
import { nextStep, type OutputNote } from '../../base/advice/next-step.js';
import { warning } from '../../base/advice/warning.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { AgentConnections } from '../../cluster/link/connect.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import { refuseLostRace, refuseStaleState, StaleStateFailure } from '../../cluster/specs/publish-specs.js';
import {
  findOutdatedState,
  noteOutdatedState,
  wasFoundOutdated,
} from '../../cluster/state-copies/find-newer.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { StateDir } from '../../store/state/state-dir.js';

/** Returns the refusal of a real run. A dry run gets a warning instead. */
export async function checkOutdatedState(
  { terminal, ignoresNewerCopies }: CommandContext,
  state: StateDir,
  dryRun: boolean,
): Promise<Failure | undefined> {
  const outdated = ignoresNewerCopies ? undefined : await findOutdatedState(state);
  if (outdated === undefined || !dryRun) return outdated;
  for (const note of outdatedStateNotes(outdated)) terminal.show(String(note));
  return undefined;
}

/** Compares the agents' configuration with the record, which also works without the agents' copies of the state. */
export async function checkStaleState(
  { terminal, onlyWarnsIfStale }: CommandContext,
  cluster: Cluster,
  record: ClusterRecord,
  connections: AgentConnections,
): Promise<void> {
  try {
    refuseStaleState(record, connections);
    await refuseLostRace(cluster, record, connections);
  } catch (error) {
    if (!onlyWarnsIfStale || !(error instanceof StaleStateFailure)) throw error;
    if (!wasFoundOutdated()) for (const note of outdatedStateNotes(error)) terminal.show(String(note));
    noteOutdatedState();
  }
}

/** For a command that may also create the state directory. */
export async function refuseOutdatedState(context: CommandContext, dryRun: boolean): Promise<void> {
  const state = await StateDir.open(context.stateDir).catch(ignoreErrors(Failure));
  const outdated = state && (await checkOutdatedState(context, state, dryRun));
  if (outdated !== undefined) throw outdated;
}

export function outdatedStateNotes({ parts }: Failure): OutputNote[] {
  return [warning('existing', parts.what), ...(parts.next === undefined ? [] : [nextStep(parts.next)])];
}
