/** Pure functions that describe a node's state, the agent's next step, any blockers and suggested actions. */
import {
  formatSlowness,
  type HealStatus,
  type MemberLatency,
  type PeerView,
  type WaitReason,
} from '@etcd-agent/protocol';
import { type Advice, adviceForSituation, adviceStepTexts } from '../../base/advice/advice.js';
import { followEventsCommand } from '../../base/advice/healing-steps.js';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { slowMemberSituations } from '../../base/advice/slow-member.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { ageText } from '../../base/durations.js';
import type { FailureDetails } from '../../base/failure.js';
import { adviceForNode, withoutHungMemberWait } from '../../cluster/agents/node-advice.js';
import type { UnfinishedOperation } from '../../cluster/record/unfinished-restore.js';
import { postponedHealingText, repairProgressText } from '../../cluster/status/healing-text.js';
import { latencyFigureTexts, millisecondText } from '../../cluster/status/latency.js';
import {
  localEtcdState,
  type Reachability,
  reachabilityProblems,
  reachabilityRows,
} from '../../cluster/status/reachability.js';
import type { DifferingKeys } from '../../operations/data/dispute/differing-keys.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { reachabilityTable } from './reachability.js';

export interface ExplainInputs {
  readonly node: string;
  readonly dataDir: string;
  /** All nodes, in topology order. */
  readonly nodeAddresses: readonly NodeAddress[];
  /** The status from the node's own agent, or the reason it is unavailable. */
  readonly own:
    | { readonly kind: 'answers'; readonly status: HealStatus }
    | {
        readonly kind: 'silent';
        readonly why: string;
        /** Set if the connection timed out although the host is running. */
        readonly timeout?: FailureDetails | undefined;
      };
  /** Undefined if the node's agent is unreachable or too old to report it. */
  readonly latency?: MemberLatency | undefined;
  /** The state of the cluster as seen by each of the other reachable agents. */
  readonly views: readonly PeerView[];
  /** The nodes whose members serve reads. Set only if the agent reports quorum loss. */
  readonly servingNodes?: readonly string[] | undefined;
  /** The other agents' `repeatedOutages` waits about this node. */
  readonly outages?: readonly WaitReason[];
  /** Set if any agent reports `dataDisputed`. */
  readonly dispute?: WaitReason | undefined;
  readonly differingKeys?: DifferingKeys | undefined;
  /** True if the node is marked as removed in the stored cluster record. */
  readonly isRemoved: boolean;
  readonly operation?: UnfinishedOperation | undefined;
  /** Commands that fix a TLS failure. Set only if a TLS failure is preventing the agent from detecting a quorum. */
  readonly tlsRemedy?: readonly string[] | undefined;
  readonly now: Date;
}

/** Returns the non-empty sections with their headings. */
export function explainSections(
  inputs: ExplainInputs,
): readonly { head: string; lines: readonly string[] }[] {
  const { own, now } = inputs;
  const advice = known(inputs);
  const others = reachabilityOf(inputs);
  const problems = [
    ...reachabilityProblems([inputs.node], others),
    ...(inputs.outages ?? []).map(({ reason }) => reason),
  ];
  return [
    {
      head: 'Seen by its own agent',
      lines: own.kind === 'silent' ? [`no response: ${own.why}`] : ownReportLines(own.status),
    },
    { head: 'Latency', lines: latencyLines(inputs) },
    { head: 'Reported by the agents', lines: peerReportLines(inputs, others, problems) },
    { head: 'Next', lines: describeNext(inputs, now, advice.length + problems.length === 0) },
    { head: 'Waiting for', lines: blockers(inputs).map(postponedHealingText) },
    { head: 'Keys that differ', lines: differingKeyLines(inputs) },
    { head: 'Likely cause', lines: advice.map(({ cause }) => cause) },
    { head: 'What you can do', lines: explainAdviceLines(inputs) },
  ].filter(({ lines }) => lines.length > 0);
}

function ownReportLines(status: HealStatus): string[] {
  const { view, seen, history } = status;
  const last = history.at(-1);
  return [
    `etcd state: ${localEtcdState(status)} for ${ageText(view.etcdForMs)}; member ${view.memberId ?? 'none'}, generation ${view.generation}`,
    ...seen.map(({ text }) => text),
    ...(last === undefined
      ? []
      : [
          `last repair (${last.rule}) finished at ${last.endedAt}: ${last.oldMemberId} -> ${last.newMemberId}`,
        ]),
  ];
}

function latencyLines({ node, latency }: ExplainInputs): string[] {
  if (latency === undefined) return [];
  const { slow, delayMs } = latency;
  const verdict =
    slow !== null
      ? `${formatSlowness(node, slow)} (for ${ageText(slow.forMs)})`
      : delayMs === null
        ? 'no verdict until etcd has been observed running for 30s'
        : `the member adds a delay of ${millisecondText(delayMs)}; it is reported as slow only after 30s above the limit`;
  return [verdict, ...Object.values(latencyFigureTexts(latency)).filter((text) => text !== '')];
}

