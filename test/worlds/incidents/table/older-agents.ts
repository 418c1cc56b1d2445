/** Incidents of the other tables with agents of the previous release, which must get the same diagnosis. */
import { previousRelease } from '../../../support/releases.js';
import type { Incident } from '../incident.js';
import { type LoopbackOptions, type LoopbackSite, loopbackCluster } from '../sites.js';
import { hostIncidents } from './hosts.js';
import { resourceIncidents, smallQuota } from './resources.js';

export const olderAgentIncidents = [
  withOlderAgents('two-members-wiped'),
  withOlderAgents('client-port-taken'),
  withOlderAgents('quota-full', { etcd: smallQuota }),
  withOlderAgents('host-lost'),
  withOlderAgents('etcd-hung-in-watch-mode', { healing: 'mode: watch' }),
];

function withOlderAgents(name: string, options: LoopbackOptions = {}): Incident<LoopbackSite> {
  return {
    ...[...hostIncidents, ...resourceIncidents].find((incident) => incident.name === name)!,
    name: `older-agents-${name}`,
    open: loopbackCluster({ ...options, release: previousRelease }),
  };
}
