/** Notes on what applications have experienced, even if the cluster is healthy now. */

import type { RejectionReason } from '@etcd-agent/etcd';
import {
  type Action,
  conditional,
  formatDuration,
  freeMemory,
  type OutageCause,
  problemOf,
  type RejectedClient,
  rejectionsPeriodMs,
  taskAction,
} from '@etcd-agent/protocol';
import { ageText } from '../../../base/durations.js';
import type { Outage } from '../../outages/merge-outages.js';
import { outageCauseText, outageEffectText, utcText } from '../../outages/outage-text.js';
import type { ClusterSummary } from '../cluster-summary.js';
import { coordinatorAction } from './actions.js';
import type { ClusterProblem } from './problem-ids.js';

/** One failed command retries about this often. */
const rejectionsMin = 3;
const addressesMax = 3;

export function findClientNotes(summary: ClusterSummary): ClusterProblem[] {
  return [...findRejectedClients(summary), ...findRecentOutages(summary)];
}

/** An outage that continues is one of the problems instead. */
function findRecentOutages(summary: ClusterSummary): ClusterProblem[] {
  const outages = summary.outages.filter(
    ({ cause, scope, backMs }) => cause !== 'planned' && scope !== 'election' && backMs !== undefined,
  );
  const shared = outages.filter(({ scope }) => scope === 'cluster');
  const [worst] = (shared.length > 0 ? shared : outages).toSorted(
    (a, b) => b.stillDownMs - b.downMs - (a.stillDownMs - a.downMs),
  );
  if (worst === undefined) return [];
  const age = ageText(summary.facts.at.getTime() - worst.downMs);
  const list = coordinatorAction('events --since 24h', 'lists each outage');
  return [
    problemOf('recentOutage', {
      severity: 'note',
      cause: `${outageEffectText(worst)} at ${utcText(worst.downMs)} (${age} ago)`,
      consequence: outageCauseText(worst),
      detail:
        outages.length > 1 ? `the worst of ${outages.length} unplanned outages in the last 24 hours` : '',
      actions: outages.length > 1 ? [investigate(worst, summary), list] : [investigate(worst, summary)],
    }),
  ];
}

const investigations: Readonly<Partial<Record<OutageCause, string>>> = {
  paused: 'check the hypervisor for a snapshot, a migration or overcommitted CPUs at that time',
  disk: 'check the storage, and any backup or snapshot that ran at that time',
  defrag: 'find the job that runs etcdctl defrag, and have it run coordinator defrag instead',
  unreachable: "check the host's power, hypervisor and network at that time",
  cutOff: 'check the network between the hosts at that time',
  peerTraffic: "check the firewall and the network of etcd's peer port at that time",
};

function investigate({ cause, origins, servedMs, downMs }: Outage, { healing }: ClusterSummary): Action {
  if (cause === 'outOfMemory') return conditional('unless you have fixed the cause', freeMemory(origins));
  if (cause === 'alarm') return coordinatorAction('events --since 24h', 'shows what raised the alarm');
  const task = investigations[cause];
  if (task !== undefined) return taskAction([], task);
  const log = healing.find(({ node }) => node === origins[0])?.seen.find(({ what }) => what === 'logCommand');
  const journal = `journalctl --since '${utcText(servedMs - 30_000)}' --until '${utcText(downMs + 10_000)}'`;
  return taskAction(origins, 'read the log of that time', log?.text ?? journal);
}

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

function findRejectedClients(summary: ClusterSummary): ClusterProblem[] {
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
