/** Notes on what applications have experienced, even if the cluster is healthy now. */

import type { Outage } from '@etcd-agent/protocol';
import {
  type Action,
  conditional,
  erasedJournalHint,
  freeMemory,
  type OutageCause,
  outageCauseText,
  outageEffectText,
  problemOf,
  taskAction,
  utcText,
} from '@etcd-agent/protocol';
import { ageText } from '../../../base/durations.js';
import type { ClusterSummary } from '../cluster-summary.js';
import { coordinatorAction } from './actions.js';
import type { ClusterProblem } from './problem-ids.js';
import { findRejectedClients } from './rejected-clients.js';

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
      cause: `${outageEffectText(worst)} at about ${utcText(worst.downMs)} (${age} ago)`,
      consequence: outageCauseText(worst),
      detail: outages.length > 1 ? outageCountText(shared.length, outages.length - shared.length) : '',
      actions: outages.length > 1 ? [investigate(worst, summary), list] : [investigate(worst, summary)],
    }),
  ];
}

function outageCountText(ofCluster: number, ofMembers: number): string {
  const counted = (count: number): string =>
    count === 0 ? 'no unplanned outage' : `${count} unplanned ${count === 1 ? 'outage' : 'outages'}`;
  const members = ofMembers === 0 ? '' : `, and single members had ${ofMembers}`;
  return `in the last 24 hours, the cluster had ${counted(ofCluster)}${members}`;
}

const investigations: Readonly<Partial<Record<OutageCause, string>>> = {
  paused: 'check the hypervisor for a snapshot, a migration or overcommitted CPUs at that time',
  disk: 'check the storage, and any backup or snapshot that ran at that time',
  defrag: "find the job that runs etcdctl defrag, and leave that to the agents' maintenance",
  alarm: 'check the events of that time for what raised the alarm',
  wrongAddress: "check the host's network interface, DHCP lease and DNS record at that time",
  unreachable: "check the host's power, hypervisor and network at that time",
  cutOff: 'check the network between the hosts at that time',
  peerTraffic: "check the firewall and the network of etcd's peer port at that time",
};

function investigate({ cause, origins, servedMs, downMs }: Outage, { healing }: ClusterSummary): Action {
  if (cause === 'outOfMemory') return conditional('unless you have fixed the cause', freeMemory(origins));
  const task = investigations[cause];
  if (task !== undefined) return taskAction([], task);
  const log = healing.find(({ node }) => node === origins[0])?.seen.find(({ what }) => what === 'logCommand');
  const journal = `journalctl --since '${utcText(servedMs - 30_000)}' --until '${utcText(downMs + 10_000)}'`;
  if (log !== undefined) return taskAction(origins, 'read the log of that time', log.text);
  return taskAction(origins, `read the log of that time (${erasedJournalHint})`, journal);
}
