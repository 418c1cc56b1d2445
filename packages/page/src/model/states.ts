/** Maps the states in the document to a word and a tone. Health itself is decided by the coordinator, not here. */
import type { LiveAgentActivity, LiveCluster, LiveNode } from '@etcd-agent/coordinator';
import { pluralize } from './text.js';

/** Each tone has its own shape as well as its own color. */
export type StatusTone = 'good' | 'busy' | 'warn' | 'bad' | 'paused' | 'unknown';

export interface DisplayState {
  readonly tone: StatusTone;
  readonly word: string;
}

const verdictStates: Readonly<Record<LiveCluster['serviceVerdict'], DisplayState>> = {
  serving: { tone: 'good', word: 'Healthy' },
  degraded: { tone: 'warn', word: 'Degraded' },
  rejectingWrites: { tone: 'bad', word: 'Writes fail' },
  down: { tone: 'bad', word: 'No quorum' },
  unknown: { tone: 'unknown', word: 'Unknown' },
};

/** The exit codes that say why the verdict is unknown. */
const unknownStates: Readonly<Partial<Record<LiveCluster['verdict'], DisplayState>>> = {
  unreachable: { tone: 'bad', word: 'Unreachable' },
  identity: { tone: 'bad', word: 'TLS failure' },
  failed: { tone: 'unknown', word: 'Not bootstrapped' },
};

export function verdictState({ serviceVerdict, verdict }: LiveCluster): DisplayState {
  return unknownStates[verdict] ?? verdictStates[serviceVerdict];
}

/** In order of importance. */
const activityStates: Readonly<Record<LiveAgentActivity['kind'] | 'blocked', DisplayState>> = {
  blocked: { tone: 'bad', word: 'Operator needed' },
  repairing: { tone: 'busy', word: 'Repairing' },
  acting: { tone: 'busy', word: 'Working' },
  waiting: { tone: 'warn', word: 'Waiting' },
  unknown: { tone: 'unknown', word: 'Not reporting' },
  paused: { tone: 'paused', word: 'Paused' },
  watchOnly: { tone: 'paused', word: 'Watching only' },
  idle: { tone: 'good', word: 'Idle' },
};

export function activityState(activity: LiveAgentActivity): DisplayState {
  return activityStates['needsPerson' in activity && activity.needsPerson ? 'blocked' : activity.kind];
}

export function nodeState({
  isRemoved,
  member,
  latency,
  agent,
  activity,
  drainedUntil,
}: LiveNode): DisplayState {
  if (isRemoved) return { tone: 'paused', word: 'Removed' };
  if (activity.kind === 'repairing') return { tone: 'busy', word: 'Repairing' };
  if (drainedUntil !== undefined)
    return { tone: 'paused', word: member?.health === 'healthy' ? 'Drained' : 'Down, drained' };
  if (member?.health === 'notTaken') return { tone: 'unknown', word: 'Not adopted' };
  const isHostUp = agent.connected || agent.isTooOld;
  if (member === null) return { tone: 'unknown', word: isHostUp ? 'Not a member' : 'Unreachable' };
  if (member.health === 'unstarted') return { tone: 'warn', word: 'Not started' };
  if (member.health === 'unreachable') return { tone: 'warn', word: 'Unreachable' };
  if (latency?.slow) return { tone: member.health === 'healthy' ? 'warn' : 'bad', word: 'Slow' };
  if (member.health === 'healthy')
    return agent.connected
      ? { tone: 'good', word: 'Healthy' }
      : { tone: 'warn', word: agent.isTooOld ? 'Old agent' : 'No agent' };
  if (member.version !== '') return { tone: 'bad', word: 'Unhealthy' };
  return { tone: 'bad', word: isHostUp ? 'Down' : 'Unreachable' };
}

/** Failed nodes come first, so that a short panel cannot hide them. Otherwise, the topology's order is kept. */
export function failedNodesFirst(nodes: readonly LiveNode[]): LiveNode[] {
  const rank = (node: LiveNode): number => {
    const { tone } = nodeState(node);
    // Without a quorum, the survivors are unhealthy too.
    if (tone === 'bad') return node.agent.connected ? 1 : 0;
    return tone === 'warn' ||
      tone === 'busy' ||
      node.drainedUntil !== undefined ||
      activityState(node.activity).tone === 'bad'
      ? 2
      : 3;
  };
  return nodes.toSorted((a, b) => rank(a) - rank(b));
}

export function roleOf({ member }: LiveNode): 'leader' | 'learner' | undefined {
  if (member?.isLeader) return 'leader';
  return member?.role === 'learner' ? 'learner' : undefined;
}

export function faultToleranceState({ serviceVerdict, quorum }: LiveCluster): DisplayState {
  if (serviceVerdict === 'down') return { tone: 'bad', word: 'Quorum lost' };
  if (serviceVerdict === 'unknown' || quorum.healthy < quorum.needed)
    return { tone: 'unknown', word: 'Unknown' };
  return { tone: quorum.tolerates > 0 ? 'good' : 'warn', word: pluralize(quorum.tolerates, 'more failure') };
}

/** Summarizes the agents by their most important activity. */
export function agentsState({
  nodes,
  runningCommand,
}: LiveCluster): DisplayState & { readonly detail: string } {
  const groups = Object.values(activityStates)
    .map((state) => ({
      state,
      nodes: nodes.filter(
        (node) => node.address !== null && !node.isRemoved && activityState(node.activity) === state,
      ),
    }))
    .filter((group) => group.nodes.length > 0);
  const counts = groups.map((group) => `${group.nodes.length} ${group.state.word.toLowerCase()}`).join(', ');
  const [first] = groups;
  if (runningCommand !== null && first?.state !== activityStates.blocked)
    return { tone: 'busy', word: `Running ${runningCommand}`, detail: counts };
  if (first === undefined) return { ...activityStates.unknown, detail: 'No agents' };
  if (first.state === activityStates.idle) return { ...first.state, detail: `${counts}, nothing to repair` };
  const { text } = first.nodes[0]!.activity;
  const names = first.nodes.filter(({ activity }) => activity.text === text).map(({ name }) => name);
  const others = first.nodes.length - names.length;
  return {
    ...first.state,
    detail: `${names.join(', ')}${others > 0 ? ` (and ${others} more)` : ''}: ${text}`,
  };
}
