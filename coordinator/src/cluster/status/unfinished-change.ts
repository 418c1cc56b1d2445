/** Detects an interrupted change that the operator still needs to finish. */

import { applyCommand, suggestedBootstrapCommand } from '../../base/advice/apply-commands.js';
import { interruptedChange, runningCommand } from '../../store/audit/audit-log.js';
import { loggedActions } from '../../store/audit/logged-actions.js';
import { readRotation } from '../../store/ca/rotation-record.js';
import { unfinishedMigration } from '../../store/state/migration-record.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { readLostClusterRecord } from '../record/bootstrapped-record.js';
import { readClusterRecord } from '../record/open-cluster.js';
import { describeUnfinishedOperation } from '../record/unfinished-restore.js';
import { resumeCaRotationAdvice } from './security/rotation.js';

export interface UnfinishedChange {
  readonly action: string;
  /** The command that finishes the change. */
  readonly next: string;
}

/**
 * Actions to ignore when searching the audit log for an interrupted change. Restores and CA rotations track their own
 * progress. `auth` has nothing to resume, because it toggles authentication in a single etcd call.
 */
const notResumedFromLog: readonly string[] = [
  loggedActions.restore,
  loggedActions.restoreUndo,
  loggedActions.recover,
  loggedActions.rotateCa,
  loggedActions.rotateCaFinish,
  loggedActions.rotateCaAbort,
  loggedActions.authEnable,
  loggedActions.authDisable,
];

/**
 * Returns the interrupted operation, if any. Always returns undefined while another command is running, because an
 * operation in progress looks the same as an interrupted one.
 */
export async function unfinishedChange(state: StateDir): Promise<UnfinishedChange | undefined> {
  if ((await runningCommand(state)) !== undefined) return undefined;
  const found = await firstUnfinishedChange(state);
  // Check again for a running command, in case one started while we were reading the state directory.
  return found === undefined || (await runningCommand(state)) !== undefined ? undefined : found;
}

/**
 * Whether the interruption left the cluster partly changed. Only an operator can finish such a change. Other commands,
 * such as a killed `restart`, leave a consistent cluster.
 */
export function isPartlyApplied({ action }: UnfinishedChange, record: ClusterRecord | undefined): boolean {
  const { underWay, moving = [], rollout = [] } = record ?? {};
  return action === loggedActions.rotateCa || underWay !== undefined || moving.length + rollout.length > 0;
}

/** The sources are in order of precedence: each one's command also finishes, or must precede, the work of the later ones. */
async function firstUnfinishedChange(state: StateDir): Promise<UnfinishedChange | undefined> {
  const [record, killed] = await Promise.all([readClusterRecord(state), interruptedChange(state)]);
  return (
    (await migrationOf(state, record, killed)) ??
    (await operationOf(state, record)) ??
    loggedCommandOf(killed) ??
    (await recordedChangeOf(state, record)) ??
    (await rotationOf(state))
  );
}

type KilledCommand = Awaited<ReturnType<typeof interruptedChange>>;

/** `restore --resume` would finish only the restore of a migration, and not the comparison that follows it. */
async function migrationOf(
  state: StateDir,
  record: ClusterRecord | undefined,
  killed: KilledCommand,
): Promise<UnfinishedChange | undefined> {
  const migration = record && (await unfinishedMigration(state, record));
  const wasKilledEarly = killed?.action === loggedActions.migrate && record?.underWay === undefined;
  if (migration === undefined && !wasKilledEarly) return undefined;
  // The command is not stored, because it may contain a password.
  const next =
    'run the same migrate command again to finish the migration and compare the keys with the source';
  return { action: 'migrate', next };
}

async function operationOf(
  state: StateDir,
  record: ClusterRecord | undefined,
): Promise<UnfinishedChange | undefined> {
  const operation = await describeUnfinishedOperation(state, record);
  return record?.underWay && operation && { action: record.underWay.kind, next: operation.resume };
}

function loggedCommandOf(killed: KilledCommand): UnfinishedChange | undefined {
  if (killed?.resume === undefined || notResumedFromLog.includes(killed.action)) return undefined;
  return { action: killed.action, next: killed.resume };
}

/** Finds a bootstrap or an `apply` that the audit log does not show. */
async function recordedChangeOf(
  state: StateDir,
  record: ClusterRecord | undefined,
): Promise<UnfinishedChange | undefined> {
  if (record === undefined) return undefined;
  if (record.completedAt === undefined)
    return {
      action: 'bootstrap',
      next: suggestedBootstrapCommand((await readLostClusterRecord(state)) !== undefined),
    };
  const { moving = [], rollout = [] } = record;
  if (moving.length + rollout.length === 0) return undefined;
  // To roll back the change, the operator has to apply the previous topology. Suggest the copy in the state directory,
  // unless it already contains a node's new address.
  const file = (moving.length === 0 && (await storedTopologyFile(state))) || 'PREVIOUS_FILE';
  return {
    action: 'apply',
    next: `${applyCommand(file)}   # rolls back; apply the edited file instead to resume`,
  };
}

async function rotationOf(state: StateDir): Promise<UnfinishedChange | undefined> {
  const [next] = resumeCaRotationAdvice(await readRotation(state));
  return next === undefined ? undefined : { action: loggedActions.rotateCa, next };
}

/** Returns the state directory's copy of the topology, unless it references other files by relative path. */
export async function storedTopologyFile(state: StateDir): Promise<string | undefined> {
  return (await state.names('cfssl')).length === 0 ? state.file('cluster.yaml') : undefined;
}
