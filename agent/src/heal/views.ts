/**
 * Builds two healing status reports: a summary for other agents, served cheaply from memory, and a detailed report for
 * operators.
 */
import { formatDuration, type HealStatus, type MemberSpec, type PeerView } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { activePause } from '../host/state/heal-store.js';
import { hasLostSpec, lostSpecText } from '../host/state/lost-spec.js';
import type { HealAssessment } from './assessment.js';
import { etcdState, type ObservationHistory } from './observe/cluster/observation-history.js';
import { recentCrashMs } from './observe/local/service-history.js';
import type { MaintenanceState } from './observe/maintenance-state.js';
import { isQueuedForDefrag } from './plan/maintenance/maintenance-scope.js';
import type { ObservedState } from './plan/observed-state.js';
import { waitsAndReports } from './plan/plan-heal.js';
import { hiddenFilesText } from './plan/repair/hidden-files-rule.js';

/** The part of the healer's interface that is used to report this agent's status. */
interface Healer {
  readonly observationHistory: ObservationHistory;
  readonly nowMs: number;
  readonly maintenance: Pick<MaintenanceState, 'published'>;
  readonly ownState: LocalMemberState | undefined;
  readonly latestSpec?: MemberSpec | undefined;
  readonly stepFailure?: string | undefined;
  lastAssessment(): HealAssessment | undefined;
}

/** The state of the local etcd, and when this agent first observed it. */
export interface LocalMemberState {
  /** `unresponsive` means that the process has stopped responding. */
  readonly etcd: PeerView['etcd'] | 'unresponsive';
  readonly sinceMs: number;
}

export function nextLocalMemberState(
  previous: LocalMemberState | undefined,
  assessment: HealAssessment,
  nowMs: number,
): LocalMemberState {
  const etcd = ownState(assessment);
  if (previous?.etcd !== etcd) return { etcd, sinceMs: nowMs };
  const { kind, upMs } = assessment.observed.service;
  // etcd may have restarted between two observations.
  return kind === 'active' ? { etcd, sinceMs: Math.max(previous.sinceMs, nowMs - upMs) } : previous;
}

