/** The local state that an observation reads before it queries the cluster. */
import type { ServiceState } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import { clientCredentials } from '../../certificates/client-certificate.js';
import { awaitsCoordinatorTakeover } from '../../certificates/replaced-coordinator.js';
import type { AgentHost } from '../../host/agent-host.js';
import { activePause, pendingReplaceRequest, type StoredHealState } from '../../host/state/heal-store.js';
import type { RepairJournal } from '../../host/state/repair-journal.js';
import type { DataDirRecord, StoredIdentity } from '../../host/state/store.js';
import type { ObservedState } from '../plan/observed-state.js';
import type { Credentials } from './cluster/etcd-clients.js';

export interface StoredState {
  readonly memory: StoredHealState;
  readonly journal: RepairJournal | undefined;
  readonly record: DataDirRecord | undefined;
  readonly credentials: Credentials | undefined;
  readonly state: ServiceState;
  readonly pid: number | undefined;
  readonly isReenrolled: boolean;
  /** The host, with the read cache of this observation. */
  readonly watched: AgentHost;
}

export async function readStoredState(
  watched: AgentHost,
  spec: MemberSpec,
  identity: StoredIdentity,
  light: boolean,
): Promise<StoredState> {
  const { heal, store, services } = watched;
  const [memory, journal, record, credentials, state] = await Promise.all([
    heal.read(),
    heal.journal(),
    store.dataDirRecord(),
    clientCredentials(watched),
    light ? services.observeCached() : services.observe(),
  ]);
  // Ignore the repair journal if it predates the cluster's most recent bootstrap.
  const isSameIncarnation = journal?.bootstrapId === spec.cluster.bootstrapId;
  return {
    memory,
    journal: isSameIncarnation ? journal : undefined,
    record,
    credentials,
    state,
    pid: 'pid' in state ? state.pid : undefined,
    isReenrolled: await awaitsCoordinatorTakeover(watched, spec, identity),
    watched,
  };
}

export function memoryFacts(
  memory: StoredHealState,
  wallMs: number,
): Pick<ObservedState, 'pause' | 'history' | 'relapsedMs' | 'fencedBy' | 'order'> {
  const { history, relapsedAt, fencedBy } = memory;
  return {
    pause: activePause(memory, wallMs),
    history: history.map(({ rule, startedAt, endedAt }) => ({
      rule,
      startedMs: Date.parse(startedAt),
      endedMs: Date.parse(endedAt),
    })),
    relapsedMs: relapsedAt === undefined ? undefined : Date.parse(relapsedAt),
    fencedBy,
    order: pendingReplaceRequest(memory, wallMs),
  };
}
