/** Lays out a diagnosis as the page of `status`. */

import { type Problem, problemLines } from '@etcd-agent/protocol';
import { logArchiveLines } from '../../cluster/status/backups/archived-log.js';
import { quarantineLines, workingCopyLines } from '../../cluster/status/backups/disk-budgets.js';
import { scheduledSnapshotLines } from '../../cluster/status/backups/scheduled-snapshots.js';
import { stateBackupLine } from '../../cluster/status/backups/state-backup.js';
import { uploadStatusLines } from '../../cluster/status/backups/uploaded-snapshots.js';
import type { Diagnosis } from '../../cluster/status/diagnose.js';
import { certificateExpiryLine } from '../../cluster/status/security/certificates.js';
import { hardeningLines } from '../../cluster/status/security/hardening.js';
import { headlineText, statusHeadline } from '../../cluster/status/verdict.js';
import { webhookStatusLines } from '../../cluster/status/webhook-deliveries.js';
import { alarmTable } from './alarms.js';
import { memberTable } from './members.js';
import { reachabilityTable } from './reachability.js';
import { renderTable } from './table.js';

export function statusPage(diagnosis: Diagnosis, isVerbose = false): string {
  const { record, alarms, members, agents, reachability, problems, verdict } = diagnosis;
  const versions = new Set(agents.flatMap(({ version }) => version ?? []));
  const showsAgents = isVerbose || record === undefined || versions.size > 1;
  // The matrix shows who is on which side of a partition.
  const showsNetwork =
    isVerbose || problems.some(({ id, nodes }) => id === 'memberIsolated' && nodes.length > 1);
  return paragraphs([
    [diagnosisText(diagnosis)],
    members.length > 0 ? [memberTable(members, diagnosis.slowMembers)] : [],
    isVerbose && alarms.length > 0 ? [alarmTable(alarms)] : [],
    showsAgents ? [agentTable(diagnosis)] : [],
    showsNetwork && reachability.length > 0
      ? [
          reachabilityTable(
            agents.map(({ name }) => name),
            reachability,
          ),
        ]
      : [],
    summaryLines(diagnosis),
    isVerbose || verdict === 'serving' || diagnosis.isWhole ? hardeningLines(diagnosis.hardening) : [],
  ]);
}

/** The headline and the problems, with which `status`, `explain` and `check` begin. */
export function diagnosisText(
  diagnosis: Diagnosis,
  problems: readonly Problem[] = diagnosis.problems,
): string {
  const { name, record, facts } = diagnosis;
  const id = record === undefined || facts.stale !== undefined ? '' : ` (${record.clusterId})`;
  return paragraphs([
    [`Cluster ${name}${id}: ${headlineText(statusHeadline(diagnosis))}`],
    ...problems.map(problemLines),
  ]);
}

function summaryLines(diagnosis: Diagnosis): string[] {
  const { record, facts, agents, snapshots, uploads, archive, diskBudgets, certificates } = diagnosis;
  const backup = facts.stateDir?.backup;
  const local = [
    certificateExpiryLine(certificates),
    ...(backup === undefined ? [] : [stateBackupLine(backup)]),
  ];
  if (record === undefined || facts.stale !== undefined) return local;
  const isComplete = agents.every(({ connected }) => connected);
  return [
    ...(record.unwanted.length === 0 ? [] : [`removed by an operator: ${record.unwanted.join(', ')}`]),
    ...(record.leaving === undefined
      ? []
      : [`to be removed once every new node has joined: ${record.leaving.join(', ')}`]),
    ...scheduledSnapshotLines(snapshots, isComplete, record.underWay !== undefined),
    ...uploadStatusLines(uploads, isComplete),
    ...logArchiveLines(archive),
    ...quarantineLines(diskBudgets),
    ...workingCopyLines(diskBudgets),
    ...webhookStatusLines(facts.webhook),
    ...local,
  ];
}

function agentTable({ agents }: Diagnosis): string {
  return renderTable(
    ['AGENT', 'ADDRESS', 'VERSION', 'CONNECTED', 'ETCD'],
    agents.map(({ name, address, version, connected, state }) => [
      name,
      address,
      version ?? '',
      connected ? 'yes' : 'no',
      state,
    ]),
  );
}

/** Separates the groups of lines that are not empty with blank lines. */
export function paragraphs(groups: readonly (readonly string[])[]): string {
  return groups.flatMap((lines) => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n');
}
