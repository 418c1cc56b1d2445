/** Formats cluster status as a structured document or a one-page summary. */

import { type HealStatus, sizeText, slownessText } from '@etcd-agent/protocol';
import { adviceOn, stepsOf } from '../../base/advice/advice.js';
import { coordinator, storedCommand } from '../../base/advice/coordinator.js';
import { findWritersAdvice } from '../../base/advice/find-writers.js';
import { distinctNotes, type Note, nextStep } from '../../base/advice/next-step.js';
import { refusals } from '../../base/advice/refusals.js';
import { applyCommand, stageCommand } from '../../base/advice/route.js';
import { readdressAdvice } from '../../base/advice/waits.js';
import type { View } from '../../base/view.js';
import { runningVersions } from '../../cluster/agents/plan/versions.js';
import { isPending, isUpgrade, pendingText } from '../../cluster/specs/plan/pending.js';
import { alarmNotes } from '../../cluster/status/alarms.js';
import { archiveAdvice, archiveLines, archiveProblems } from '../../cluster/status/backups/archived-log.js';
import { quarantineLines, retentionLines } from '../../cluster/status/backups/disk-budgets.js';
import { scheduledLines } from '../../cluster/status/backups/scheduled-snapshots.js';
import { uploadLines } from '../../cluster/status/backups/uploaded-snapshots.js';
import type { ClusterStatus } from '../../cluster/status/cluster-status.js';
import { reachabilityProblems } from '../../cluster/status/reachability.js';
import {
  certificateLine,
  certificateWarnings,
  renewals,
} from '../../cluster/status/security/certificates.js';
import { hardeningLines } from '../../cluster/status/security/hardening.js';
import { resumeRotation, rotationLines } from '../../cluster/status/security/rotation.js';
import {
  type Headline,
  headlineText,
  readsTimeOutText,
  verdictHeadline,
} from '../../cluster/status/verdict.js';
import { webhookAdvice, webhookLines } from '../../cluster/status/webhook-deliveries.js';
import { isUndoing } from '../../operations/recovery/from-snapshot/run-operation.js';
import { rotationAdvice } from '../../store/ca/rotation-record.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { alarmTable } from './alarms.js';
import { memberTable } from './members.js';
import { reachabilityTable } from './reachability.js';
import { rewrittenFileAdvice, rewrittenFileLines } from './rewritten-files.js';
import { table } from './table.js';

export function statusDocument(status: ClusterStatus) {
  const { record, healing } = status;
  return {
    kind: 'Status',
    cluster: {
      name: status.name,
      id: record?.clusterId ?? null,
      bootstrapped: record?.completedAt !== undefined,
    },
    quorum: status.quorum,
    readsTimeOut: status.readsTimeOut,
    leader: status.leader ?? null,
    alarms: status.alarms,
    members: status.members,
    agents: status.agents,
    unwanted: record?.unwanted ?? [],
    underWay: record?.underWay ?? null,
    adoption:
      record?.adoption === undefined ? null : { stage: record.adoption.stage, taken: record.adoption.taken },
    accessDenied: healing
      .filter(({ waiting }) => waiting.some(({ rule }) => rule === 'accessDenied'))
      .map(({ node }) => node),
    pauses: healing.flatMap(({ node, pause }) => (pause === null ? [] : [{ node, ...pause }])),
    advice: status.advice.map((each) => ({
      situation: each.situation,
      cause: each.cause,
      next: stepsOf(each),
      nodes: each.nodes,
    })),
    sights: status.reachability,
    snapshots: status.snapshots,
    uploads: status.uploads,
    ...(status.archive && { archive: status.archive }),
    diskBudgets: status.diskBudgets,
    webhook: status.webhook ?? null,
    certificates: status.certificates,
    hardening: status.hardening,
    caExchange: status.rotation ?? null,
    authDrift: status.authDrift ?? null,
    staleState: status.stale ?? null,
    unfinished: status.unfinished ?? null,
    failedWrites: status.failedWrites,
    slowMembers: status.slowMembers,
    latency: status.latency,
    missedQuota: status.missedQuota ?? null,
    nearQuota: status.nearQuota ?? null,
    lowDisks: status.lowDisks,
    recentCrashes: status.recentCrashes,
    rewrittenFiles: status.rewrittenFiles,
    tlsFailures: status.trust.tlsFailures,
    staleTrust: status.trust.stale,
    stateCaOutdated: status.trust.stateOutdated,
  } satisfies View['document'];
}

