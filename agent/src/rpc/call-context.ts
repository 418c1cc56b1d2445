/** The context passed to every RPC handler. */
import type { MemberSpec } from '@etcd-agent/protocol';
import type { Adoption } from '../adopt/adoption.js';
import type { AgentHost } from '../host/agent-host.js';
import type { StoredIdentity } from '../host/store.js';
import type { Installer } from '../install/installer.js';
import type { MetricsEndpoint } from '../metrics/endpoint.js';
import type { PlannedChanges } from '../metrics/planned-changes.js';
import type { Preflight } from '../preflight/preflight.js';
import type { AgentSelf } from '../reconciler/observe.js';
import type { Reconciler } from '../reconciler/reconciler.js';
import type { RewriteWatch } from '../rewrites/rewrite-watch.js';
import type { SnapshotSchedule } from '../snapshots/schedule.js';
import type { Snapshots } from '../snapshots/snapshots.js';
import type { Uploader } from '../uploads/uploader.js';
import type { Notifier } from '../webhook/notifier.js';
import type { Caller } from './listener.js';

/**
 * Gives an RPC handler the caller's identity and access to the agent's components. One context is created per
 * connection.
 */
export interface CallContext {
  readonly host: AgentHost;
  readonly self: AgentSelf;
  readonly identity: StoredIdentity;
  readonly caller: Caller;
  readonly preflight: Preflight;
  readonly adoption: Adoption;
  readonly installer: Installer;
  readonly snapshots: Snapshots;
  readonly schedule: SnapshotSchedule;
  readonly uploader: Uploader;
  readonly notifier: Notifier;
  readonly rewrites: RewriteWatch;
  readonly metrics: Pick<MetricsEndpoint, 'revoked'>;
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
}
