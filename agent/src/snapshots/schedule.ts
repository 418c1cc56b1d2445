/**
 * Takes snapshots on the schedule in the member spec, without involving the coordinator. Every few seconds, the
 * scheduler calls `planSnapshot` with the latest cluster state. If a snapshot is due, the scheduler acquires a lock in
 * etcd so that no other agent takes one at the same time. It then confirms that the snapshot is still needed.
 */
import { EtcdError, ownKeyPrefix } from '@etcd-agent/etcd';
import type { MemberSpec, SnapshotPolicy, SnapshotScheduleView, StoredSnapshot } from '@etcd-agent/protocol';
import { Fault, snapshotsToPrune } from '@etcd-agent/protocol';
import type { Assessment } from '../heal/assessment.js';
import { type ClusterLock, underLock } from '../heal/cluster-lock.js';
import type { Healer } from '../heal/healer.js';
import { isAnyDefragmenting } from '../heal/plan/maintenance-scope.js';
import type { AgentHost } from '../host/agent-host.js';
import { Mutex } from '../host/mutex.js';
import type { Uploader } from '../uploads/uploader.js';
import {
  type Candidate,
  planRequestedSnapshot,
  planSnapshot,
  type SnapshotDecision,
} from './plan/plan-snapshot.js';
import type { Snapshots } from './snapshots.js';

const rule = 'snapshot';
const observeMsMax = 10_000;
const observeMsMin = 1_000;
const observationsPerPeriod = 20;
const snapshotLock: ClusterLock = { key: `${ownKeyPrefix}lock/snapshot`, ttlSeconds: 60 };

