/** Lays out a diagnosis as the JSON document of `status`. See docs/reference/status.md. */

import { actionTexts, outageRow, type Problem } from '@etcd-agent/protocol';
import type { CommandView } from '../../base/view.js';
import { isPartlyAdopted } from '../../cluster/status/cluster-summary.js';
import type { Diagnosis } from '../../cluster/status/diagnose.js';
import { recentCrashes } from '../../cluster/status/findings/healing.js';
import { rejectedClients } from '../../cluster/status/findings/rejected-clients.js';
import { missedQuotaChange, nearQuota } from '../../cluster/status/findings/storage.js';

export function statusDocument(diagnosis: Diagnosis): NonNullable<CommandView['document']> {
  const { name, record, facts, healing, reports, trust } = diagnosis;
  const { stateDir } = facts;
  const waitsOf = (rule: string) =>
    healing.flatMap(({ node, waiting }) =>
      waiting.filter((wait) => wait.rule === rule).map(({ reason }) => ({ node, reason })),
    );
  return {
    kind: 'Status',
    cluster: { name, id: record?.clusterId ?? null, bootstrapped: record?.completedAt !== undefined },
    verdict: diagnosis.verdict,
    problems: diagnosis.problems,
    quorum: diagnosis.quorum,
    readsTimeOut: diagnosis.readsTimeOut,
    leader: diagnosis.leader ?? null,
    alarms: diagnosis.alarms,
    members: diagnosis.members,
    agents: diagnosis.agents,
    unwanted: record?.unwanted ?? [],
    underWay: record?.underWay ?? null,
    adoption: record?.adoption ? { stage: record.adoption.stage, taken: record.adoption.taken } : null,
    accessDenied: waitsOf('accessDenied').map(({ node }) => node),
    pauses: healing.flatMap(({ node, pause }) => (pause === null ? [] : { node, ...pause })),
    drain: diagnosis.drain,
    advice: adviceBySituation(diagnosis),
    sights: diagnosis.reachability,
    snapshots: diagnosis.snapshots,
    uploads: diagnosis.uploads,
    ...(diagnosis.archive && { archive: diagnosis.archive }),
    diskBudgets: diagnosis.diskBudgets,
    webhook: facts.webhook ?? null,
    certificates: diagnosis.certificates,
    hardening: diagnosis.hardening,
    caExchange: facts.rotation ?? null,
    authDrift: facts.authDrift ?? null,
    staleState: facts.stale ?? null,
    unfinished: facts.unfinished ?? null,
    failedWrites: diagnosis.failedWrites,
    slowMembers: diagnosis.slowMembers,
    latency: diagnosis.latency,
    missedQuota: missedQuotaChange(facts) ?? null,
    nearQuota: nearQuota(facts) ?? null,
    lowDisks: waitsOf('lowDiskSpace'),
    recentCrashes: recentCrashes(diagnosis),
    outages: diagnosis.outages.map(outageRow),
    rejectedClients: rejectedClients(diagnosis),
    rewrittenFiles: reports.flatMap(
      ({ node, rewritten }) => rewritten?.files.map((file) => ({ node, ...file })) ?? [],
    ),
    tlsFailures: trust.tlsFailures,
    staleTrust: trust.stale,
    stateCaOutdated: trust.stateOutdated,
    ...(stateDir?.damage && { damagedStateFiles: stateDir.damage.files }),
    conditions: diagnosis.conditions,
    ...(stateDir && { stateBackup: stateDir.backup ?? null }),
  };
}

/** The values of `advice[].situation` that are not the rule or cause of a wait. */
const situationsById: Readonly<Record<string, string>> = {
  healingPaused: 'notPaused',
  watchMode: 'mode',
  nodeUnconfigured: 'specLost',
  memberIsolated: 'isolated',
  peerTrafficBlocked: 'raftBlocked',
  tlsFailure: 'tlsFailure',
};

/** The `advice` field lists every wait by name, for programs that do not read `problems`. Its steps are the diagnosis's. */
function adviceBySituation({ healing, problems, verdict, facts }: Diagnosis) {
  if (facts.stale !== undefined || facts.record === undefined || isPartlyAdopted(facts.record)) return [];
  const problemOn = (node: string) => problems.find(({ nodes }) => nodes.includes(node)) ?? problems[0];
  const waits = healing
    .flatMap(({ node, waiting }) =>
      waiting.map(({ rule, cause, reason }) => ({ node, situation: cause ?? rule, reason })),
    )
    .filter(({ situation }) => situation !== 'quorumLost' || verdict === 'down');
  return [
    ...waits.flatMap((wait) => {
      const { node, situation, reason } = wait;
      const same = waits.filter((each) => each.situation === situation);
      const nodes = [...new Set(same.map((each) => each.node))];
      return same[0] === wait ? { situation, cause: reason, next: stepsOf(problemOn(node)), nodes } : [];
    }),
    ...problems.flatMap((problem) => {
      const situation = situationsById[problem.id];
      return situation === undefined
        ? []
        : { situation, cause: problem.cause, next: stepsOf(problem), nodes: problem.nodes };
    }),
  ];
}

function stepsOf(problem: Problem | undefined): string[] {
  return problem === undefined ? [] : actionTexts(problem);
}