export function statusPage(status: ClusterStatus): string {
  if (status.stale !== undefined && !status.trust.stateOutdated) return stalePage(status);
  const { record, alarms, members, agents, reachability, certificates } = status;
  const id = record === undefined ? '' : ` (${record.clusterId})`;
  const names = agents.map(({ name }) => name);
  return [
    `Cluster ${status.name}${id}: ${headlineText(statusHeadline(status))}`,
    ...leadingSections(status).flatMap(section),
    ...section(alarms.length === 0 ? [] : [alarmTable(alarms)]),
    ...section(members.length === 0 ? [] : [memberTable(members, status.slowMembers)]),
    '',
    table(
      ['AGENT', 'ADDRESS', 'VERSION', 'CONNECTED', 'ETCD'],
      agents.map(({ name, address, version, connected, state }) => [
        name,
        address,
        version ?? '',
        connected ? 'yes' : 'no',
        state,
      ]),
    ),
    ...section(versionLines(status)),
    ...section(restartLines(agents)),
    ...section(rewrittenFileLines(status.rewrittenFiles)),
    ...section(
      reachability.length === 0
        ? []
        : [reachabilityTable(names, reachability), ...networkLines(status).map((line) => `  ${line}`)],
    ),
    ...section(
      record === undefined || record.unwanted.length === 0
        ? []
        : [`removed by an operator: ${record.unwanted.join(', ')}`],
    ),
    ...section(
      record?.leaving === undefined
        ? []
        : [`to be removed once every new node has joined: ${record.leaving.join(', ')}`],
    ),
    ...section(record === undefined ? [] : snapshotLines(status)),
    ...webhookLines(status.webhook),
    '',
    certificateLine(certificates),
    ...certificateWarnings(certificates),
    ...rotationLines(status.rotation),
    ...section(hardeningLines(status.hardening)),
  ].join('\n');
}

/** Returns the first line of the page, without the cluster's name. */
export function statusHeadline(status: ClusterStatus): Headline {
  const { record, verdict, quorum, alarms, agents, stale } = status;
  if (stale !== undefined && !status.trust.stateOutdated)
    return {
      state: `this state directory is stale: it has configuration generation ${stale.generation}, but the agents have ${stale.agentGeneration}`,
      findings: [],
    };
  if (record?.adoption?.stage === 'taking')
    return {
      state: `partly adopted: ${record.adoption.taken.length} of ${agents.length} nodes taken`,
      findings: ['healing is off'],
    };
  const missing = status.withoutVoter.length === 0 ? [] : [`not voting: ${status.withoutVoter.join(', ')}`];
  const late = status.snapshots.overdue ? 'scheduled snapshots' : 'snapshot uploads';
  const overdue = isBackupOverdue(status) ? [`${late} are overdue`] : [];
  const archive = status.archive?.degraded ? ['the log archive is degraded'] : [];
  const headline = verdictHeadline(verdict, quorum, alarms);
  const [first, ...others] = status.slowMembers;
  const slow = [
    ...(status.readsTimeOut ? [readsTimeOutText] : []),
    ...(first === undefined ? [] : [slownessText(first.node, first)]),
    ...(others.length === 0 ? [] : [`also slow: ${others.map(({ node }) => node).join(', ')}`]),
  ];
  return { ...headline, findings: [...headline.findings, ...missing, ...slow, ...overdue, ...archive] };
}

/** Returns the findings on the page as separate sentences, for views that have their own tables. */
export function statusProblems(status: ClusterStatus): readonly string[] {
  if (status.stale !== undefined && !status.trust.stateOutdated) return [refusals.stateStale().cause];
  const { record, agents, snapshots, uploads } = status;
  return [
    ...leadingSections(status).flat(),
    ...agents
      .filter(({ name, connected }) => !connected && record?.unwanted.includes(name) !== true)
      .map(({ name, state }) => (state.includes(name) ? state : `${name}: ${state}`)),
    ...versionLines(status),
    ...restartLines(agents),
    ...status.rewrittenFiles.map(({ node, path }) => `${node}: another program changed ${path}`),
    ...networkLines(status),
    ...snapshots.failures.map(({ node, message }) => `${node}: no snapshot: ${message}`),
    ...uploadLines(uploads, true)
      .slice(1)
      .map((line) => `uploads: ${line.trim()}`),
    ...retentionLines(status.diskBudgets),
    ...archiveProblems(status.archive).map((line) => `log archive: ${line}`),
    ...webhookLines(status.webhook)
      .slice(1)
      .map((line) => `webhook: ${line.trim()}`),
    ...certificateWarnings(status.certificates),
    ...rotationLines(status.rotation),
  ];
}

