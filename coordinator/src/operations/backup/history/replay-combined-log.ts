/** Reaches a point that no single archive does, by combining the archives and WALs of all hosts. */

import type { salvage } from '@etcd-agent/etcd';
import { type AgentMethods, isArchiveDegraded, type RpcResult } from '@etcd-agent/protocol';
import { type Warning, warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { collectAnswers } from '../../../cluster/agents/optional-query.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { forgetOnHost, salvageOnHosts } from '../salvage/salvage-on-hosts.js';
import { type HostSurvey, surveyHosts } from '../salvage/survey-hosts.js';
import { type KeyFilter, keySelectionOf } from '../snapshots/sources/snapshot-source.js';
import { logEndWarnings, planCombinedLog } from './plan/combined-log.js';
import {
  type ArchiveRange,
  newestRevision,
  type RecoveryTarget,
  rangeStartsByTarget,
} from './plan/recovery-windows.js';

export interface ReplayedSnapshot extends RpcResult<AgentMethods, 'history.replayAndKeep'> {
  readonly link: NodeLink;
  /** The argument that selects the base snapshot. */
  readonly base: string;
  readonly point: RecoveryTarget;
  /** Doubts about the history or the point, which the plan must show. */
  readonly warnings?: readonly Warning[];
  /** The number of applied WAL entries that are not known to be committed. */
  readonly uncommitted?: number;
  /** Set if the hosts continued the bucket's log, so that only `end` selects this state. */
  readonly isBeyondBucket?: boolean;
}

type CombinedReplay = ReplayedSnapshot | { readonly problems: readonly string[] };

/** @param ranges name the snapshots that the replay may start from */
export async function replayCombinedLog(
  context: CommandContext,
  links: readonly NodeLink[],
  ranges: readonly ArchiveRange[],
  point: RecoveryTarget,
  filter: KeyFilter,
): Promise<CombinedReplay> {
  const starts = ranges.filter((range) => rangeStartsByTarget(range, point));
  if (starts[0] === undefined) return { problems: [] };
  const survey = await surveyHosts(context, links, starts[0].history, { withDatabases: false });
  const bases = survey.sources.bases.filter((base) =>
    starts.some(({ where, name }) => where === base.owner && name === base.name),
  );
  const replayed = await replayFrom(context, survey, bases, point, filter);
  if ('problems' in replayed || point.target !== 'end') return replayed;
  if (replayed.revision < newestRevision(ranges)) {
    await forgetOnHost(replayed.link, replayed.snapshot.sha256);
    return {
      problems: [
        `the combined log ends at revision ${replayed.revision}, but the cluster reached ${newestRevision(ranges)}`,
      ],
    };
  }
  const sampled = ranges.find(({ until }) => until.revision === replayed.revision);
  return { ...replayed, point: { ...point, resolvedMs: sampled && Date.parse(sampled.until.at) } };
}

/** Returns undefined if the uploads are keeping up, or if no host has an entry after `lastIndex`. */
export async function surveyBeyondBucket(
  context: CommandContext,
  links: readonly NodeLink[],
  history: string,
  lastIndex: number,
): Promise<HostSurvey | undefined> {
  const responded = await collectAnswers(links, 'the state of the log archive', (link) =>
    link.call('peer.archive', {}),
  );
  const isUploading = responded.some(
    ({ value: { archive } }) =>
      archive?.history === history &&
      archive.upload !== null &&
      archive.problem === null &&
      !isArchiveDegraded(archive),
  );
  if (isUploading) return undefined;
  const survey = await surveyHosts(context, links, history, { withDatabases: false });
  return survey.sources.logs.some(({ runs }) => runs.some(({ last }) => last > lastIndex))
    ? survey
    : undefined;
}

/** @param index the last entry in `replayed`, which must have all keys */
export async function continueBucketReplay(
  context: CommandContext,
  survey: HostSurvey,
  replayed: ReplayedSnapshot,
  index: number,
  filter: KeyFilter,
): Promise<ReplayedSnapshot> {
  const { link, snapshot, revision, warnings = [] } = replayed;
  const owner = link.nodeAddress.name;
  // The bucket may end on a branch that the cluster has lost, so the hosts' log must match the result.
  const base = {
    owner,
    name: snapshot.name,
    kind: 'snapshot',
    index,
    term: 0,
    revision,
    isOfHistory: false,
    warnings: [],
  } as const;
  const bases = survey.hosts.some(({ node }) => node === owner) ? [base] : [];
  const continued = await replayFrom(context, survey, bases, { target: 'end' }, filter);
  if ('problems' in continued) return withUnreadWals(replayed, continued.problems);
  await forgetOnHost(link, snapshot.sha256);
  return {
    ...continued,
    base: replayed.base,
    point: {
      target: 'end',
      resolvedMs: continued.revision === revision ? replayed.point.resolvedMs : undefined,
    },
    warnings: [...warnings, ...(continued.warnings ?? [])],
    isBeyondBucket: true,
  };
}

export function withUnreadWals(replayed: ReplayedSnapshot, problems: readonly string[]): ReplayedSnapshot {
  if (problems.length === 0) return replayed;
  const text = `writes that are only in a WAL may be missing: ${problems.join('; ')}`;
  return { ...replayed, warnings: [...(replayed.warnings ?? []), warning('unknown', text)] };
}

async function replayFrom(
  context: CommandContext,
  survey: HostSurvey,
  bases: readonly salvage.SalvageBase[],
  point: RecoveryTarget,
  filter: KeyFilter,
): Promise<CombinedReplay> {
  const { target } = point;
  const skipped = survey.skipped.map(({ why }) => why);
  if (survey.hosts.length === 0) return { problems: skipped };
  const decision = planCombinedLog(survey, bases, target);
  if (decision.kind === 'unreachable') return { problems: [decision.why, ...skipped] };
  try {
    const options = { target, keys: keySelectionOf(filter) };
    const { link, snapshot, plan, outcome } = await salvageOnHosts(context, survey, decision.plans, options);
    for (const { kind, owner, runs, damage } of survey.sources.logs)
      if (kind === 'archive' && (damage.length > 0 || runs.length > 1))
        context.terminal.show(
          warning('existing', `the archive on ${owner} has a missing or damaged segment`),
        );
    const replayed = {
      link,
      snapshot,
      revision: outcome.revision,
      base: `${plan.base.owner}:${plan.base.name}`,
      point,
    };
    if (target !== 'end') return replayed;
    return withUnreadWals(
      { ...replayed, warnings: logEndWarnings(plan), uncommitted: plan.uncommitted },
      skipped,
    );
  } catch (error) {
    if (!(error instanceof Failure) || error.parts.exit === 'interrupted') throw error;
    return { problems: [...(error.parts.where ?? []), ...skipped] };
  }
}
