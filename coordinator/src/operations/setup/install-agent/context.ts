/** Context shared across all hosts during agent installation. */

import type { NodeConnectOptions } from '../../../cluster/link/connect-node.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import type { DesiredHostState } from './plan/plan.js';
import type { SshHost, SshSettings } from './ssh.js';

/** A node and its ssh destination. */
export interface InstallTarget {
  readonly nodeAddress: NodeAddress;
  readonly host: SshHost;
}

export interface AgentInstallContext {
  readonly cluster: Cluster;
  readonly settings: SshSettings;
  readonly source: DesiredHostState['source'];
  readonly replacesCoordinator?: boolean;
  /** A tag in the names of the temporary directories on a host. It identifies the state directory, whose lock proves that older ones are unused. */
  readonly tag: string;
  readonly bootstrapped: boolean;
  readonly reach: NodeConnectOptions;
  readonly signal: AbortSignal;
  /** Reports a short progress message. */
  report(nodeAddress: NodeAddress, activity: string): void;
}
