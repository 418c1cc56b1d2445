/** Problems with authentication, certificates and CAs. */

import { isCertificateReadFailure } from '@etcd-agent/etcd';
import { problemOf, unreadableCertificateProblem } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { rotationAdvice } from '../../../store/ca/rotation-record.js';
import { type ClusterSummary, namesOf } from '../cluster-summary.js';
import { certificateExitCode, certificateWarnings, renewalCommands } from '../security/certificates.js';
import { caRotationText } from '../security/rotation.js';
import { advisedActions, coordinatorAction } from './actions.js';
import { findApplicationProblems } from './applications.js';
import { outageConsequence, outageSeverity } from './outage.js';
import type { ClusterProblem } from './problem-ids.js';

export function findTlsFailures(summary: ClusterSummary): ClusterProblem[] {
  const { tlsFailures, stale, next } = summary.trust;
  const staleText = stale.map(
    ({ node, ca, installed }) => `${node} trusts a previous ${ca}${installed ? '' : ' until etcd restarts'}`,
  );
  const expired = summary.certificates.filter(
    ({ standing, isClient }) => standing === 'expired' && !isClient,
  );
  const isLocal = expired.length === 1 && expired[0]?.name === 'operator';
  const reasons = isLocal
    ? ["this host's operator certificate has expired"]
    : tlsFailures.map(({ reason }) => reason);
  const unreadable = summary.nodes.filter(({ name }) =>
    tlsFailures.some(({ node, reason }) => node === name && isCertificateReadFailure(reason)),
  );
  if (unreadable[0] !== undefined) {
    const impact = { nodes: namesOf(unreadable), severity: outageSeverity(summary) };
    return [unreadableCertificateProblem(impact, unreadable[0].clientPort, coordinator())];
  }
  if (tlsFailures.length > 0)
    return [
      problemOf('tlsFailure', {
        nodes: tlsFailures.map(({ node }) => node),
        severity: outageSeverity(summary),
        cause: `TLS failure: ${[...new Set(reasons)].join('; ')}`,
        detail: [...certificateWarnings(summary.certificates), ...staleText].join('\n'),
        consequence: isLocal
          ? 'Applications with their own certificates are not affected'
          : outageConsequence(summary),
        actions: advisedActions(next.join('\n')),
      }),
    ];
  if (stale.length === 0) return [];
  return [
    problemOf('caOutdated', {
      nodes: [...new Set(stale.map(({ node }) => node))],
      severity: next.length > 0 ? 'warning' : 'note',
      cause: 'outdated CA bundle',
      detail: staleText.join('\n'),
      consequence: "The node accepts that CA's certificates",
      actions: next.length > 0 ? advisedActions(next.join('\n')) : [coordinatorAction('restart --pending')],
    }),
  ];
}

export function findSecurityProblems(summary: ClusterSummary): ClusterProblem[] {
  return [
    ...findAuthDrift(summary),
    ...findApplicationProblems(summary),
    ...findCaRotation(summary),
    ...findExpiringCertificates(summary),
  ];
}

function findAuthDrift({ facts: { authDrift } }: ClusterSummary): ClusterProblem[] {
  if (authDrift === undefined) return [];
  return [
    problemOf('authChanged', {
      severity: 'warning',
      cause: authDrift.changes.join('; '),
      consequence: 'Clients may have gained or lost access',
      actions: advisedActions(authDrift.next),
    }),
  ];
}

function findCaRotation({ facts: { rotation } }: ClusterSummary): ClusterProblem[] {
  if (rotation === undefined) return [];
  return [
    problemOf('caRotation', {
      severity: rotation.stolen ? 'warning' : 'note',
      cause: caRotationText(rotation),
      consequence: `${rotation.stolen ? 'A compromised CA' : 'The previous CAs'} may be trusted until the rotation has finished`,
      actions: advisedActions(rotationAdvice(rotation).next),
    }),
  ];
}

/** Returns one problem for each command that renews certificates. `tlsFailure` lists them if they have caused it. */
function findExpiringCertificates({ certificates, trust }: ClusterSummary): ClusterProblem[] {
  if (trust.tlsFailures.length > 0) return [];
  return renewalCommands(certificates).map((command) => {
    const rows = certificates.filter((row) => renewalCommands([row]).includes(command));
    return problemOf('certificateExpiring', {
      severity: certificateExitCode(rows) === 'ok' ? 'note' : 'warning',
      cause: certificateWarnings(rows).join('; '),
      consequence: 'Connections fail without a valid certificate',
      actions: advisedActions(`${coordinator()} ${command}`),
    });
  });
}
