/**
 * Brings a state directory up to date, first from the copies of the state and then from the agents' member specs. The
 * cluster itself is not modified.
 */

import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { FailedAgent } from '../../../cluster/agents/query-agents.js';
import { readCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { checkRecords } from '../../../cluster/state-check/check-records.js';
import { decryptCopy } from '../../../cluster/state-copies/read-copy.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { readBackupReceipt, saveBackupReceipt } from '../../../store/state/backup-receipt.js';
import { DamagedStateFailure } from '../../../store/state/damaged-file.js';
import { MemoryStateDir } from '../../../store/state/memory-state.js';
import {
  type ComparedCopy,
  type FoundCopy,
  haveSameCas,
  type PullPolicy,
  planPull,
  planPush,
  planReturn,
} from '../../../store/state/plan/plan-sync.js';
import {
  configurationOf,
  extendHistory,
  historyOf,
  withHistory,
} from '../../../store/state/plan/state-history.js';
import { certificateListFiles, stateDigest, userFilePattern } from '../../../store/state/state-digest.js';
import { StateDir } from '../../../store/state/state-dir.js';
import type { StateFiles } from '../../../store/state/state-encryption.js';
import { readDigestedFiles, replaceStateFiles } from '../../../store/state/state-files.js';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import { readTopology } from '../../../store/topology/read.js';
import { declinedFailure, runChange } from '../../runner/run-change.js';
import { tryReadBucketCopy } from '../bucket/bucket-copy.js';
import { applyAgentSpecs } from './apply-specs.js';
import { addedPrograms, describeChanges, describeConflict } from './describe-changes.js';
import { type AgentSpecs, readAgentSpecs, readUnpinnedCopies } from './read-specs.js';
import { lacksRunningCas } from './running-cas.js';

export interface StateRefreshRequest {
  /**
   * A topology file with the agents' current addresses, for reaching the agents when all stored addresses are out of
   * date.
   */
  readonly file?: string | undefined;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  /** Resolves a conflict in favor of the copy. */
  readonly discardLocal?: boolean;
  /**
   * The copies to use; the default is `all`. `agents` omits the bucket, `unattended` also omits anything that needs a
   * confirmation, and `none` leaves only the member specs.
   */
  readonly copies?: 'all' | 'agents' | 'unattended' | 'none';
  /** A file that is imported into the existing directory. */
  readonly imported?: FoundCopy;
}

export interface StateRefreshResult {
  readonly generation: number;
  /** Whether the agents had newer information than the state directory. */
  readonly newer: boolean;
  readonly changes: readonly string[];
  readonly responded: number;
  readonly silent: readonly FailedAgent[];
  /** The copies that still have changes that the directory lacks. */
  readonly newerCopies: readonly ComparedCopy[];
  /** What each side of those has. */
  readonly conflict: readonly string[];
  /** False if the cluster's CAs rule out the choice of this directory's configuration. */
  readonly mayKeepLocal: boolean;
  /** False if the directory's own key opens `newerCopyFile`. */
  readonly needsRecoveryFile: boolean;
  /** Whether a copy was read, so that everything was refreshed and not only the member specs. */
  readonly hasCopy: boolean;
  /** Whether a copy lacks changes that the directory has. */
  readonly isAhead: boolean;
  readonly hasNewTopology: boolean;
  /** The directory that keeps the replaced files. */
  readonly previousFiles: string | undefined;
  readonly notes: readonly string[];
}

/** Receives a copy that needs another recovery file, so that its import needs no access to a node. */
export const newerCopyFile = 'newer.state';

export async function refreshState(
  context: CommandContext,
  request: StateRefreshRequest,
): Promise<StateRefreshResult> {
  const outcome = await runChange(
    { ...context, ignoresNewerCopies: true },
    {
      action: loggedActions.stateRefresh,
      interruptsMembers: false,
      excludesMaintenance: false,
      duringAdoption: 'allowed',
      observe: () =>
        context.progress.phase('Read the cluster configuration from the agents', () =>
          observe(context.stateDir, request),
        ),
      plan: ({ next }) => next,
      outline: (_, { changes, programs, discardsLocal }) => ({
        steps: [...changes, ...programs.map((program) => `new program: ${program}`)],
        confirmation: confirmationOf(programs, discardsLocal),
      }),
      execute: (next, { state, local }, { step }) =>
        step('update the state directory', () => replaceStateFiles(state, local, next)),
    },
    request,
  );
  if (outcome.kind === 'declined') throw declinedFailure();
  const { state, facts, backedUp } = outcome.observed;
  if (backedUp !== undefined && !request.dryRun)
    await saveBackupReceipt(state, { ...(await readBackupReceipt(state)), sha256: backedUp });
  const needsRecoveryFile = request.dryRun
    ? true
    : await keepUnreadableCopy(state, facts.newerCopies, facts.responded > 0);
  return {
    ...facts,
    needsRecoveryFile,
    newer: outcome.steps.length > 0,
    changes: outcome.steps,
    previousFiles: outcome.kind === 'done' ? outcome.result : undefined,
    notes: outcome.notes,
  };
}

/** Returns false if the file already has those changes, because `backup init --rotate` saved them under the new key. */
async function keepUnreadableCopy(
  state: StateDir,
  newer: readonly ComparedCopy[],
  isComplete: boolean,
): Promise<boolean> {
  const saved = await state.text(newerCopyFile);
  const files = saved === undefined ? undefined : await decryptCopy(saved, state);
  const found = files && { holder: newerCopyFile, copy: { kind: 'decrypted', files, text: '' } as const };
  if (found && planPush(await readDigestedFiles(state), [found]).newer.length > 0) return false;
  const unreadable = newer.find(({ copy }) => copy.kind === 'unreadable')?.copy;
  if (unreadable?.kind === 'unreadable') await state.write(unreadable.text, newerCopyFile);
  else if (saved !== undefined && isComplete) await state.remove(newerCopyFile);
  return true;
}

function confirmationOf(programs: readonly string[], discardsLocal: boolean) {
  if (programs.length > 0)
    return {
      question: 'Later commands and the daily timer will run the new program on this host. Accept it?',
    };
  return discardsLocal ? { question: "Replace this directory's configuration with the copy's?" } : undefined;
}

/** Works on files in memory, so that a dry run sees the same result as a real one. */
async function observe(stateDir: string, request: StateRefreshRequest) {
  const state = await StateDir.open(stateDir);
  const local = await readDigestedFiles(state);
  const now = new Date().toISOString();
  const policy = request.discardLocal ? 'preferCopy' : 'merge';
  const pull = (found: readonly FoundCopy[], chosen: PullPolicy = policy) => {
    if (found.some(({ copy }) => copy.kind === 'decrypted')) refuseDamagedLists(state, local);
    return planPull(local, found, chosen, now);
  };
  const { agents, backup, found } = await readSources(state, request, (some) => pull(some).files);
  const merge = pull(found, 'merge');
  const named = request.imported?.copy;
  // Without a conflict to resolve, `--discard-local` can only mean a return to the imported file.
  const isReturn =
    request.discardLocal &&
    merge.unresolved.length === 0 &&
    named?.kind === 'decrypted' &&
    planPush(local, [request.imported!]).compared[0]?.relation === 'ahead';
  const proposed = isReturn ? { ...merge, files: planReturn(merge.files, named.files, now) } : pull(found);
  const programs = await addedPrograms(local, proposed.files);
  const isHeldBack = programs.length > 0 && request.copies === 'unattended';
  const { files: pulled, unresolved } = isHeldBack ? pull(found, 'certificatesOnly') : proposed;
  const discardsLocal = policy === 'preferCopy' && stateDigest(merge.files) !== stateDigest(pulled);
  const draft = new MemoryStateDir(state.path, pulled);
  if (discardsLocal && !haveSameCas(local, pulled) && (await lacksRunningCas(await readCluster(draft))))
    throw new Failure({
      exit: 'refused',
      what: 'the cluster uses newer CAs than that copy',
      next: `${coordinator()} backup state --discard-newer   # keeps this directory's configuration`,
    });
  const hasOtherCas = unresolved.some(
    ({ copy }) => copy.kind === 'decrypted' && !haveSameCas(local, copy.files),
  );
  await applyAgentSpecs(await readCluster(draft), agents);
  const next = withDerivedVersion(pulled, await readDigestedFiles(draft));
  const copies = found.filter(({ copy }) => copy.kind === 'known' || copy.kind === 'decrypted');
  const destinations = planPush(
    pulled,
    copies.filter((each) => each !== request.imported),
  );
  const merged = unresolved.some(({ holder }) => holder === backup?.holder) ? undefined : backup?.copy;
  return {
    state,
    local,
    next,
    programs: isHeldBack ? [] : programs,
    changes: await describeChanges(local, next),
    discardsLocal,
    /** The digest of the bucket's backup, once the directory has its changes. */
    backedUp: merged?.kind === 'decrypted' ? stateDigest(merged.files) : undefined,
    facts: {
      generation: (await readClusterRecord(draft))?.generation ?? 0,
      responded: agents.responses.size,
      silent: agents.unreachable,
      newerCopies: unresolved,
      conflict: await describeConflict(pulled, unresolved),
      mayKeepLocal: !(hasOtherCas && (await lacksRunningCas(await readCluster(state)))),
      hasCopy: copies.length > 0,
      isAhead: unresolved.length === 0 && destinations.compared.some(({ relation }) => relation !== 'same'),
      hasNewTopology: local['cluster.yaml'] !== next['cluster.yaml'],
    },
  };
}

/** An import or the bucket may have the key or the credentials that the agents now require. */
async function readSources(
  state: StateDir,
  { file, imported, copies = 'all' }: StateRefreshRequest,
  pull: (found: readonly FoundCopy[]) => StateFiles,
) {
  const given = imported === undefined ? [] : [imported];
  const query = async (found: readonly FoundCopy[]): Promise<AgentSpecs> => {
    const cluster = await readCluster(new MemoryStateDir(state.path, pull(found)));
    const start = file === undefined ? cluster.nodeAddresses : nodeAddressesOf(readTopology(file).topology);
    return readAgentSpecs(cluster, start, copies !== 'none');
  };
  const [first, bucket] = await Promise.all([
    query(given),
    copies === 'all' ? readCluster(state).then(tryReadBucketCopy) : [],
  ]);
  const silent = first.unreachable.map(({ nodeAddress }) => nodeAddress);
  const ofNewHosts =
    file !== undefined && first.responses.size === 0
      ? await readUnpinnedCopies(await readCluster(state), silent)
      : [];
  const hasNewerBackup =
    first.responses.size === 0 && [...ofNewHosts, ...bucket].some(({ copy }) => copy.kind === 'decrypted');
  const agents = hasNewerBackup ? await query([...given, ...ofNewHosts, ...bucket]) : first;
  const held = [...agents.responses.values()]
    .flatMap(({ stateCopy }) => stateCopy ?? [])
    .sort((a, b) => a.holder.localeCompare(b.holder));
  const backup = [...bucket, ...given].find(({ holder }) => holder.startsWith('s3:'));
  return { agents, backup, found: [...given, ...held, ...bucket] };
}

/**
 * The specs are newer than every copy while another directory's command runs. Its record will be more complete, so the
 * changes that follow from the specs do not count as a change of the configuration here.
 */
function withDerivedVersion(pulled: StateFiles, derived: StateFiles): StateFiles {
  if (stateDigest(pulled) === stateDigest(derived)) return pulled;
  const history = historyOf(pulled);
  return withHistory(derived, extendHistory(history, derived, configurationOf(history)));
}

function refuseDamagedLists(state: StateDir, files: StateFiles): void {
  const lists: readonly string[] = Object.values(certificateListFiles);
  const damaged = checkRecords(files).filter(
    ({ path }) => lists.includes(path) || userFilePattern.test(path),
  );
  if (damaged.length > 0) throw new DamagedStateFailure(state.path, damaged);
}
