/**
 * What the healer shows: to peers from memory, so that asking costs nothing, and to people with what they need to
 * understand it.
 */
import { type HealStatus, type PeerView, timeText } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import type { Assessment } from './assessment.js';
import { etcdState, type ObservationHistory } from './observation-history.js';
import type { ObservedState } from './plan/observed-state.js';

/** The healer, as far as it is shown. */
interface Healer {
  readonly observationHistory: ObservationHistory;
  readonly nowMs: number;
  lastAssessment(): Assessment | undefined;
}

export function peerView(node: string, healer: Healer): PeerView {
  const seen = healer.lastAssessment();
  const remembered = healer.observationHistory
    .positions()
    .slice(-32)
    .map((position) => ({ ...position }));
  if (seen === undefined) {
    return {
      node,
      generation: 0,
      bootstrapId: null,
      clusterId: null,
      unwanted: [],
      memberId: null,
      etcd: 'unknown',
      etcdForMs: 0,
      intent: 'none',
      paused: false,
      sights: [],
      remembered,
    };
  }
  const { spec, observed, plan } = seen;
  const etcd = ownState(seen);
  // Its process may run for long when it loses the others.
  const sight = healer.observationHistory.of(node, healer.nowMs);
  const etcdForMs = etcd === 'unhealthy' && sight.etcd === etcd ? sight.etcdForMs : observed.service.upMs;
  return {
    node,
    generation: spec.generation,
    bootstrapId: spec.cluster.bootstrapId,
    clusterId: spec.cluster.clusterId,
    unwanted: [...spec.unwanted],
    memberId: observed.me.memberId,
    etcd,
    etcdForMs: Math.round(etcdForMs),
    intent: plan.intent,
    paused: observed.pause !== undefined,
    sights: spec.agents
      .filter(({ name }) => name !== node)
      .map(({ name }) => healer.observationHistory.of(name, healer.nowMs)),
    remembered,
  };
}

function ownState({ observation, observed }: Assessment): PeerView['etcd'] {
  const { service, me } = observed;
  if (service.kind === 'activating') return 'starting';
  if (service.kind !== 'active') return service.kind === 'unknown' ? 'unknown' : 'down';
  const endpoint = observation.endpoints.find(({ node }) => node === me.node);
  const state = endpoint === undefined ? 'silent' : etcdState(endpoint);
  return state === 'silent' || state === 'unknown' ? 'starting' : state;
}

export async function healStatus(node: string, host: AgentHost, healer: Healer): Promise<HealStatus> {
  const [memory, journal, spec] = await Promise.all([
    host.heal.read(),
    host.heal.journal(),
    host.store.spec(),
  ]);
  const seen = healer.lastAssessment();
  const view = peerView(node, healer);
  const decision = seen?.plan.decision;
  return {
    node,
    policy: seen?.spec.healing ?? null,
    pause: seen?.observed.pause ?? memory.pause ?? null,
    repair:
      journal === undefined
        ? null
        : {
            id: journal.id,
            rule: journal.rule,
            stage: journal.stage,
            startedAt: journal.startedAt,
            oldMemberId: journal.oldId,
            ...(journal.newId === undefined ? {} : { newMemberId: journal.newId }),
            ...(journal.quarantines.length === 0 ? {} : { quarantine: journal.quarantines.at(-1) }),
          },
    history: memory.history.map(({ quarantines: _, ...repair }) => repair),
    seen: seen === undefined ? [] : sentences(seen.observed),
    next:
      decision === undefined ? null : { rule: decision.rule, step: decision.step.kind, why: decision.why },
    waiting: [...(seen?.plan.waiting ?? [])].slice(0, 40),
    counters: memory.counters,
    // It knows its spec before it has looked at its etcd for the first time.
    view: seen === undefined && spec !== undefined ? { ...view, generation: spec.generation } : view,
  };
}

/** What is seen, part by part, in words. */
function sentences(observed: ObservedState): HealStatus['seen'] {
  const { service, data, own, cluster, files, me, exits } = observed;
  const lines: [string, string][] = [
    [
      'service',
      `etcd.service is ${service.kind}${service.detail === '' ? '' : ` (${service.detail})`}, for ${timeText(service.forMs)}`,
    ],
    ['data', dataSentence(data)],
    ['etcd', ownSentence(own)],
    ['cluster', clusterSentence(cluster)],
    [
      'files',
      files.kind === 'intact'
        ? 'the files of etcd are as the agent wrote them'
        : files.kind === 'damaged'
          ? `${files.which.join(', ')} differ`
          : files.why,
    ],
    ['certificate', me.certificate.why],
  ];
  if (exits.text !== '' && observed.crashes.notStarted === undefined)
    lines.push(['lastEnd', `the last words of its etcd: ${exits.text.slice(0, 400)}`]);
  if (observed.journal !== undefined)
    lines.push([
      'repair',
      `stage ${observed.journal.stage}; nothing has moved for ${timeText(observed.stalledMs)}`,
    ]);
  return lines.map(([what, text]) => ({ what, text }));
}

function dataSentence({ kind, why, wal, content, fileSystem }: ObservedState['data']): string {
  if (kind === 'unknown') return `the data dir cannot be seen: ${why}`;
  const where = fileSystem === 'other' ? ', on another file system than before' : '';
  if (kind === 'missing') return `there is no data dir${where}`;
  switch (wal.kind) {
    case 'present':
      return `the data dir has the WAL of member ${wal.memberId}`;
    case 'unreadable':
      return `the head of the newest WAL segment cannot be read: ${wal.why}`;
    case 'none':
      return `the data dir has ${content ? 'files, but no WAL' : 'nothing in it'}${where}`;
  }
}

function ownSentence(own: ObservedState['own']): string {
  switch (own.kind) {
    case 'notAsked':
      return 'its etcd does not run';
    case 'silent':
      return `its etcd does not answer: ${own.why.slice(0, 300)}`;
    case 'refuses':
      return `its etcd answers, and does not tell this agent its status: ${own.why.slice(0, 300)}`;
    case 'answers':
      return `its etcd answers as ${own.isLearner ? 'learner' : 'voter'} ${own.memberId}${own.healthy ? ', and reads go through it' : ', and no linearizable read goes through it'}`;
  }
}

function clusterSentence(cluster: ObservedState['cluster']): string {
  if (cluster.kind === 'unknown') return `the members cannot be read: ${cluster.why.slice(0, 300)}`;
  const voters = cluster.members.filter(({ role }) => role === 'voter');
  const others = cluster.members.length - voters.length;
  const joining = others === 0 ? '' : `, ${others} learning`;
  return `${voters.length} voters, ${cluster.healthy.length} healthy${joining}${cluster.alarms.length === 0 ? '' : `; alarms: ${cluster.alarms.map(({ type }) => type).join(', ')}`}`;
}
