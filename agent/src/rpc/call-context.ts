/** What a handler of the agent's methods is given beside its parameters. */
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import type { StoredIdentity } from '../host/store.js';
import type { Installer } from '../install/installer.js';
import type { Preflight } from '../preflight/preflight.js';
import type { AgentSelf } from '../reconciler/observe.js';
import type { Reconciler } from '../reconciler/reconciler.js';
import type { SnapshotSchedule } from '../snapshots/schedule.js';
import type { Snapshots } from '../snapshots/snapshots.js';
import type { Caller } from './listener.js';

/** What one connection may use. */
export interface CallContext {
  readonly host: AgentHost;
  readonly self: AgentSelf;
  readonly identity: StoredIdentity;
  readonly caller: Caller;
  readonly preflight: Preflight;
  readonly installer: Installer;
  readonly snapshots: Snapshots;
  readonly schedule: SnapshotSchedule;
  /** Its `mutex` runs one change at a time, the loops' own steps included. */
  readonly reconciler: Reconciler;
  /** The spec changed: the loops and the listener read it again. */
  readonly onSpec: (spec: MemberSpec) => void;
  /** The agent has another certificate for its key. */
  readonly onRenewed: (identity: StoredIdentity) => void;
  /** The caller begins a member that has nothing yet. */
  readonly onFirstStart: () => void;
}
