/** The context passed to every RPC handler. */

import type { MemberSpec } from '@etcd-agent/protocol';
import type { Adoption } from '../adopt/adoption.js';
import type { ZeroedValueWatch } from '../backup/damage/zeroed-value-watch.js';
import type { SnapshotDirectoryWatch } from '../backup/directory/directory-watch.js';
import type { HostSalvage } from '../backup/history/host-salvage.js';
import type { KeyHistory } from '../backup/history/key-history.js';
import type { SnapshotContents } from '../backup/history/snapshot-contents.js';
import type { SnapshotSchedule } from '../backup/snapshots/schedule.js';
import type { Snapshots } from '../backup/snapshots/snapshots.js';
import type { DiskBudget } from '../backup/space/disk-budget.js';
import type { SnapshotGrants } from '../backup/transfer/snapshot-grants.js';
import type { Uploader } from '../backup/uploads/uploader.js';
import type { Preflight } from '../checks/preflight/preflight.js';
import type { Drains } from '../drain/drains.js';
import type { AgentHost } from '../host/agent-host.js';
import type { ConfigSources } from '../host/config.js';
import type { StoredIdentity } from '../host/state/store.js';
import type { Installer } from '../member/install/installer.js';
import type { AgentInfo } from '../reconciler/observe.js';
import type { Reconciler } from '../reconciler/reconciler.js';
import type { CloneWatch } from '../report/clones/clone-watch.js';
import type { MetricsEndpoint } from '../report/metrics/endpoint.js';
import type { PlannedChanges } from '../report/metrics/planned-changes.js';
import type { OutageRecorder } from '../report/outages/outage-recorder.js';
import type { FileRewriteWatcher } from '../report/rewrites/rewrite-watch.js';
import type { WebhookNotifier } from '../report/webhook/notifier.js';
import type { AuthenticatedCaller } from './listener.js';

/**
 * Gives an RPC handler the caller's identity and access to the agent's components. One context is created per
 * connection.
 */
export interface RpcCallContext {
  readonly host: AgentHost;
  readonly configSources: ConfigSources;
  readonly self: AgentInfo;
  readonly identity: StoredIdentity;
  readonly caller: AuthenticatedCaller;
  readonly preflight: Preflight;
  readonly adoption: Adoption;
  readonly installer: Installer;
  readonly snapshots: Snapshots;
  readonly snapshotDirectory: SnapshotDirectoryWatch;
  readonly contents: SnapshotContents;
  readonly salvage: HostSalvage;
  readonly grants: SnapshotGrants;
  readonly zeroed: ZeroedValueWatch;
  readonly keyHistory: KeyHistory;
  readonly budget: DiskBudget;
  readonly schedule: SnapshotSchedule;
  readonly uploader: Uploader;
  readonly notifier: WebhookNotifier;
  readonly clones: CloneWatch;
  readonly rewrites: FileRewriteWatcher;
  readonly metrics: Pick<MetricsEndpoint, 'revoked'>;
  readonly outages: OutageRecorder;
  readonly drains: Drains;
  readonly plannedChanges: PlannedChanges;
  /**
   * The agent's background loops. Handlers lock `reconciler.mutex` so that a handler and a loop never modify the node
   * concurrently.
   */
  readonly reconciler: Reconciler;
  /** Notifies the agent's background loops and RPC listener that the member spec has changed. */
  readonly onSpec: (spec: MemberSpec) => void;
  /** Called after the agent's certificate is renewed. */
  readonly onRenewed: (identity: StoredIdentity) => void;
  /** Called when the coordinator bootstraps a member that has no data yet. */
  readonly onFirstStart: () => void;
  /** Called once the agent has given up its identity. The agent then exits, and starts again without one. */
  readonly onUnenrolled: () => void;
}

/** Returns a signal that is aborted when the caller disconnects. */
export function disconnectSignal({ caller }: RpcCallContext): AbortSignal {
  const controller = new AbortController();
  caller.channel.onClose(() => controller.abort());
  return controller.signal;
}
