/** Evaluates the table of known conflicts for a cluster, or for a change to it. */
import type { PatroniMember, PatroniSearch, RunningPatroni } from './facts.js';
import { type EtcdChange, type KnownConflict, knownConflicts } from './known-conflicts.js';
import { patronictlHint, runsPatronictl, summarizeClusters } from './patronictl.js';

export interface PatroniConflict {
  readonly id: keyof typeof knownConflicts | 'unreadable';
  /** Only a certain conflict with a cluster that is not paused `blocks` the change. */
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
    const isUnpaused = clusters.some(({ isPaused }) => !isPaused);
    const ifCertain = isUnpaused ? 'blocks' : 'warning';
    return [
      {
        id,
        severity: known.severity === 'certain' ? ifCertain : known.severity,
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

/** Like {@link findPatroniConflicts}, but omits the notes that the change does not cause. */
export function findConflictsOfChange(search: PatroniSearch, change: EtcdChange): PatroniConflict[] {
  const existing = findPatroniConflicts(search, { before: change.before, after: change.before });
  return findPatroniConflicts(search, change).filter(
    ({ severity, message }) => severity !== 'note' || !existing.some((each) => each.message === message),
  );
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

function describeCluster({ prefix, members }: RunningPatroni): string {
  const names = members.map(({ name, version }) => `${name} ${version ?? 'of unknown version'}`);
  return `Patroni cluster ${prefix} (${names.join(', ')})`;
}
