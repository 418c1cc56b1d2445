/**
 * Persists state needed for later healing decisions, such as the data directory's file system ID and the members'
 * raft positions.
 */

import type { AgentHost } from '../host/agent-host.js';
import type { EventLog } from '../host/state/events.js';
import type { StoredHealState } from '../host/state/heal-store.js';
import { pendingReplaceRequest } from '../host/state/heal-store.js';
import { areDevicesRenamed, recordFileSystems } from '../member/data/file-systems.js';
import type { HealAssessment } from './assessment.js';
import type { ObservationHistory } from './observe/cluster/observation-history.js';
import type { ServedReadTracker } from './observe/cluster/served-reads.js';
import { guardFlapping } from './plan/guards/repair-limit.js';
import { rejoinRules } from './plan/repair/rejoin-evidence.js';

/** Minimum interval for saving the members' raft positions to disk. */
const saveIntervalMsMin = 10_000;
/**
 * How often to save the members' raft positions even if they have not changed. This keeps the stored timestamp of the
 * last linearizable read up to date.
 */
const saveIntervalMsMax = 60_000;

export class StateRecorder {
  private checkedAtMs = 0;
  private savedPositions = '';
  private savedAtMs = 0;

  constructor(
    private readonly host: AgentHost,
    private readonly events: EventLog,
    private readonly observationHistory: ObservationHistory,
    private readonly served: ServedReadTracker,
  ) {}

  async record(assessment: HealAssessment): Promise<void> {
    const memory = await this.host.heal.read();
    await this.saveFileSystems(assessment, memory);
    await this.discardExpiredRequest(memory);
    if (memory.relapsedAt === undefined) await this.saveRelapse(assessment);
    await this.savePositions();
  }

  /** Without the time of the failure, the last repair would count as successful once `holdMs` has passed. */
  private async saveRelapse({ observed, plan }: HealAssessment): Promise<void> {
    const needsRepair = plan.waiting.some(({ rule, cause }) => rule in rejoinRules && cause !== undefined);
    if (!needsRepair || guardFlapping(observed).ok) return;
    const relapsedAt = new Date(observed.wallMs).toISOString();
    await this.host.heal.change((memory) => ({ ...memory, relapsedAt }));
  }

  private async saveFileSystems({ spec, observed }: HealAssessment, memory: StoredHealState): Promise<void> {
    const { data, localNode } = observed;
    // The record must keep pointing to the disk that has the newest data.
    if (data.fileSystem === 'same' || data.isDisplaced) return;
    const { dataDir } = spec.etcd;
    const hasClusterData = data.wal.kind === 'present' && data.wal.clusterId === localNode.clusterId;
    const isServing = observed.own.kind === 'answers' && observed.own.memberId === localNode.memberId;
    const isConfirmed = hasClusterData && (memory.fileSystem?.dataDir !== dataDir || isServing);
    if (isConfirmed || (data.fileSystem === 'other' && (await areDevicesRenamed(this.host, spec))))
      await recordFileSystems(this.host, spec.etcd);
  }

  /**
   * Checks the stored replacement request rather than the copy in the assessment, because a new request may have arrived
   * in the meantime.
   */
  private async discardExpiredRequest(memory: StoredHealState): Promise<void> {
    if (memory.order === undefined) return;
    if (pendingReplaceRequest(memory, this.host.clock.now().getTime()) !== undefined) return;
    const { by, at } = memory.order;
    await this.host.heal.change(({ order, ...before }) =>
      order === undefined || order.at === at ? before : { ...before, order },
    );
    await this.events.record(
      'operator',
      'replaceMember',
      `the member replacement requested by ${by} at ${at} expired before it could start`,
    );
  }

  private async savePositions(): Promise<void> {
    if (this.nowMs - this.checkedAtMs < saveIntervalMsMin) return;
    this.checkedAtMs = this.nowMs;
    const members = [...this.observationHistory.positions()];
    const served = this.served.last();
    const text = JSON.stringify([members, served?.index]);
    const isRefreshDue = this.nowMs - this.savedAtMs > saveIntervalMsMax;
    if (text === this.savedPositions && !isRefreshDue) return;
    await this.host.heal.saveObservations(served === undefined ? { members } : { members, served });
    this.savedPositions = text;
    this.savedAtMs = this.nowMs;
  }

  private get nowMs(): number {
    return this.host.clock.monotonicMs();
  }
}
