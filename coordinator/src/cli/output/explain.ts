/** What is known of one node, what its agent will do, what that waits for, and what a person can do: in words. Pure. */
import type { HealStatus, PeerView } from '@etcd-agent/protocol';
import { type Advice, adviceOn, withoutCommand } from '../../base/advice/advice.js';
import { watchCommand } from '../../base/advice/waits.js';
import { ageText } from '../../base/durations.js';
import { adviceOnNode } from '../../cluster/core/node-advice.js';
import { repairText, waitingText } from '../../cluster/status/healing-text.js';
import {
  type Reachability,
  reachabilityProblems,
  reachabilityRows,
} from '../../cluster/status/reachability.js';
import { reachabilityTable } from './reachability.js';

export interface ExplainInputs {
  readonly node: string;
  /** Where its etcd has its data. */
  readonly dataDir: string;
  /** All nodes, in the order of the topology. */
  readonly names: readonly string[];
  /** What its own agent says, or why it says nothing. */
  readonly own:
    | { readonly kind: 'answers'; readonly status: HealStatus }
    | { readonly kind: 'silent'; readonly why: string };
  /** Of the other agents that answer. */
  readonly views: readonly PeerView[];
  /** The coordinator's own record says that the node is not wanted. */
  readonly isUnwanted: boolean;
  /** Set if a TLS failure explains why the agent sees no quorum. */
  readonly tlsRemedy?: readonly string[] | undefined;
  readonly now: Date;
}

/** Paragraphs, each under its head. */
export function explanation(inputs: ExplainInputs): readonly { head: string; lines: readonly string[] }[] {
  const { own, now } = inputs;
  const status = own.kind === 'answers' ? own.status : undefined;
  const advice = known(inputs);
  const others = reachabilityOf(inputs);
  const troubles = reachabilityProblems([inputs.node], others);
  return [
    {
      head: 'Seen by its own agent',
      lines: own.kind === 'silent' ? [`no answer: ${own.why}`] : ownWords(own.status),
    },
    { head: 'Seen by the others', lines: othersWords(inputs, others, troubles) },
    { head: 'Next', lines: nextWords(inputs, now, advice.length + troubles.length === 0) },
    { head: 'Waits for', lines: (status?.waiting ?? []).map(waitingText) },
    { head: 'Likely cause', lines: advice.map(({ cause }) => cause) },
    { head: 'What you can do', lines: adviceLines(inputs) },
  ].filter(({ lines }) => lines.length > 0);
}

function ownWords({ view, seen, history }: HealStatus): string[] {
  const last = history.at(-1);
  return [
    `etcd is ${view.etcd} for ${ageText(view.etcdForMs)}; member ${view.memberId ?? 'none'}, generation ${view.generation}`,
    ...seen.map(({ text }) => text),
    ...(last === undefined
      ? []
      : [`last repair (${last.rule}) ended ${last.endedAt}: ${last.oldMemberId} -> ${last.newMemberId}`]),
  ];
}

function reachabilityOf({ node, own, views }: ExplainInputs): readonly Reachability[] {
  const all = own.kind === 'answers' ? [...views, own.status.view] : views;
  return reachabilityRows(all).filter((row) => row.node === node);
}

function othersWords(
  { node, names, views }: ExplainInputs,
  rows: readonly Reachability[],
  troubles: readonly string[],
): string[] {
  return views.length === 0
    ? ['no other agent answers']
    : [...reachabilityTable([node], rows, names).split('\n'), ...troubles];
}

/** `isWell`: there is nothing to advise, and no other agent sees any trouble. */
function nextWords({ own, isUnwanted }: ExplainInputs, now: Date, isWell: boolean): string[] {
  if (own.kind === 'silent') return ['no automatic action: the agent of this node is unreachable'];
  const { repair, next, waiting, view } = own.status;
  if (repair !== null) return [`repair under way (${repair.rule}): ${repairText(repair, now)}`];
  if (next !== null) return [`${next.step} (${next.rule}): ${next.why}`];
  if (isUnwanted) return ['nothing: it is not wanted in the cluster'];
  if (waiting.length > 0) return ['blocked: see "Waits for"'];
  if (view.etcd !== 'healthy')
    return [
      `nothing yet: etcd is ${view.etcd} for ${ageText(view.etcdForMs)}, and its agent looks again within seconds`,
    ];
  return [isWell ? 'nothing is to be done' : 'nothing by its agent, which sees a healthy etcd'];
}

function known({ node, dataDir, own, isUnwanted, tlsRemedy }: ExplainInputs): readonly Advice[] {
  if (isUnwanted) return [adviceOn('wanted', { node })];
  return own.kind === 'silent'
    ? [adviceOn('agentSilent', { node })]
    : adviceOnNode({ node, dataDir }, own.status, tlsRemedy);
}

/** What a person does comes before what is only to be watched. */
export function adviceLines(inputs: ExplainInputs): readonly string[] {
  const { node, own } = inputs;
  const lines = new Set(known(inputs).flatMap(({ next }) => withoutCommand(next, `explain ${node}`)));
  const watch = watchCommand(node);
  const isMoving = own.kind === 'answers' && (own.status.repair !== null || lines.has(watch));
  lines.delete(watch);
  return [...lines, ...(isMoving ? [watch] : [])];
}