export class SnapshotSchedule {
  private closing = new AbortController();
  private running: Promise<void> = Promise.resolve();
  private readonly rounds = new Mutex();
  private readonly startedMs: number;
  private failures = 0;
  private failedMs = 0;
  private activity = 'this agent has just started';
  private reportedWait = '';
  private last: SnapshotScheduleView['last'] = null;
  private newestVerified: StoredSnapshot | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly healer: Healer,
    private readonly snapshots: Snapshots,
    private readonly uploader: Pick<Uploader, 'enqueue'>,
  ) {
    this.startedMs = host.clock.monotonicMs();
  }

  start(): void {
    this.running = this.loop();
  }

  async close(): Promise<void> {
    this.closing.abort();
    await this.running;
  }

  /** Returns the age of this agent's newest verified snapshot, or null if it has none. */
  ageMs(): number | null {
    if (this.newestVerified === undefined) return null;
    return Math.max(0, this.host.clock.now().getTime() - Date.parse(this.newestVerified.at));
  }

  async view(): Promise<SnapshotScheduleView | null> {
    const policy = (await this.host.store.spec())?.snapshots;
    return policy === undefined ? null : { policy, now: this.activity.slice(0, 1_000), last: this.last };
  }

  /** Takes a snapshot ahead of the schedule. Throws a Fault if that is unsafe or fails. */
  takeNow(): Promise<void> {
    return this.rounds.run(() =>
      this.healer.maintenance.duringSnapshot(async () => {
        const seen = await this.healer.assess();
        const policy = seen?.spec.snapshots;
        if (seen === undefined || policy === undefined)
          throw new Fault('refused', 'this agent has no snapshot schedule');
        const { kind, why } = await this.decide(policy, seen, planRequestedSnapshot);
        if (kind === 'wait') throw new Fault('refused', why, 'coordinator status');
        await this.take(seen.spec, policy, why);
        if (this.last?.ok === false) throw new Fault('failed', this.last.text, 'coordinator snapshot list');
      }),
    );
  }

  private async loop(): Promise<void> {
    const { clock, log } = this.host;
    while (!this.closing.signal.aborted) {
      let waitMs = observeMsMax;
      try {
        const spec = await this.healer.spec();
        await this.refreshNewest();
        if (spec?.snapshots !== undefined) {
          waitMs = Math.min(
            Math.max(spec.snapshots.everyMs / observationsPerPeriod, observeMsMin),
            observeMsMax,
          );
          const policy = spec.snapshots;
          await this.rounds.run(() => this.round(spec, policy));
        }
      } catch (error) {
        log.error({ err: error }, 'snapshot scheduler iteration failed');
      }
      await clock.sleep(waitMs, this.closing.signal).catch(() => {});
    }
  }

  private async round(spec: MemberSpec, policy: SnapshotPolicy): Promise<void> {
    const seen = this.healer.lastAssessment();
    if (seen === undefined) return;
    const decision = await this.decide(policy, seen);
    await this.reportDecision(decision);
    if (decision.kind === 'wait') return;
    const own = seen.observation.endpoints.find(({ node }) => node === spec.node)?.admin;
    if (own === undefined) {
      this.activity = 'a snapshot is due, but the agent is not connected to the local etcd member';
      return;
    }
    try {
      // If etcd is rejecting writes, the lock cannot be acquired and the snapshot proceeds without it. In that case,
      // the agents rely on their staggered start times to avoid concurrent snapshots.
      const locked = await underLock(snapshotLock, this.host.clock, [own], spec.node, () =>
        this.healer.maintenance.duringSnapshot(async () => {
          // Now that the lock is held, check that a snapshot is still due. Another agent may have just taken one.
          const again = await this.healer.assess();
          const decided = again === undefined ? undefined : await this.decide(policy, again);
          if (decided?.kind === 'take') await this.take(spec, policy, decided.why);
        }),
      );
      if (locked.kind === 'busy') this.activity = `${locked.owner} is taking a snapshot`;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      this.activity = `a snapshot is due, but etcd is not responding: ${error.message}`;
    }
  }

  private async decide(
    policy: SnapshotPolicy,
    { spec, observation, observed }: Assessment,
    plan = planSnapshot,
  ): Promise<SnapshotDecision> {
    const { own, cluster, journal, me } = observed;
    if (isAnyDefragmenting(observed))
      return { kind: 'wait', why: 'a member is being defragmented', notable: false };
    const leader = own.kind === 'answers' ? own.leader : 'none';
    const memberOf = (node: string) =>
      cluster.kind === 'known' ? cluster.members.find((each) => each.node === node)?.id : undefined;
    const peers = observation.peers.flatMap((peer): Candidate[] =>
      peer.kind === 'silent'
        ? []
        : [
            {
              node: peer.node,
              ageMs: peer.view.snapshotAgeMs ?? null,
              leads: memberOf(peer.node) === leader,
              eligible: peer.view.etcd === 'healthy' && peer.view.intent === 'none' && !peer.view.paused,
            },
          ],
    );
    return plan({
      policy,
      me: {
        node: me.node,
        ageMs: this.ageMs(),
        leads: leader === me.memberId,
        eligible:
          own.kind === 'answers' &&
          own.healthy &&
          !own.isLearner &&
          journal === undefined &&
          spec.hold === undefined,
      },
      peers,
      freeBytes: await this.snapshots.freeBytes(),
      dbSizeBytes: own.kind === 'answers' ? own.dbSizeBytes : 0,
      watchedMs: this.host.clock.monotonicMs() - this.startedMs,
      failures: this.failures,
      failedAgoMs: this.host.clock.monotonicMs() - this.failedMs,
    });
  }

  private async take(spec: MemberSpec, policy: SnapshotPolicy, why: string): Promise<void> {
    const { clock } = this.host;
    const at = () => clock.now().toISOString();
    this.activity = `taking a snapshot: ${why}`;
    await this.healer.events.record('decided', rule, `take a snapshot: ${why}`);
    try {
      const taken = await this.snapshots.takeScheduled(spec);
      await this.uploader.enqueue(taken, spec);
      const { revision, keys, tookMs } = taken.verified!.content;
      const text = `${taken.name}: revision ${revision}, ${keys} keys, ${taken.bytes} bytes; a test restore took ${tookMs} ms`;
      await this.healer.events.record('done', rule, text, { sha256: taken.sha256, revision });
      this.failures = 0;
      this.last = { at: at(), ok: true, text };
      await this.prune(policy);
    } catch (error) {
      this.failures += 1;
      this.failedMs = clock.monotonicMs();
      const text = `snapshot failed: ${(error as Error).message}`.slice(0, 1_000);
      this.last = { at: at(), ok: false, text };
      await this.healer.events.record('failed', rule, text, { failures: this.failures });
    }
    await this.refreshNewest();
  }

  private async prune(policy: SnapshotPolicy): Promise<void> {
    const going = snapshotsToPrune(await this.ownSnapshots(), policy, this.host.clock.now().getTime());
    if (going.length === 0) return;
    await this.snapshots.remove(going);
    const names = going.map(({ name }) => name).join(', ');
    await this.healer.events.record('done', rule, `pruned old snapshots: ${names}`.slice(0, 1_000));
  }

  private async refreshNewest(): Promise<void> {
    this.newestVerified = (await this.ownSnapshots()).filter(({ verified }) => verified !== null).at(-1);
  }

  private async ownSnapshots(): Promise<StoredSnapshot[]> {
    const all = await (await this.snapshots.store()).list();
    return all.filter(({ origin }) => origin === 'scheduled');
  }

  /**
   * Records an event if a snapshot is delayed for a reason that needs the operator's attention. The event is not
   * repeated while the reason stays the same.
   */
  private async reportDecision(decision: SnapshotDecision): Promise<void> {
    this.activity = decision.why;
    const told = decision.kind === 'wait' && decision.notable ? decision.why.replace(/\d+/g, '#') : '';
    if (told !== '' && told !== this.reportedWait)
      await this.healer.events.record('waiting', rule, decision.why);
    this.reportedWait = told;
  }
}
