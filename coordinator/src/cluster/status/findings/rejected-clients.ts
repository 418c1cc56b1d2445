/** The note on clients whose TLS handshakes or logins keep failing. Such a client often reports only a timeout. */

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
import { ageText } from '../../../base/durations.js';
import type { ClusterSummary } from '../cluster-summary.js';
import { coordinatorAction } from './actions.js';
import type { ClusterProblem } from './problem-ids.js';

/** For each address and member. Fewer are a stray connection, such as a browser's. */
const rejectionsMin = 3;
const listedMax = 3;

/** Without a task, the fix is a new certificate. */
const reasons: Readonly<Record<RejectionReason, readonly [text: string, task?: string]>> = {
  plaintext: [
    'does not use TLS',
    "change its endpoints to https://, and give it etcd's CA and a client certificate",
  ],
  noCertificate: ['sends no certificate'],
  unknownCa: ['has a certificate from another CA'],
  expired: ['has a certificate that has expired or is not yet valid'],
  revoked: ['has a revoked certificate', 'stop it, or issue a new certificate if it should have access'],
  wrongUsage: ['has a certificate that is not for clients'],
  serverNotTrusted: [
    "does not trust etcd's certificate",
    "give it etcd's current CA, and an endpoint whose name or address is in the member's certificate",
  ],
  tlsVersion: ['shares no TLS version or cipher suite with etcd', 'update its TLS library or settings'],
};

export function findRejectedClients(summary: ClusterSummary): ClusterProblem[] {
  const clients = rejectedClients(summary);
  const groups = Object.entries(reasons).flatMap(([reason, [text, task]]) => {
    const matching = clients.filter((client) => client.reason === reason);
    const [worst] = matching;
    if (worst === undefined) return [];
    const fix = task === undefined ? issueCertificate(worst, summary) : taskAction([], task);
    return { line: evidenceOf(matching, text), action: conditional(`for the client that ${text}`, fix) };
  });
  const logins = clients.filter(({ reason }) => reason === 'login');
  const failures = [
    ...(groups.length > 0 ? ['TLS connections'] : []),
    ...(logins.length > 0 ? ['logins'] : []),
  ];
  if (logins.length > 0) groups.push(describeLogins(logins));
  const [first, ...others] = groups.map(({ action }) => action);
  if (first === undefined) return [];
  return [
    problemOf('clientsRejected', {
      nodes: [...new Set(clients.map(({ node }) => node))].sort(),
      severity: 'note',
      cause: `${failures.join(' and ')} failed repeatedly in the last ${formatDuration(rejectionsPeriodMs)}`,
      consequence: 'These clients may report only a timeout',
      detail: groups.map(({ line }) => line).join('\n'),
      actions: [first, ...others],
    }),
  ];
}

/** The rejections that recur, most frequent first. None during a TLS failure, when they include our own connections. */
export function rejectedClients({
  reports,
  trust,
}: ClusterSummary): (RejectedClient & { readonly node: string })[] {
  if (trust.tlsFailures.length > 0) return [];
  return reports
    .flatMap(({ node, rejected }) => rejected?.clients.map((client) => ({ node, ...client })) ?? [])
    .filter(({ count }) => count >= rejectionsMin)
    .sort((a, b) => b.count - a.count);
}

function evidenceOf(clients: readonly RejectedClient[], text: string): string {
  return `a client at ${shortList(clients.map(({ address }) => address))} ${text} (${frequencyOf(clients)})`;
}

function describeLogins(logins: readonly RejectedClient[]): { line: string; action: Action } {
  const users = logins.map(({ user }) => user ?? 'an unknown user');
  const fix = taskAction(
    [],
    "correct the user name and password in the client's settings, such as Patroni's etcd3 section",
  );
  return {
    line: `a client cannot log in as ${shortList(users)} (${frequencyOf(logins)})`,
    action: conditional('for the client that cannot log in', fix),
  };
}

function shortList(items: readonly string[]): string {
  const distinct = [...new Set(items)];
  const more = distinct.length > listedMax ? ` and ${distinct.length - listedMax} more` : '';
  return `${distinct.slice(0, listedMax).join(', ')}${more}`;
}

/** The note outlasts the fix, so only the age of the last rejection shows that the fix has worked. */
function frequencyOf(clients: readonly RejectedClient[]): string {
  const count = clients.reduce((sum, client) => sum + client.count, 0);
  const ages = clients.flatMap(({ ageMs }) => ageMs ?? []);
  return `${count} times${ages.length === 0 ? '' : `, last ${ageText(Math.min(...ages))} ago`}`;
}

/** etcd does not log which certificate it rejected, so the name comes from our own records or from the address. */
function issueCertificate({ address, reason }: RejectedClient, { certificates }: ClusterSummary): Action {
  const standing = reason === 'expired' ? 'expired' : 'untrusted';
  const known = certificates.find(
    (each) => each.standing === standing && each.renewedBy.startsWith('certs client '),
  );
  if (known !== undefined) return coordinatorAction(known.renewedBy, 'then deploy the new files');
  const name = ['client', ...(address.match(/[\da-f]+/g) ?? [])].join('-');
  return coordinatorAction(
    `certs client ${name}`,
    "or the application's name; add --for patroni for Patroni; then deploy the files",
  );
}
