/** Runs healing steps against a fake node and a fake cluster. */

import type { EventLog } from '../../host/state/events.js';
import type { RepairJournal } from '../../host/state/repair-journal.js';
import type { StoredIdentity } from '../../host/state/store.js';
import { fakeGate } from '../../member/testing/fake-gate.js';
import { FakeNode } from '../../member/testing/fake-node.js';
import type { HealAssessment } from '../assessment.js';
import { executeHeal, type HealStepContext, healExecutors } from '../execute/execute-heal.js';
import type { OfflineDefrag } from '../execute/offline-defrag.js';
import { MaintenanceState } from '../observe/maintenance-state.js';
import { TransferHistory } from '../observe/transfer-history.js';
import type { ObservedState } from '../plan/observed-state.js';
import type { HealStep } from '../plan/step.js';
import { cluster, journal, observed } from '../plan/testdata/observed-states.js';
import { FakeCluster } from './fake-cluster.js';

export const discardedEvents: EventLog = {
  record: async () => {},
  damagedLines: () => 0,
  read: () => ({ events: [], newest: 0 }),
};

export class StepFixture extends FakeNode {
  readonly etcd = new FakeCluster();
  readonly maintenance = new MaintenanceState(this.host);
  readonly transfers = new TransferHistory(this.host);
  /** Overrides the observed state. */
  facts: Partial<ObservedState> = {};
  isStale = false;
  /** Whether a step has reported that it started etcd. */
  isStartReported = false;

  beginRepair(change: Partial<RepairJournal> = {}): Promise<void> {
    return this.host.heal.saveJournal(journal(change));
  }

  async assess(step?: HealStep): Promise<HealAssessment> {
    const { members, alarms, leader } = this.etcd;
    return {
      atMs: this.nowMs,
      version: this.host.heal.version,
      identity: {} as StoredIdentity,
      spec: this.spec,
      observation: this.etcd.observation(),
      observed: observed({
        journal: await this.host.heal.journal(),
        cluster: cluster([0, 1, 2], [0, 1, 2], { members, alarms, leader }),
        ...this.facts,
      }),
      plan: {
        decision: step && { rule: 'replaceMember', why: 'requested', evidence: {}, step },
        waiting: [],
        intent: 'none',
      },
    };
  }

  async run(step: HealStep, change: Partial<HealStepContext> = {}): Promise<void> {
    const assessment = await this.assess(step);
    await executeHeal(healExecutors, {
      ...assessment,
      host: { ...this.host, connectMaintenance: this.etcd.connect },
      heal: this.host.heal,
      events: discardedEvents,
      decision: assessment.plan.decision!,
      maintenance: this.maintenance,
      transfers: this.transfers,
      gate: fakeGate(),
      offline: {} as OfflineDefrag,
      credentials: { ca: '', cert: '', key: '' },
      wake() {},
      async checkDisk() {},
      async compareLog() {},
      onStart: () => {
        this.isStartReported = true;
      },
      stillFresh: () => {
        if (this.isStale) throw new Error('stale');
      },
      ...change,
    });
  }
}
