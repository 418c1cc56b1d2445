/** Faults in a cluster of three nodes, and what the Grafana dashboard must show for each. */
import type { ClusterMetricSamples } from './sampled-cluster.js';

export interface DashboardPanel {
  readonly title: string;
  readonly targets: readonly { readonly expr: string }[];
  readonly fieldConfig: { defaults: { mappings: { options: Record<string, { text: string }> }[] } };
}

interface DashboardScenario {
  stage(cluster: ClusterMetricSamples): void;
  /** The number of nodes that need an operator. */
  readonly count: number;
  /** The states of n0, n1 and n2. */
  readonly states: readonly string[];
}

export const dashboardScenarios: Readonly<Record<string, DashboardScenario>> = {
  'counts no node of a healthy cluster': { stage() {}, count: 0, states: ['Healthy', 'Healthy', 'Healthy'] },
  'counts and names a host that is off, and not the two that report it': {
    stage(cluster) {
      cluster.hostDown('n2');
      report(cluster, 'hostSilent', ['n0', 'n1']);
    },
    count: 1,
    states: ['Healthy', 'Healthy', 'Unreachable'],
  },
  'names a drained host that is off, and does not count it': {
    stage(cluster) {
      cluster.set('drain_end_timestamp_seconds{peer="n2"}', 1_800);
      cluster.hostDown('n2');
      report(cluster, 'hostSilent', ['n0', 'n1']);
    },
    count: 0,
    states: ['Healthy', 'Healthy', 'Drained'],
  },
  'counts two hosts that are off, and not the survivor without a quorum': {
    stage(cluster) {
      cluster.hostDown('n1');
      cluster.hostDown('n2');
      cluster.quorumLost();
      report(cluster, 'quorumLost', ['n0']);
    },
    count: 2,
    states: ['Not serving', 'Unreachable', 'Unreachable'],
  },
  'counts every node if the quorum is lost although all hosts are up': {
    stage(cluster) {
      cluster.quorumLost();
      report(cluster, 'quorumLost', cluster.nodes);
    },
    count: 3,
    states: ['Needs an operator', 'Needs an operator', 'Needs an operator'],
  },
  'counts the node that has repeated outages': {
    stage(cluster) {
      cluster.set('peer_repeated_outages{peer="n1"}', 1, 'n0', 'n2');
      report(cluster, 'repeatedOutages', ['n0', 'n2']);
    },
    count: 1,
    states: ['Healthy', 'Needs an operator', 'Healthy'],
  },
  'counts a blocked repair, and names a stopped agent': {
    stage(cluster) {
      cluster.memberDown('n0');
      report(cluster, 'etcdCrashes', ['n0']);
      cluster.agentDown('n1');
    },
    count: 1,
    states: ['Needs an operator', 'No agent', 'Healthy'],
  },
};

function report(cluster: ClusterMetricSamples, rule: string, nodes: readonly string[]): void {
  cluster.set(`repair_blocked{rule="${rule}",cause="none",needs_person="true"}`, 1, ...nodes);
  cluster.set('person_needed', 1, ...nodes);
}
