/** Converts changes by other programs to events, and derives the status report from those events. */
import {
  type AgentEvent,
  type DecisionEvidence,
  type RewrittenFile,
  rewrittenSettingsMax,
} from '@etcd-agent/protocol';

export const fileRewrittenRule = 'fileRewritten';
export const rewriteReportWindowMs = 24 * 3_600_000;
/** The protocol limits each evidence value to this length. */
const evidenceCharsMax = 500;
/** A file in another format can parse into arbitrary "names", such as a line of a private key. Those are not reported. */
const settingName = /^(ETCD_|GO)[A-Z0-9_]{1,58}$/;

const outcomes: Record<RewrittenFile['response'], string> = {
  restore: "the agent's version wins",
  override: "the agent's drop-ins override its command and environment",
  block: 'this can start a second etcd, so the agent reverts it unless healing is paused or in watch mode',
};

export type FileChange =
  | {
      readonly kind: 'rewritten' | 'deleted';
      readonly path: string;
      readonly changedMs: number;
      /** Defaults to `restore`. */
      readonly response?: RewrittenFile['response'];
      /** The names of the settings that differ. Set only for a rewritten etcd.conf. */
      readonly settings?: readonly string[];
      /** Identifies this version of etcd.conf; see `confDigest`. */
      readonly digest?: string;
      readonly copy?: string;
    }
  | { readonly kind: 'restored'; readonly path: string; readonly changedMs: number };

export function fileChangeEvent(
  change: FileChange,
): Pick<AgentEvent, 'kind' | 'message'> & { evidence: DecisionEvidence } {
  const { kind, path, changedMs } = change;
  const evidence = { path: path.slice(0, evidenceCharsMax), change: kind, changedMs: Math.floor(changedMs) };
  if (change.kind === 'restored') return { kind: 'done', message: `${path} is restored`, evidence };
  const { settings, digest, copy, response = 'restore' } = change;
  const names = reportableNames(settings ?? []);
  const more = (settings?.length ?? 0) - names.length;
  const list = [...names, ...(more > 0 ? [`${more} not listed`] : [])].join(', ');
  const differences = list === '' ? ' (no effective setting differs)' : ` (settings that differ: ${list})`;
  return {
    kind: 'operator',
    message: [
      `another program ${kind === 'deleted' ? 'deleted' : 'rewrote'} ${path}${settings === undefined ? '' : differences}`,
      outcomes[response],
      ...(copy === undefined ? [] : [`the other version is saved as ${copy}`]),
    ].join('; '),
    evidence: {
      ...evidence,
      response,
      ...(names.length === 0 ? {} : { settings: names.join(' ') }),
      ...(digest === undefined ? {} : { digest }),
      ...(copy === undefined ? {} : { copy: copy.slice(0, evidenceCharsMax) }),
    },
  };
}

function reportableNames(settings: readonly string[]): string[] {
  const names = settings.filter((name) => settingName.test(name)).slice(0, rewrittenSettingsMax);
  while (names.join(' ').length > evidenceCharsMax) names.pop();
  return names;
}

/** The current state of the host, which the event log cannot provide. */
export interface ManagedFilesState {
  /** The start of the reporting window, as an ISO 8601 time in UTC. */
  readonly since: string;
  /** The paths that the agent has yet to restore. */
  readonly unrestored: readonly string[];
  /** Describes the running etcd. Undefined if etcd is not running. */
  readonly running:
    | {
        /** The digest of the etcd.conf that etcd loaded, if its settings differ from the agent's. */
        readonly confDigest: string | undefined;
        /** The paths of the CA files, if etcd loaded different CAs than the agent's. */
        readonly authorities: readonly string[];
        /** The drop-ins. Their content is not recorded when etcd starts, so the start time is used instead. */
        readonly dropIns: readonly string[];
        readonly startedMs: number | undefined;
      }
    | undefined;
}

/** Lists the files that were changed in the last 24 hours, and those with an older change that is still in effect. */
export function rewrittenFiles(events: readonly AgentEvent[], current: ManagedFilesState): RewrittenFile[] {
  const rewriteEvents = events.filter(({ rule }) => rule === fileRewrittenRule);
  const paths = [...new Set(rewriteEvents.map(({ evidence }) => String(evidence?.path)))].sort();
  return paths.flatMap((path) => {
    const history = rewriteEvents.filter(({ evidence }) => evidence?.path === path);
    const changes = history.filter(({ evidence }) => evidence?.change !== 'restored');
    const last = changes.at(-1);
    if (last === undefined) return [];
    const recent = changes.filter(({ at }) => at > current.since);
    const restorePending = current.unrestored.includes(path);
    const restartPending = isLoaded(path, history, current);
    if (recent.length === 0 && !restorePending && !restartPending) return [];
    const copy = last.evidence?.copy;
    return {
      path,
      response: (last.evidence?.response ?? 'restore') as RewrittenFile['response'],
      count: recent.length,
      lastAt: last.at,
      deleted: last.evidence?.change === 'deleted',
      settings: settingsIn([...recent, last]).slice(0, rewrittenSettingsMax),
      copy: typeof copy === 'string' ? copy : null,
      restorePending,
      restartPending,
    };
  });
}

function settingsIn(events: readonly AgentEvent[]): string[] {
  const names = events.flatMap(({ evidence }) => String(evidence?.settings ?? '').split(' '));
  return [...new Set(names)].filter((name) => name !== '').sort();
}

/** Returns true if the running etcd was started with a foreign version of the file. */
function isLoaded(
  path: string,
  history: readonly AgentEvent[],
  { running, unrestored }: ManagedFilesState,
): boolean {
  if (running === undefined) return false;
  if (running.authorities.includes(path)) return true;
  const { startedMs, confDigest } = running;
  if (!running.dropIns.includes(path))
    return confDigest !== undefined && history.some(({ evidence }) => evidence?.digest === confDigest);
  if (startedMs === undefined) return false;
  const atStart = history.findLast(({ evidence }) => Number(evidence?.changedMs) <= startedMs);
  if (atStart === undefined || atStart.evidence?.change === 'restored') return false;
  // After a crash, the agent can restore a drop-in without an event. A restart would then never clear the report.
  return atStart !== history.at(-1) || unrestored.includes(path);
}