export function peerView(node: string, healer: Healer): PeerView {
  const assessment = healer.lastAssessment();
  const remembered = healer.observationHistory
    .positions()
    .slice(-32)
    .map((position) => ({ ...position }));
  if (assessment === undefined) {
    return {
      node,
      // A peer that boots at the same time must learn before its start that a restore has replaced its cluster.
      generation: healer.latestSpec?.generation ?? 0,
      bootstrapId: null,
      clusterId: healer.latestSpec?.cluster.clusterId ?? null,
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
  const { spec, observed, plan } = assessment;
  const etcd = ownState(assessment);
  return {
    node,
    generation: spec.generation,
    bootstrapId: spec.cluster.bootstrapId,
    clusterId: spec.cluster.clusterId,
    unwanted: [...spec.unwanted],
    memberId: observed.localNode.memberId,
    // The peers' guards treat `starting` as a process that may still vote.
    etcd: etcd === 'unresponsive' ? 'starting' : etcd,
    // Peers compare hashes after a healthy member has restarted, so they need its uptime.
    etcdForMs: etcd === 'healthy' ? Math.round(observed.service.upMs) : ownStateAgeMs(healer),
    intent: plan.intent,
    paused: observed.pause !== undefined,
    ...maintenanceView(assessment, healer),
    sights: spec.agents
      .filter(({ name }) => name !== node)
      .map(({ name }) => healer.observationHistory.of(name, healer.nowMs)),
    remembered,
  };
}

/** Without a maintenance policy, only an operator's defragmentation concerns the peers. */
function maintenanceView({ spec, plan }: HealAssessment, healer: Healer): Pick<PeerView, 'maintenance'> {
  const maintenance = healer.maintenance.published() ?? (isQueuedForDefrag(plan) ? 'queued' : undefined);
  if (maintenance === 'defragmenting') return { maintenance };
  return maintenance === undefined || spec.maintenance === undefined ? {} : { maintenance };
}

function ownStateAgeMs({ ownState: state, nowMs }: Healer): number {
  return Math.round(nowMs - (state?.sinceMs ?? nowMs));
}

function ownState({ observation, observed }: HealAssessment): LocalMemberState['etcd'] {
  const { service, localNode, own } = observed;
  if (service.kind === 'activating') return 'starting';
  if (service.kind !== 'active') return service.kind === 'unknown' ? 'unknown' : 'down';
  const endpoint = observation.endpoints.find(({ node }) => node === localNode.node);
  const state = endpoint === undefined ? 'silent' : etcdState(endpoint);
  if (state === 'healthy' || state === 'unhealthy') return state;
  return own.kind === 'silent' && service.hasServed === true ? 'unresponsive' : 'starting';
}

export async function healStatus(node: string, host: AgentHost, healer: Healer): Promise<HealStatus> {
  const [memory, journal, spec, ownFailures] = await Promise.all([
    host.heal.read(),
    host.heal.journal(),
    host.store.spec(),
    host.ownFailures?.(),
  ]);
  const assessment = healer.lastAssessment();
  const view = { ...peerView(node, healer), etcdForMs: ownStateAgeMs(healer) };
  const decision = assessment?.plan.decision;
  const failures = [
    ...(healer.stepFailure === undefined ? [] : [{ what: 'error', text: healer.stepFailure }]),
    ...(ownFailures === undefined ? [] : [{ what: 'agentFailures', text: ownFailures }]),
  ];
  return {
    node,
    policy: assessment?.spec.healing ?? null,
    // The last poll may precede `heal resume` by seconds if members do not respond.
    pause: activePause(memory, host.clock.now().getTime()) ?? null,
    // A restore ends the repair, but keeps its journal for an undo.
    repair:
      journal === undefined || journal.bootstrapId !== spec?.cluster.bootstrapId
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
    seen:
      assessment === undefined
        ? [...(await unconfiguredSentences(host)), ...failures]
        : [...ageSentences(assessment, healer.nowMs), ...sentences(assessment), ...failures],
    next:
      decision === undefined ? null : { rule: decision.rule, step: decision.step.kind, why: decision.why },
    waiting: waitsAndReports(assessment?.plan).slice(0, 40),
    counters: memory.counters,
    // If the agent has not polled the cluster yet, report the generation of the stored member spec.
    view: assessment === undefined && spec !== undefined ? { ...view, generation: spec.generation } : view,
  };
}

async function unconfiguredSentences(host: AgentHost): Promise<HealStatus['seen']> {
  return (await hasLostSpec(host)) ? [{ what: 'specLost', text: lostSpecText }] : [];
}

/** Several times the usual polling interval. */
const currentMsMax = 20_000;

/** A stalled disk or a long step delays the next observation, and the last one must not pass for the current state. */
function ageSentences({ atMs }: HealAssessment, nowMs: number): HealStatus['seen'] {
  const ageMs = nowMs - atMs;
  if (ageMs <= currentMsMax) return [];
  return [
    { what: 'age', text: `this report may be outdated: the agent last polled ${formatDuration(ageMs)} ago` },
  ];
}

/** Formats each part of the observed state as human-readable text. */
function sentences(assessment: HealAssessment): HealStatus['seen'] {
  const { observed } = assessment;
  const { service, data, own, cluster, files, localNode, exits } = observed;
  const lines: [string, string][] = [
    [
      'service',
      `etcd.service is ${service.kind}${service.detail === '' ? '' : ` (${service.detail})`}, unchanged for ${formatDuration(service.forMs)}`,
    ],
    ['data', dataSentence(data)],
    ['etcd', ownSentence(own)],
    ['cluster', clusterSentence(cluster)],
    [
      'files',
      files.kind === 'intact'
        ? "the etcd configuration and TLS files match the agent's copies"
        : files.kind === 'damaged'
          ? `etcd configuration or TLS files differ from the agent's copies: ${files.which.join(', ')}`
          : files.why,
    ],
    ['certificate', localNode.certificate.why],
  ];
  if (ownState(assessment) === 'unresponsive')
    lines.push(['unresponsive', 'this etcd process has responded before']);
  // A single crash from which etcd has recovered needs no attention. A repair makes etcd exit by removing its member.
  const { recent = 0 } = observed.crashes;
  if (recent > 1 && observed.journal === undefined)
    lines.push(['crashes', `etcd crashed ${recent} times in the last ${formatDuration(recentCrashMs)}`]);
  if (observed.crashes.wasOutOfMemory)
    lines.push([
      'outOfMemory',
      `the kernel killed etcd for lack of memory in the last ${formatDuration(recentCrashMs)}`,
    ]);
  if (exits.text !== '' && observed.crashes.notStarted === undefined)
    lines.push(['lastEnd', `last etcd log line: ${exits.text.slice(0, 400)}`]);
  if (observed.service.logCommand !== undefined) lines.push(['logCommand', observed.service.logCommand]);
  if (observed.journal !== undefined)
    lines.push([
      'repair',
      `stage ${observed.journal.stage}; no progress for ${formatDuration(observed.stalledMs)}`,
    ]);
  return lines.map(([what, text]) => ({ what, text }));
}

function dataSentence({ kind, why, wal, content, fileSystem, isHidden }: ObservedState['data']): string {
  if (isHidden) return hiddenFilesText;
  if (kind === 'unknown') return `cannot inspect the data directory: ${why}`;
  const where = fileSystem === 'other' ? ' (the file system has changed)' : '';
  if (kind === 'missing') return `the data directory is missing${where}`;
  switch (wal.kind) {
    case 'present':
      return `the data directory contains the WAL of member ${wal.memberId}`;
    case 'unreadable':
      return `cannot read the header of the newest WAL segment: ${wal.why}`;
    case 'none':
      return `the data directory ${content ? 'contains files but no WAL' : 'is empty'}${where}`;
  }
}

function ownSentence(own: ObservedState['own']): string {
  switch (own.kind) {
    case 'notAsked':
      return 'etcd is not running';
    case 'silent':
      return `etcd is not responding: ${own.why.slice(0, 300)}`;
    case 'refuses':
      return `etcd is responding but denies this agent's status request: ${own.why.slice(0, 300)}`;
    case 'answers':
      return `etcd is responding as ${own.isLearner ? 'learner' : 'voter'} ${own.memberId}${own.healthy ? ' and serving reads' : ', but linearizable reads are failing'}`;
  }
}

function clusterSentence(cluster: ObservedState['cluster']): string {
  if (cluster.kind === 'unknown') return `cannot read the member list: ${cluster.why.slice(0, 300)}`;
  const voters = cluster.members.filter(({ role }) => role === 'voter');
  const others = cluster.members.length - voters.length;
  const joining = others === 0 ? '' : `, ${others} non-voting`;
  return `${voters.length} voters, ${cluster.healthy.length} healthy${joining}${cluster.alarms.length === 0 ? '' : `; alarms: ${cluster.alarms.map(({ type }) => type).join(', ')}`}`;
}
