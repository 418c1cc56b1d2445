/** What installing on every host has in common. */
import type { Cluster } from '../../cluster/core/open-cluster.js';
import type { ReachOptions } from '../../cluster/link/reach-node.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import type { DesiredState } from './plan/plan.js';
import type { SshHost, SshSettings } from './ssh.js';

/** A node, and where ssh reaches its host. */
export interface Target {
  readonly nodeAddress: NodeAddress;
  readonly host: SshHost;
}

export interface InstallContext {
  readonly cluster: Cluster;
  readonly settings: SshSettings;
  readonly source: DesiredState['source'];
  /** Names what this cluster's coordinator leaves on a host for a while. */
  readonly tag: string;
  readonly bootstrapped: boolean;
  readonly reach: ReachOptions;
  readonly signal: AbortSignal;
  /** Progress, a few words. */
  report(nodeAddress: NodeAddress, doing: string): void;
}
