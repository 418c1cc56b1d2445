/** Evaluates the table of known conflicts for a cluster, or for a change to it. */
import type { PatroniMember, PatroniSearch, RunningPatroni } from '@etcd-agent/etcd';
import { rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import { type Override, refuseHarm, type Warning, warning } from '../../../base/advice/warning.js';
import { type EtcdChange, type KnownConflict, knownConflicts } from './known-conflicts.js';
import { patronictlHint, runsPatronictl, summarizeClusters, withPatronictlHint } from './patronictl.js';

export interface PatroniConflict {
  readonly id: keyof typeof knownConflicts | 'unreadable';
  /** A conflict `blocks` a change that creates it, or that needs a pause which a cluster lacks. */
  readonly severity: 'blocks' | 'warning' | 'note';
  /** Names the affected members. */
  readonly message: string;
  readonly before: readonly string[];
  readonly after: readonly string[];
}

/** Returns the conflicts that exist after the change. */
export function findPatroniConflicts(search: PatroniSearch, change: EtcdChange): PatroniConflict[] {
  const ids = Object.keys(knownConflicts) as (keyof typeof knownConflicts)[];
  const conflicts = ids.flatMap((id): PatroniConflict[] => {
    const known: KnownConflict = knownConflicts[id];
    const isAffected = (member: PatroniMember): boolean => known.affects?.(member) ?? true;
    const clusters = search.clusters
      .filter((cluster) => known.applies(change, cluster))
      .map((cluster) => ({ ...cluster, members: cluster.members.filter(isAffected) }))
      .filter(({ members }) => members.length > 0);
    if (clusters.length === 0) return [];
    const lacksPause = known.needsPause?.(change) === true && clusters.some(({ isPaused }) => !isPaused);
    const unchanged = { before: change.before, after: change.before };
    const isCreated = known.blocksIfNew === true && clusters.some((each) => !known.applies(unchanged, each));
    return [
      {
        id,
        severity: lacksPause || isCreated ? 'blocks' : known.severity,
        message: `${summarizeClusters(clusters.map(describeCluster), '; ')}: ${known.text}`,
        before: known.before(clusters, change),
        after: known.after?.(clusters, change) ?? [],
      },
    ];
  });
  const isAuthUnknown = search.clusters.length > 0 && change.after.authentication === 'unknown';
  const problem = search.problem ?? (isAuthUnknown ? 'the authentication settings cannot be read' : null);
  if (problem === null) return conflicts;
  const message = `the search for conflicts with Patroni is incomplete, because ${problem}; if you run Patroni, see docs/guides/patroni.md#known-conflicts`;
  return [...conflicts, { id: 'unreadable', severity: 'warning', message, before: [], after: [] }];
}

/** Like {@link findPatroniConflicts}, but omits the notes, which the change does not cause. */
export function findConflictsOfChange(search: PatroniSearch, change: EtcdChange): PatroniConflict[] {
  return findPatroniConflicts(search, change).filter(({ severity }) => severity !== 'note');
}

export function disconnectOverride(isGiven: boolean, effect: string): Override {
  return { flag: '--disconnect-clients', isGiven, effect };
}

/**
 * Refuses a change that a conflict blocks, with every step in order. Otherwise, returns one warning for each conflict.
 *
 * @param disconnectClients the value of `--disconnect-clients`, or `emergency` for a repair, which is never refused
 * @param advice `hints` are shell comments that precede the steps, and `redirection` ends the repeated command
 */
export function guardPatroniConflicts(
  conflicts: readonly PatroniConflict[],
  disconnectClients: boolean | 'emergency',
  { hints = [], redirection }: { readonly hints?: readonly string[]; readonly redirection?: string } = {},
): Warning[] {
  if (disconnectClients !== 'emergency' && conflicts.some(({ severity }) => severity === 'blocks'))
    refuseHarm(
      {
        what: 'this change can demote a PostgreSQL primary, or keep Patroni from starting',
        where: conflicts.map(({ message }) => message),
        next: [...hints, ...stepsAroundChange(conflicts, redirection)].join('\n'),
      },
      disconnectOverride(disconnectClients, 'accepts that risk'),
    );
  return conflicts.map((conflict) => {
    const text = describeConflict(conflict);
    if (conflict.severity === 'blocks')
      return warning(disconnectClients === 'emergency' ? 'emergency' : 'requested', text);
    // Patroni's own file cannot be read from here. The other conflicts predate the change, or a pause covers them.
    return warning(['unreadable', 'loginWhileDisabled'].includes(conflict.id) ? 'unknown' : 'existing', text);
  });
}

/** patronictl fails to pause or resume a cluster twice, so the conflicts that last until after the change share a pause. */
export function stepsAroundChange(conflicts: readonly PatroniConflict[], redirection = ''): string[] {
  const separate = conflicts.filter(({ after }) => after.length === 0);
  const lasting = conflicts.filter(({ after }) => after.length > 0);
  // Nothing in etcd shows that use_proxies is set, so only the operator can confirm it.
  const needsOverride = conflicts.some(
    ({ id, severity }) => id === 'memberListWithoutLogin' && severity === 'blocks',
  );
  return withPatronictlHint([
    ...separate.flatMap(({ before }) => before),
    ...new Set(lasting.flatMap(({ before }) => before)),
    `${rerunCommandWithoutDryRun()}${needsOverride ? ' --disconnect-clients' : ''}${redirection}`,
    ...stepsAfterChange(conflicts),
  ]);
}

/** Keeps the last of equal steps, so that a cluster resumes after all its other steps. */
export function stepsAfterChange(conflicts: readonly PatroniConflict[]): string[] {
  return conflicts.flatMap(({ after }) => after).filter((step, at, all) => all.lastIndexOf(step) === at);
}

/** Returns the text of a warning in a plan, without the `warning:` label. */
export function describeConflict({
  message,
  before,
  after,
}: Pick<PatroniConflict, 'message' | 'before' | 'after'>): string {
  const section = (title: string, steps: readonly string[]): string[] =>
    steps.length === 0 ? [] : [`  ${title}:`, ...steps.map((step) => `    ${step}`)];
  const hint = [...before, ...after].some(runsPatronictl) ? [`  ${patronictlHint}`] : [];
  return [message, ...section('before this change', before), ...section('after it', after), ...hint].join(
    '\n',
  );
}

export function describeCluster({ prefix, members }: RunningPatroni): string {
  const names = members.map(({ name, version }) => `${name} ${version ?? 'of unknown version'}`);
  return `Patroni cluster ${prefix} (${names.join(', ')})`;
}