function leadingSections(status: ClusterStatus): readonly (readonly string[])[] {
  const { record, advice, nearQuota } = status;
  return [
    record?.adoption?.stage === 'taken' ? ['all nodes are taken; the adoption can still be undone'] : [],
    record?.underWay === undefined ? [] : [underWayText(record.underWay, isUndoing(record))],
    [
      ...(status.unfinished === undefined || record?.underWay !== undefined
        ? []
        : [`unfinished change: ${status.unfinished.action}`]),
      ...(status.missedQuota?.nodes ?? []).map((node) => `${node}: still uses the previous, smaller quota`),
      ...(nearQuota === undefined
        ? []
        : [
            `the data and its history take ${sizeText(nearQuota.usedBytes)} of the ${sizeText(nearQuota.quotaBytes)} quota`,
          ]),
      ...status.failedWrites.map(({ node, reason }) => `${node}: writes fail: ${reason}`),
      // The headline describes the first one.
      ...status.slowMembers.slice(1).map((slow) => slownessText(slow.node, slow)),
      ...[...status.lowDisks, ...status.recentCrashes].map(({ node, reason }) => `${node}: ${reason}`),
      ...(status.authDrift?.changes ?? []),
      ...trustLines(status.trust),
      ...pauseLines(status.healing),
      ...advice
        // The lines above already describe these, with their figures.
        .filter(({ situation }) => situation !== 'notPaused' && situation !== 'lowDiskSpace')
        .map(({ nodes, cause }) => `${nodes.join(', ')}: ${cause}`),
    ],
  ];
}

function networkLines({ agents, record, reachability, readsTimeOut }: ClusterStatus): readonly string[] {
  // A slow leader makes reads fail on every member, so these lines would blame the followers too.
  if (readsTimeOut) return [];
  const wanted = agents.map(({ name }) => name).filter((name) => record?.unwanted.includes(name) !== true);
  return reachabilityProblems(wanted, reachability);
}

/** Returns the suggested next steps. `agentNotes` explains why agents were unreachable. */
export function statusNotes(status: ClusterStatus, agentNotes: readonly Note[]): readonly Note[] {
  const { record, verdict, alarms, agents, advice, certificates, rotation, unwell = 'NODE' } = status;
  const remedy = status.trust.next.map(nextStep);
  if (status.trust.stateOutdated) return remedy;
  if (status.stale !== undefined) return [nextStep(refusals.stateStale().next)];
  if (record === undefined)
    return [
      ...agentNotes,
      ...(agents.some(({ state }) => state === 'active') ? [refusals.keepRunningCluster().next] : []),
      nextStep(status.unfinished?.next ?? stageCommand('bootstrap')),
    ];
  if (record.adoption?.stage === 'taking') return [...agentNotes, nextStep(refusals.takeRemaining().next)];
  // During a TLS failure, most other problems are only symptoms, so give no advice about them. The exceptions are
  // unreachable agents, which block the fix, and an unfinished operation, which may be the cause.
  if (verdict === 'identity')
    return distinctNotes([
      ...agentNotes,
      ...(status.unfinished ? [nextStep(status.unfinished.next)] : []),
      ...remedy,
    ]);
  // If an operation is unfinished, suggest resuming it before anything else. The interruption may be the reason that
  // quorum was lost, and the resumed operation also performs any pending restarts.
  const upgrade = versionLines(status).length === 0 ? [] : [`${coordinator()} upgrade`];
  const resume = [
    ...(status.unfinished === undefined ? upgrade : [status.unfinished.next]),
    ...resumeRotation(rotation),
    ...(status.missedQuota === undefined ? [] : [refusals.otherQuotaRuns(status.missedQuota).next]),
  ];
  // A restore stops the members on purpose, and the agents do not start them until it is resumed.
  const lost =
    verdict === 'noQuorum' && record.underWay === undefined
      ? stepsOf(adviceOn('quorumLost', { node: 'NODE' }))
      : [];
  const next = new Set([
    ...resume,
    ...status.trust.next,
    ...lost,
    ...advice.flatMap((each) => stepsOf(each, 'status')),
  ]);
  if (status.nearQuota !== undefined) next.add(findWritersAdvice());
  if (record.adoption !== undefined) next.add(refusals.finishAdoption().next);
  if (verdict === 'unreachable') next.add(readdressAdvice());
  if (status.authDrift !== undefined) next.add(status.authDrift.next);
  if (status.failedWrites.some(({ kind }) => kind === 'tooLarge'))
    next.add(`raise or remove etcd.maxRequestBytes in the topology, then: ${applyCommand()}`);
  const mayRestart = (node: string) =>
    resume.length === 0 && restartLines(agents.filter(({ name }) => name === node)).length === 0;
  for (const line of rewrittenFileAdvice(status.rewrittenFiles, mayRestart)) next.add(line);
  if (resume.length === 0 && restartLines(agents).length > 0)
    next.add(upgradeWaits(status) ? `${coordinator()} upgrade` : `${coordinator()} restart --pending`);
  if (rotation !== undefined) next.add(rotationAdvice(rotation).next);
  for (const command of renewals(certificates)) next.add(`${coordinator()} ${command}`);
  if (status.snapshots.overdue) next.add(refusals.snapshotsOverdue().next);
  for (const line of uploadAdvice(status)) next.add(line);
  for (const line of archiveAdvice(status.archive)) next.add(line);
  for (const line of webhookAdvice(status.webhook)) next.add(line);
  const commands = [...next].map(nextStep);
  // `explain` describes repairs, so it does not help if all nodes are healthy.
  const explain =
    (isBackupOverdue(status) ||
      status.archive?.degraded ||
      (status.unfinished ?? status.missedQuota) !== undefined) &&
    status.unwell === undefined
      ? []
      : [
          nextStep(
            `${refusals.memberUnhealthy({ node: unwell }).next}   # shows the node's repair status and suggested actions`,
          ),
        ];
  return verdict === 'ok'
    ? commands
    : [
        ...agentNotes,
        ...distinctNotes([...(status.missedQuota === undefined ? alarmNotes(alarms) : []), ...commands]),
        ...explain,
      ];
}

