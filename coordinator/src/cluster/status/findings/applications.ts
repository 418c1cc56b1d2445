/** Problems with the isolation of the applications, and with its effect on Patroni. */
import {
  fixedPatroniReleases,
  predatesPatroniFixes,
  recommendedPatroniReleases,
  renewalRequiresLogin,
} from '@etcd-agent/etcd';
import { conditional, problemOf, taskAction } from '@etcd-agent/protocol';
import { clientRowLabel } from '../../../store/ca/ledger/certificate-row.js';
import { runningVersions } from '../../agents/plan/versions.js';
import { describeCluster } from '../../patroni/plan/conflicts.js';
import { summarizeClusters } from '../../patroni/plan/patronictl.js';
import type { ClusterSummary } from '../cluster-summary.js';
import { coordinatorAction } from './actions.js';
import type { ClusterProblem } from './problem-ids.js';

export function findApplicationProblems(summary: ClusterSummary): ClusterProblem[] {
  const { applications } = summary.facts;
  if (applications === undefined) return [];
  return applications.isAuthEnabled ? findOutdatedPatroni(summary) : findDisabledAuthentication(summary);
}

function findDisabledAuthentication({ facts }: ClusterSummary): ClusterProblem[] {
  const isRequired = facts.cluster.topology.authentication === true;
  const hasApplications =
    facts.certificates.some(({ node }) => node === clientRowLabel) ||
    facts.applications?.patroni.clusters.length !== 0;
  // After a restore, `authChanged` reports the same. An unfinished adoption refuses `auth enable`.
  if (
    !(isRequired || hasApplications) ||
    facts.authDrift !== undefined ||
    facts.record?.adoption !== undefined
  )
    return [];
  return [
    problemOf('authDisabled', {
      severity: isRequired ? 'warning' : 'note',
      cause: `the applications are not isolated, because authentication is disabled${isRequired ? ' although the topology enables it' : ''}`,
      consequence: 'Each can change all keys, save a snapshot and remove members',
      actions: [coordinatorAction('auth enable')],
    }),
  ];
}

function findOutdatedPatroni({ facts: { applications, observed } }: ClusterSummary): ClusterProblem[] {
  const outdated = (applications?.patroni.clusters ?? [])
    .map((cluster) => ({ ...cluster, members: cluster.members.filter(predatesPatroniFixes) }))
    .filter(({ members }) => members.length > 0);
  if (outdated.length === 0) return [];
  const members = (observed?.endpoints ?? []).map(({ status }) => ({ version: status?.version }));
  const isAffected = renewalRequiresLogin(runningVersions(members));
  return [
    problemOf('patroniOutdated', {
      severity: isAffected ? 'warning' : 'note',
      cause: `${summarizeClusters(outdated.map(describeCluster), '; ')}: older than ${fixedPatroniReleases}`,
      consequence: isAffected
        ? 'With authentication, it can demote its primary whenever a member stops, so routine defragmentation is postponed'
        : 'With authentication, it could demote its primary after an upgrade of etcd',
      actions: [
        taskAction(
          [],
          `upgrade Patroni to ${recommendedPatroniReleases}; see docs/guides/patroni.md#upgrade-patroni`,
        ),
        conditional('if you cannot upgrade it', coordinatorAction('auth disable')),
      ],
    }),
  ];
}
