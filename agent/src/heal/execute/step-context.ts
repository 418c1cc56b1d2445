/** The input of a healing step's executor. */

import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import type { EventLog } from '../../host/state/events.js';
import type { HealStore } from '../../host/state/heal-store.js';
import type { StoredIdentity } from '../../host/state/store.js';
import type { Credentials } from '../observe/cluster/etcd-clients.js';
import type { ClusterObservation } from '../observe/cluster/observe-cluster.js';
import type { MaintenanceState } from '../observe/maintenance-state.js';
import type { TransferHistory } from '../observe/transfer-history.js';
import type { ObservedState } from '../plan/observed-state.js';
import type { HealDecision } from '../plan/step.js';
import type { DataGate } from './data-gate.js';
import type { OfflineDefrag } from './offline-defrag.js';

export interface HealStepContext {
  readonly host: AgentHost;
  readonly heal: HealStore;
  readonly events: EventLog;
  /** This node's member spec, updated with the current member ID. */
  readonly spec: MemberSpec;
  readonly observation: ClusterObservation;
  readonly observed: ObservedState;
  readonly decision: HealDecision;
  readonly maintenance: MaintenanceState;
  readonly transfers: TransferHistory;
  readonly identity: StoredIdentity;
  readonly gate: Pick<DataGate, 'permitOnlineDefrag'>;
  readonly offline: OfflineDefrag;
  readonly credentials: Credentials | undefined;
  /** Starts the next iteration of the healing loop. Called when a background step has finished. */
  readonly wake: () => void;
  /** Reads the last WAL position and caches it for later observations. */
  readonly checkDisk: () => Promise<unknown>;
  readonly compareLog: () => Promise<void>;
  readonly onStart: () => void;
  /**
   * Throws if the cluster state used to plan this step is stale. Call this immediately before any irreversible action,
   * because the agent process can be suspended between any two writes.
   */
  readonly stillFresh: () => void;
}
