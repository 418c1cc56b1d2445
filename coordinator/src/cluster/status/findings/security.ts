/** Findings about authentication, certificates and CAs. */

import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { rotationAdvice } from '../../../store/ca/rotation-record.js';
import { type ClusterSummary, isPartlyAdopted } from '../cluster-summary.js';
import {
  certificateExitCode,
  certificateExpiryLine,
  certificateWarnings,
  renewalCommands,
} from '../security/certificates.js';
import { hardeningItems, hardeningLines } from '../security/hardening.js';
import { caRotationLines } from '../security/rotation.js';
import type { Finding } from './finding.js';

export function checkAuthDrift({ facts: { authDrift } }: ClusterSummary): Finding {
  if (authDrift === undefined) return { json: { authDrift: null } };
  return { severity: 'degraded', lines: authDrift.changes, json: { authDrift }, next: [authDrift.next] };
}

export function checkTrust({ trust }: ClusterSummary): Finding {
  const { stateOutdated, tlsFailures, stale, next } = trust;
  return {
    severity: next.length > 0 ? 'degraded' : 'info',
    lines: [
      ...(stateOutdated
        ? [`this state directory is outdated: ${refusalAdvice.stateCaOutdated().cause}`]
        : []),
      ...tlsFailures.map(({ node, reason }) => `${node}: TLS failure: ${reason}`),
      ...stale.map(
        ({ node, ca, installed }) =>
          `${node}: outdated CA bundle: the node trusts a previous ${ca}${installed ? '' : ' until etcd restarts'}`,
      ),
    ],
    json: { tlsFailures, staleTrust: stale, stateCaOutdated: stateOutdated },
    next,
  };
}

export function checkCertificates({ certificates }: ClusterSummary): Finding {
  const problems = certificateWarnings(certificates);
  return {
    severity: certificateExitCode(certificates) === 'ok' ? 'info' : 'degraded',
    section: 'certificates',
    lines: [certificateExpiryLine(certificates), ...problems],
    problems,
    json: { certificates },
    next: renewalCommands(certificates).map((command) => `${coordinator()} ${command}`),
  };
}

export function checkCaRotation({ facts: { rotation } }: ClusterSummary): Finding {
  if (rotation === undefined) return { json: { caExchange: null } };
  return {
    // The cluster may still trust the compromised CA.
    severity: rotation.stolen ? 'degraded' : 'info',
    section: 'certificates',
    lines: caRotationLines(rotation),
    json: { caExchange: rotation },
    next: [rotationAdvice(rotation).next],
  };
}

export function checkHardening({ facts: { cluster, agents, v2 }, record }: ClusterSummary): Finding {
  if (isPartlyAdopted(record)) return { json: { hardening: [] } };
  const hardening = hardeningItems({
    cluster,
    adopted: agents.adopted,
    certificates: agents.hashed,
    caKeyFiles: agents.reports.map(({ node, caKeyFiles }) => ({ node, paths: caKeyFiles ?? [] })),
    v2,
  });
  return { section: 'hardening', lines: hardeningLines(hardening), problems: [], json: { hardening } };
}