function isBackupOverdue({ snapshots, uploads }: ClusterStatus): boolean {
  return snapshots.overdue || uploads?.overdue === true;
}

function uploadAdvice({ snapshots, uploads }: ClusterStatus): readonly string[] {
  if (uploads === null) return [];
  const { overdue, failures, unconfigured } = uploads;
  if (failures.some(({ kind }) => kind === 'wrongCredentials'))
    return [refusals.correctCredentials({ file: 'the S3 credentials file' }).next];
  if (unconfigured.length > 0) return [`${applyCommand()}   # sends the S3 credentials to the agents`];
  return failures.length > 0 || (overdue && !snapshots.overdue) ? [refusals.uploadNow().next] : [];
}

function stalePage(status: ClusterStatus): string {
  return [
    `Cluster ${status.name}: ${headlineText(statusHeadline(status))}`,
    refusals.stateStale().cause,
    '',
    memberTable(status.members),
  ].join('\n');
}

function trustLines({ stateOutdated, tlsFailures, stale }: ClusterStatus['trust']): readonly string[] {
  return [
    ...(stateOutdated ? [`this state directory is outdated: ${refusals.stateCaOutdated().cause}`] : []),
    ...tlsFailures.map(({ node, reason }) => `${node}: TLS failure: ${reason}`),
    ...stale.map(
      ({ node, ca, installed }) =>
        `${node}: outdated CA bundle: the node trusts a previous ${ca}${installed ? '' : ' until etcd restarts'}`,
    ),
  ];
}

function underWayText(
  { id, nodes, command }: NonNullable<ClusterRecord['underWay']>,
  undoes: boolean,
): string {
  const what = undoes ? 'a restore or recovery is being rolled back' : 'a restore or recovery is in progress';
  return `${what} on ${nodes.join(', ')} (operation ${id}); healing is suspended until it finishes: ${storedCommand(command)}`;
}

/**
 * Reports an unfinished upgrade if the members have different etcd versions. A member that is down still counts,
 * because it may be crashing on data from an upgraded peer. Such a member is assumed to have the version stored in the
 * cluster record.
 */
function versionLines({ members, record }: ClusterStatus): readonly string[] {
  const versions = runningVersions(
    members.map(({ version }) => ({ version: version || record?.etcdVersion })),
  );
  return versions.length < 2
    ? []
    : [`an upgrade is unfinished: members have etcd ${versions.map(({ text }) => text).join(' and ')}`];
}

function restartLines(agents: ClusterStatus['agents']): readonly string[] {
  return agents.flatMap(({ name, pendingRestart }) =>
    pendingRestart === null || !isPending(pendingRestart)
      ? []
      : [`${name} has a pending restart: ${pendingText(pendingRestart)}`],
  );
}

/** Returns true if simply restarting a member would upgrade etcd, bypassing the pre-upgrade checks. */
function upgradeWaits({ agents, members }: ClusterStatus): boolean {
  return agents.some(({ name, pendingRestart }) =>
    isUpgrade(pendingRestart ?? {}, members.find((member) => member.name === name)?.version),
  );
}

/** Adds a blank line before a non-empty section. */
function section(lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : ['', ...lines];
}

/** Describes any self-healing pauses in effect. A pause reported by several agents is listed only once. */
function pauseLines(healing: readonly HealStatus[]): readonly string[] {
  const pauses = healing.flatMap(({ pause }) =>
    pause === null ? [] : [`healing is paused until ${pause.until} by ${pause.by}: ${pause.reason}`],
  );
  return [...new Set(pauses)];
}

function snapshotLines({ agents, snapshots, uploads, archive, diskBudgets }: ClusterStatus): string[] {
  const isComplete = agents.every(({ connected }) => connected);
  return [
    ...scheduledLines(snapshots, isComplete),
    ...uploadLines(uploads, isComplete),
    ...archiveLines(archive),
    ...retentionLines(diskBudgets),
    ...quarantineLines(diskBudgets),
  ];
}
