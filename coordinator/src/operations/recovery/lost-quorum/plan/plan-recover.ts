/**
 * Plans the response to quorum loss. If starting the existing members would restore quorum, the plan recommends that.
 * Rebuilding from one survivor's data is the last resort.
 *
 * Preconditions for a rebuild, checked in this order:
 * - No member can serve a linearizable read.
 * - Too few voters have intact data to form a quorum.
 * - The operator has passed every unreachable node to `--without`.
 * - At least one node has data.
 */
import { quorum, type salvage } from '@etcd-agent/etcd';
import type { DiskReport, ReportedMember } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { type DataLossEstimate, estimateDataLoss } from './data-loss.js';
import type { RecoveryInputs, ReportedDisk } from './inputs.js';
import {
  compareDecimalStrings,
  compareRecoverableLogs,
  maxDecimalString,
  noUsableDataReason,
  rankSurvivors,
  recommendationReason,
  type SurvivingMember,
} from './survivors.js';

export interface RecoveryCandidate {
  readonly survivor: SurvivingMember;
  readonly losses: DataLossEstimate;
}

/** Summary of the data found on each node. Shown to the operator as a table. */
export interface ObservedDisks {
  readonly candidates: readonly RecoveryCandidate[];
  /** Reachable nodes that have no usable data, and the reason in each case. */
  readonly empty: readonly {
    readonly node: string;
    readonly why: string;
    /** For a damaged database, the shell command that makes the agent use it anyway. */
    readonly override?: string;
  }[];
  readonly silent: readonly {
    readonly node: string;
    readonly why: string;
    readonly etcdAnswers: boolean;
    readonly givenUp: boolean;
    /** Set if the host is up, but its agent did not respond in time. */
    readonly isSlow?: true;
  }[];
  readonly voters: readonly ReportedMember[];
  /** The data directories that may have this cluster's data, whether or not it is usable. */
  readonly dataDirs: readonly { readonly node: string; readonly path: string }[];
}

export type QuorumRecoveryDecision =
  | { readonly kind: 'quorum'; readonly through: readonly string[] }
  /** A majority of the voters still have their data, so starting them restores quorum. */
  | ({
      readonly kind: 'start';
      readonly intact: readonly Startable[];
      /** Evidence that the logs contradict each other, so that a start loses writes. */
      readonly fork?: string | undefined;
    } & ObservedDisks)
  | ({
      readonly kind: 'silent';
      readonly missing: readonly string[];
      readonly enough: boolean;
    } & ObservedDisks)
  | { readonly kind: 'notSilent'; readonly nodes: readonly string[] }
  /** No node has usable data. `aside` lists each node's latest quarantined copy of the cluster's data, newest first. */
  | ({ readonly kind: 'noData'; readonly aside: readonly QuarantinedData[] } & ObservedDisks)
  | { readonly kind: 'noSuchSurvivor'; readonly from: string; readonly survivors: readonly string[] }
  | ({
      readonly kind: 'recover';
      readonly chosen: RecoveryCandidate;
      readonly recommended: RecoveryCandidate;
      readonly reason: string;
      /** The highest committed index that a survey of the hosts found. */
      readonly surveyedIndex?: number;
    } & Participants &
      ObservedDisks)
  /** Only `planRecoverySource` returns this. */
  | ({
      readonly kind: 'salvage';
      readonly best: salvage.SalvagePlan;
      /** To try if the replay rejects the best plan's base. */
      readonly alternatives: readonly salvage.SalvagePlan[];
      readonly grade: salvage.SalvageGrade;
      /** The nodes that `--from` accepts, the recommended one first. */
      readonly nodes: readonly string[];
      /** Whether a survivor would have been used otherwise. */
      readonly improvesOnSurvivor: boolean;
    } & Participants &
      ObservedDisks);

interface Participants {
  /** The initial members of the new cluster. */
  readonly takePart: readonly string[];
  readonly givenUp: readonly string[];
  /** Whether the nodes passed to `--without` could form a quorum on their own. */
  readonly mayGoOn: boolean;
}

interface QuarantinedData {
  readonly node: string;
  readonly path: string;
  readonly at: string;
}

export type QuorumRecoveryPlan = Extract<QuorumRecoveryDecision, { kind: 'recover' }>;
export type SalvageRecoveryPlan = Extract<QuorumRecoveryDecision, { kind: 'salvage' }>;
export type RecoveryPlan = QuorumRecoveryPlan | SalvageRecoveryPlan;

/**
 * Checks that the recovery plan that the operator confirmed is still valid. The set of nodes must be unchanged, and the
 * chosen survivor must not have lost entries. No other survivor may be more up to date, unless the
 * operator overrode the recommendation (`overruled`).
 */
export function isRecoveryPlanStillValid(
  before: QuorumRecoveryPlan,
  now: QuorumRecoveryPlan,
  overruled: boolean,
): boolean {
  const [was, is, best] = [before.chosen, now.chosen, now.recommended].map(({ survivor }) => survivor);
  return (
    before.takePart.join() === now.takePart.join() &&
    was!.node === is!.node &&
    compareDecimalStrings(is!.keptIndex, was!.keptIndex) >= 0 &&
    (overruled || compareRecoverableLogs(is!, best!, maxDecimalString(is!.committed, best!.committed)) >= 0)
  );
}

interface Startable {
  readonly node: string;
  readonly runs: boolean;
  /** The commands that the operator should run to start the member. */
  readonly commands: readonly string[];
}