function differingKeyLines({ differingKeys }: ExplainInputs): string[] {
  if (differingKeys === undefined) return [];
  const { members, keys, incomplete } = differingKeys;
  const notes = incomplete === null ? [] : [`the list is incomplete: ${incomplete}`];
  const [first] = keys;
  if (first === undefined)
    return incomplete === null
      ? [`no current value differs; if only old revisions do, this discards them: ${coordinator()} compact`]
      : notes;
  const rows = keys.flatMap(({ key, values }) => [
    key,
    ...members.map(({ node }, at) => {
      const value = values[at];
      return `  ${node}: ${value ? `${value.bytes} bytes, SHA-256 ${value.sha256}, revision ${value.modRevision}` : 'missing'}`;
    }),
  ]);
  const reads = members.map(
    ({ node, endpoint }) =>
      `to read a value on ${node}: eval "$(${coordinator()} env)"; ETCDCTL_ENDPOINTS=${shellQuote(endpoint)} etcdctl get -- ${shellQuote(first.key)}`,
  );
  return [...rows, ...notes, ...reads];
}

/** The wait for a slow member blocks nothing, and repeats the latency section. */
function blockers({ own, latency, dispute }: ExplainInputs): HealStatus['waiting'] {
  const reported = own.kind === 'answers' ? own.status.waiting : [];
  const waiting = dispute === undefined || reported.includes(dispute) ? reported : [dispute, ...reported];
  return waiting.filter(({ rule }) => rule !== 'slowMember' || latency === undefined);
}

function reachabilityOf({ node, own, views }: ExplainInputs): readonly Reachability[] {
  const statuses = own.kind === 'answers' ? [own.status] : [];
  const all = [...views, ...statuses.map(({ view }) => view)];
  return reachabilityRows(all, statuses).filter((row) => row.node === node);
}

function peerReportLines(
  { node, nodeAddresses, views }: ExplainInputs,
  rows: readonly Reachability[],
  problems: readonly string[],
): string[] {
  const names = nodeAddresses.map(({ name }) => name);
  return views.length === 0
    ? ['no other agent is responding']
    : [...reachabilityTable([node], rows, names).split('\n'), ...problems];
}

/**
 * Describes what the node's agent will do next. `isWell` is true if there is no advice to show and the node has no
 * reachability problems.
 */
function describeNext(inputs: ExplainInputs, now: Date, isWell: boolean): string[] {
  const { own, latency, isRemoved } = inputs;
  if (own.kind === 'silent') return ["no automatic action: this node's agent is unreachable"];
  const { repair, next, view, seen } = own.status;
  if (repair !== null) return [`repair in progress (${repair.rule}): ${repairProgressText(repair, now)}`];
  if (next !== null) return [`${next.step} (${next.rule}): ${next.why}`];
  if (isRemoved) return ['no action: an operator removed this node from the cluster'];
  if (blockers(inputs).length > 0) return ['blocked: see "Waiting for"'];
  if (latency?.slow) return ['no automatic action: the agent does not restart a slow member'];
  if (view.etcd !== 'healthy')
    return [
      `no action yet: etcd has been ${localEtcdState(own.status)} for ${ageText(view.etcdForMs)}; the agent will check again in a few seconds`,
    ];
  if (seen.some(({ what }) => what === 'crashes'))
    return ['no automatic action: etcd is running again; its log shows why it crashed'];
  return [
    isWell ? 'no action needed' : "no automatic action: this node's agent reports that etcd is healthy",
  ];
}

function known(inputs: ExplainInputs): readonly Advice[] {
  const { node, dataDir, nodeAddresses, own, latency, isRemoved, operation, servingNodes, tlsRemedy } =
    inputs;
  if (isRemoved) return [adviceForSituation('wanted', { node })];
  const outages = inputs.outages?.length ? [adviceForSituation('repeatedOutages', { node })] : [];
  if (own.kind === 'silent') return outages.length > 0 ? outages : [silentAgentAdvice(node, own.timeout)];
  const status = { ...own.status, waiting: blockers(inputs) };
  return [
    ...outages,
    ...adviceForNode(
      { node, dataDir, nodeAddresses, operation, servingNodes },
      latency?.slow ? withoutHungMemberWait(status) : status,
      tlsRemedy,
    ).filter(({ situation }) => situation !== 'raftBlocked' || !latency?.slow),
    ...(latency?.slow ? [adviceForSituation(slowMemberSituations[latency.slow.cause], { node })] : []),
  ];
}

/** The advice for a lost host, which is to remove its member, is wrong for one that is running. */
function silentAgentAdvice(node: string, timeout: FailureDetails | undefined): Advice {
  const advice = adviceForSituation('agentSilent', { node });
  if (timeout?.cause === undefined || timeout.next === undefined) return advice;
  return { ...advice, cause: timeout.cause, steps: timeout.next.split('\n').map((text) => ({ text })) };
}

/** Returns the suggested commands. Corrective actions come first, followed by the command for watching progress. */
export function explainAdviceLines(inputs: ExplainInputs): readonly string[] {
  const { node, own } = inputs;
  const advice = known(inputs);
  const lines = new Set(advice.flatMap((each) => adviceStepTexts(each, 'explain', 'events')));
  const suggestsWatching = advice.some(({ steps }) => steps.some(({ pointsTo }) => pointsTo === 'events'));
  const isMoving = own.kind === 'answers' && (own.status.repair !== null || suggestsWatching);
  return [...lines, ...(isMoving ? [followEventsCommand(node)] : [])];
}
