/** The note on clients whose TLS handshakes keep failing. Such a client often reports only a timeout. */

import type { RejectionReason } from '@etcd-agent/etcd';
import {
  type Action,
  conditional,
  formatDuration,
  problemOf,
  type RejectedClient,
  rejectionsPeriodMs,
  taskAction,
} from '@etcd-agent/protocol';
import type { ClusterSummary } from '../cluster-summary.js';
import { coordinatorAction } from './actions.js';
import type { ClusterProblem } from './problem-ids.js';

/** One failed command retries about this often. */
const rejectionsMin = 3;
const addressesMax = 3;

const newCertificate = (): Action =>
  coordinatorAction('certs client NAME', 'then give the client the new files');

const rejections: Readonly<Record<RejectionReason, readonly [text: string, fix: () => Action]>> = {
  plaintext: [
    'does not use TLS',
    () => taskAction([], "change its endpoints to https://, and give it etcd's CA and a client certificate"),
  ],
  noCertificate: [
    'sends no certificate',
    () =>
      taskAction(
        [],
        "configure a client certificate and key from this cluster's CA; a client withholds one from another CA",
      ),
  ],
  unknownCa: ['has a certificate from another CA', newCertificate],
  expired: ['has a certificate that has expired or is not yet valid', newCertificate],
  revoked: [
    'has a revoked certificate',
    () => taskAction([], 'stop it, or issue a new certificate if it should have access'),
  ],
  wrongUsage: ['has a certificate that is not for clients', newCertificate],
  serverNotTrusted: [
    "does not trust etcd's certificate",
    () =>
      taskAction(
        [],
        "give it etcd's current CA, and an endpoint whose name or address is in the member's certificate",
      ),
  ],
  tlsVersion: [
    'shares no TLS version or cipher suite with etcd',
    () => taskAction([], 'update its TLS library or settings'),
  ],
};

/** The rejections of each member that recur. During a TLS failure, they include the coordinator and the peers. */
export function rejectedClients({
  reports,
  trust,
}: ClusterSummary): (RejectedClient & { readonly node: string })[] {
  if (trust.tlsFailures.length > 0) return [];
  return reports
    .flatMap(({ node, rejected }) => rejected?.clients.map((client) => ({ node, ...client })) ?? [])
    .filter(({ count }) => count >= rejectionsMin);
}

export function findRejectedClients(summary: ClusterSummary): ClusterProblem[] {
  const clients = rejectedClients(summary);
  const groups = Object.entries(rejections).flatMap(([reason, [text, fix]]) => {
    const matching = clients.filter((client) => client.reason === reason);
    const addresses = [...new Set(matching.map(({ address }) => address))];
    const more = addresses.length > addressesMax ? ` and ${addresses.length - addressesMax} more` : '';
    const count = matching.reduce((sum, client) => sum + client.count, 0);
    const line = `a client at ${addresses.slice(0, addressesMax).join(', ')}${more} ${text} (${count} times)`;
    return count === 0 ? [] : { line, action: conditional(`for the client that ${text}`, fix()) };
  });
  const [first, ...others] = groups.map(({ action }) => action);
  if (first === undefined) return [];
  return [
    problemOf('clientsRejected', {
      nodes: [...new Set(clients.map(({ node }) => node))],
      severity: 'note',
      cause: `TLS connections failed repeatedly in the last ${formatDuration(rejectionsPeriodMs)}`,
      consequence: 'These clients may report only a timeout',
      detail: groups.map(({ line }) => line).join('\n'),
      actions: [first, ...others],
    }),
  ];
}