export function planQuorumRecovery(inputs: RecoveryInputs): QuorumRecoveryDecision {
  const { nodes, givenUp } = inputs;
  const through = [
    ...inputs.reads,
    ...nodes.flatMap((each) => (each.kind === 'reported' && servesReads(each.report) ? [each.name] : [])),
  ];
  if (through.length > 0) return { kind: 'quorum', through: [...new Set(through)].sort() };

  const survivors = rankSurvivors(inputs);
  const [furthest] = survivors.toSorted((a, b) => compareDecimalStrings(b.committed, a.committed));
  const voters = furthest?.members.filter(({ role }) => role === 'voter') ?? [];
  const observation: ObservedDisks = {
    candidates: survivors.map((survivor) => ({ survivor, losses: estimateDataLoss(survivor, nodes) })),
    empty: nodes.flatMap((each) =>
      each.kind === 'reported' && !survivors.some(({ node }) => node === each.name)
        ? [{ node: each.name, ...whyUnusable(each, inputs.cluster.clusterId) }]
        : [],
    ),
    silent: nodes.flatMap((each) =>
      each.kind === 'silent'
        ? [
            {
              node: each.name,
              why: each.why,
              etcdAnswers: each.etcdAnswers,
              givenUp: givenUp.includes(each.name),
              ...(each.isSlow ? { isSlow: true as const } : {}),
            },
          ]
        : [],
    ),
    voters,
    dataDirs: dataDirsOf(inputs),
  };
  const intact = survivors.filter(
    ({ memberId, behind, startError }) =>
      behind === undefined && startError === undefined && voters.some(({ id }) => id === memberId),
  );
  if (voters.length > 0 && intact.length >= quorum(voters.length))
    return { kind: 'start', intact: intact.map(startable), ...observation };

  const reachable = nodes.filter((each) => each.kind === 'reported' && !isUnconfigured(each.report));
  const stillReachable = givenUp.filter((name) => reachable.some((each) => each.name === name));
  if (stillReachable.length > 0) return { kind: 'notSilent', nodes: stillReachable };
  const missing = observation.silent.filter((each) => !each.givenUp).map(({ node }) => node);
  if (missing.length > 0) {
    const enough = voters.length > 0 && intact.length + missing.length >= quorum(voters.length);
    return { kind: 'silent', missing, enough, ...observation };
  }
  const [recommended, second] = observation.candidates;
  if (recommended === undefined) return { kind: 'noData', aside: movedAside(inputs), ...observation };
  const chosen =
    inputs.from === undefined
      ? recommended
      : observation.candidates.find(({ survivor }) => survivor.node === inputs.from);
  if (chosen === undefined)
    return {
      kind: 'noSuchSurvivor',
      from: inputs.from!,
      survivors: survivors.map(({ node }) => node),
    };
  return {
    kind: 'recover',
    chosen,
    recommended,
    reason: recommendationReason(recommended.survivor, second?.survivor),
    ...participantsOf(inputs, voters),
    ...observation,
  };
}

/** @param voters is empty if no member list is readable */
export function participantsOf(
  { nodes, givenUp }: RecoveryInputs,
  voters: ObservedDisks['voters'],
): Participants {
  return {
    takePart: nodes
      .filter((each) => each.kind === 'reported' && !givenUp.includes(each.name))
      .map(({ name }) => name),
    givenUp,
    mayGoOn: givenUp.length >= quorum(voters.length || nodes.length),
  };
}

function whyUnusable(
  { report, damage }: ReportedDisk,
  clusterId: string,
): { why: string; override?: string } {
  if (damage.kind === 'database') return { why: damage.reason, override: damage.override };
  return { why: noUsableDataReason(report, clusterId) };
}

function servesReads({ etcd }: DiskReport): boolean {
  return etcd.kind === 'answers' && etcd.healthy;
}

/** Whether the agent has no member spec. This happens when a host is reinstalled while the cluster has no quorum. */
function isUnconfigured({ spec }: DiskReport): boolean {
  return spec.kind === 'none';
}

function dataDirsOf({ nodes, cluster }: RecoveryInputs): ObservedDisks['dataDirs'] {
  return nodes.flatMap((each) => {
    if (each.kind !== 'reported') return [];
    const { data, dataDir } = each.report;
    const hasData = data.kind === 'wal' ? data.clusterId === cluster.clusterId : data.kind === 'unknown';
    return dataDir !== null && (hasData || each.damage.kind === 'database')
      ? [{ node: each.name, path: dataDir }]
      : [];
  });
}

function movedAside({ nodes, cluster }: RecoveryInputs): QuarantinedData[] {
  const newest = nodes.flatMap((each) => {
    if (each.kind !== 'reported') return [];
    // The disk report lists quarantined data from oldest to newest.
    const last = each.report.quarantines.findLast(
      ({ clusterId, at }) => clusterId === cluster.clusterId && at !== null,
    );
    return last === undefined ? [] : [{ node: each.name, path: last.path, at: last.at! }];
  });
  return newest.sort((a, b) => (a.at > b.at ? -1 : 1));
}

function startable({ node, report }: SurvivingMember): Startable {
  const { service, paused, etcd } = report;
  if (etcd.kind !== 'notRunning') return { node, runs: true, commands: [] };
  const commands: string[] = [];
  if (paused) commands.push(`${coordinator()} heal resume`);
  if (service.kind === 'masked')
    commands.push(`on ${node}: systemctl unmask etcd && systemctl enable --now etcd`);
  else if (service.kind === 'inactive' && service.detail === 'success')
    commands.push(`on ${node}: systemctl enable --now etcd`);
  // The agent should have started etcd by now, so suggest a command that shows why it has not.
  else if (!paused) commands.push(refusalAdvice.memberUnhealthy({ node }).next);
  return { node, runs: false, commands };
}
