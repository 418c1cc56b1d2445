/** Executes this node's drain, and keeps the copies of other nodes' drains current. See docs/dev/drain.md. */

import { EtcdError } from '@etcd-agent/etcd';
import { FileError } from '@etcd-agent/platform';
import { type DrainResult, drainText, Fault, type MemberSpec } from '@etcd-agent/protocol';
import type { HealAssessment } from '../heal/assessment.js';
import { votersForLock } from '../heal/execute/membership-calls.js';
import type { Healer } from '../heal/healer.js';
import { observeTimeoutMs } from '../heal/observe/cluster/etcd-clients.js';
import { checkPatroni, findPatroniPrimaries } from '../heal/observe/patroni-watch.js';
import { localMemberId } from '../heal/plan/conditions.js';
import { describePatroniRisk } from '../heal/plan/maintenance-facts.js';
import type { AgentHost, AgentSpecEntry } from '../host/agent-host.js';
import type { DrainRecord } from '../host/state/drain-record.js';
import { membershipLock, withClusterLock } from '../member/cluster-lock.js';
import type { IdentityProvider, Reconciler } from '../reconciler/reconciler.js';
import { DrainCopies } from './drain-copies.js';
import {
  blocked,
  type DrainBlocked,
  type DrainPlan,
  type DrainReady,
  planDrain,
  workText,
} from './plan/plan-drain.js';

interface DrainRequest {
  readonly forMs: number;
  readonly allowsDowntime: boolean;
}

export class Drains {
  private readonly healer: Healer;
  private readonly record: DrainRecord;
  private readonly copies: DrainCopies;
  private isFollowing = false;

  constructor(
    private readonly host: AgentHost,
    private readonly reconciler: Reconciler,
    private readonly identity: IdentityProvider,
  ) {
    this.healer = reconciler.healer;
    this.record = this.healer.drain;
    this.copies = new DrainCopies(host, this.record);
  }

  /** Makes one attempt. If it fails, or if `signal` is aborted before its end, nothing new stays reserved. */
  async request(request: DrainRequest, signal: AbortSignal): Promise<DrainResult> {
    const first = await this.healer.assess();
    if (first === undefined) return blocked('the agent has no member configuration');
    const plan = this.plan(first, request);
    if (plan.kind !== 'ready') return plan;
    const subject = { ...first, credentials: this.healer.credentials };
    const stopsMember = first.observed.own.kind === 'answers' && !request.allowsDowntime;
    const risk = stopsMember ? describePatroniRisk(await checkPatroni(this.host, subject)) : undefined;
    if (risk !== undefined)
      return blocked(
        risk,
        'upgrade Patroni, or run "patronictl pause --wait" until this host is back; --allow-downtime accepts the risk',
      );
    const primaries = await findPatroniPrimaries(this.host, subject);
    const result = await this.reconciler.mutex.run(() => {
      // A colleague's work may depend on the earlier drain, so a repetition never shortens it.
      const earlier = this.record.current();
      const remainingMs = earlier?.node === first.spec.node ? earlier.remainingMs : 0;
      return this.drain(first, { ...request, forMs: Math.max(request.forMs, remainingMs) }, signal);
    });
    return result.kind === 'drained' ? { ...result, primaries } : result;
  }

  /** See `peer.claimDrain`. Returns the reason for a refusal. */
  async grant(node: string, forMs: number): Promise<string | undefined> {
    const current = this.record.current();
    if (current !== undefined && current.node !== node) return drainText(current);
    if (this.localWork !== undefined) return workText(this.localWork);
    this.record.reserve({ node, remainingMs: forMs });
    await this.copies.save();
    this.healer.wake();
    return undefined;
  }

  /** Ends this node's drain at an operator's request. Returns false if there was none. */
  endOwn(): Promise<boolean> {
    return this.reconciler.mutex.run(async () => {
      const isDrained = this.record.current()?.node === this.identity()?.node;
      if (isDrained) await this.finish('an operator has ended it');
      return isDrained;
    });
  }

  /** Ends the drain of another node at its agent's request. Returns false if there was none. */
  async endCopy(node: string): Promise<boolean> {
    if (this.record.current()?.node !== node) return false;
    this.record.end();
    await this.copies.save();
    this.healer.wake();
    return true;
  }

  /** Call this with each assessment of the healing loop. */
  follow(assessment: HealAssessment): void {
    if (this.isFollowing) return;
    this.isFollowing = true;
    this.endIfDue(assessment)
      .then(() => this.copies.refresh(assessment))
      .catch((error: unknown) => this.host.log.error({ err: error }, 'cannot update the drain'))
      .finally(() => {
        this.isFollowing = false;
      });
  }

  private async endIfDue({ spec: { node }, observed: { own, journal } }: HealAssessment): Promise<void> {
    const { record } = this;
    const serves = own.kind === 'answers' && own.healthy && !own.isLearner && journal === undefined;
    const reason = (): string | undefined => {
      if (record.expiredNode() === node) return 'its time has expired';
      const current = record.current();
      const isBack = current?.node === node && current.hasRebooted && serves;
      return isBack ? 'the member serves again after the reboot' : undefined;
    };
    if (reason() === undefined) return;
    await this.reconciler.mutex.run(async () => {
      const why = reason();
      if (why !== undefined) await this.finish(why);
    });
  }

  /** The caller must hold the mutex, so that the release cannot overtake the claims of a new drain. */
  private async finish(why: string): Promise<void> {
    this.record.end();
    await this.copies.save();
    await this.release();
    await this.healer.events.record('done', 'drain', `the drain has ended: ${why}`);
    this.healer.wake();
  }

  private plan({ observed, plan }: HealAssessment, { allowsDowntime }: DrainRequest): DrainPlan {
    // A claim may have arrived during the observation.
    const current = { ...observed, drain: this.record.current() };
    return planDrain({ observed: current, plan, localWork: this.localWork, allowsDowntime });
  }

  private async drain(
    first: HealAssessment,
    request: DrainRequest,
    signal: AbortSignal,
  ): Promise<DrainResult> {
    const { spec, observed, observation } = first;
    const members = observed.cluster.kind === 'known' ? observed.cluster.members : [];
    const voters = votersForLock(observation.endpoints, members, localMemberId(observed));
    let undo: (() => void) | undefined;
    let assessment = first;
    let plan = blocked('the cluster lock is unavailable') as DrainPlan;
    try {
      const lock = await withClusterLock(membershipLock, this.host.clock, voters, spec.node, async () => {
        assessment = (await this.healer.assess({ light: false, refresh: true })) ?? first;
        plan = this.plan(assessment, request);
        if (plan.kind !== 'ready') return;
        undo = this.record.reserve({ node: spec.node, remainingMs: request.forMs });
        plan = (await this.claim(assessment, plan, request)) ?? plan;
      });
      if (lock.kind === 'busy') return blocked(`${lock.owner} has the cluster lock`);
      if (plan.kind !== 'ready') return plan;
      await this.prepareMember(assessment, plan);
      if (signal.aborted) return blocked('the command was interrupted');
      await this.record.save();
      undo = undefined;
      const until = new Date(this.host.clock.now().getTime() + request.forMs)
        .toISOString()
        .replace(/\.\d+/, '');
      await this.healer.events.record('operator', 'drain', `the host is drained until ${until}`);
      return { kind: 'drained', until, newLeader: plan.transferee?.node ?? null };
    } catch (error) {
      if (error instanceof EtcdError || error instanceof FileError || error instanceof Fault)
        return blocked(error.message);
      throw error;
    } finally {
      undo?.();
      if (undo !== undefined && this.record.current() === undefined) await this.release();
      this.healer.wake();
    }
  }

  /** Asks every other agent to record the drain. One refusal is enough to block it. */
  private async claim(
    assessment: HealAssessment,
    { voters, claimsNeeded }: DrainReady,
    { forMs }: DrainRequest,
  ): Promise<DrainBlocked | undefined> {
    const { identity, observed } = assessment;
    const granted: string[] = [];
    let refusal: string | undefined;
    const isUp = (name: string): boolean =>
      observed.peers.some(({ node, kind }) => node === name && kind === 'up');
    const request = async (peer: AgentSpecEntry): Promise<void> => {
      const response = await this.host.peers.call(
        peer,
        identity,
        'peer.claimDrain',
        { forMs },
        observeTimeoutMs,
      );
      if (response.refusal === null) granted.push(peer.name);
      else refusal = response.refusal;
    };
    await Promise.allSettled(
      otherAgents(assessment.spec)
        .filter(({ name }) => isUp(name))
        .map(request),
    );
    if (refusal !== undefined) return blocked(refusal, 'coordinator status');
    const [missing, ...more] = voters.filter((node) => !granted.includes(node));
    if (missing !== undefined && voters.length - 1 - more.length < claimsNeeded)
      return blocked(`the agent on ${missing} does not respond`, `etcd-agent status   # on ${missing}`);
    const stale = this.healer.staleReason(assessment);
    return stale === undefined ? undefined : blocked(stale);
  }

  /** Applies the checks of a reboot that read the data directory, and moves the leadership away. */
  private async prepareMember(
    { spec, observed, observation }: HealAssessment,
    { transferee }: DrainReady,
  ): Promise<void> {
    if (observed.own.kind === 'answers') await this.healer.gate.refuseKnownHazards('plannedRestart', spec);
    if (transferee === undefined) return;
    await observation.endpoints.find(({ node }) => node === spec.node)?.admin?.moveLeader(transferee.id);
  }

  /** An agent that misses this call learns of the end at its next poll. */
  private async release(): Promise<void> {
    const spec = await this.healer.spec();
    const identity = this.identity();
    if (spec === undefined || identity === undefined) return;
    await Promise.allSettled(
      otherAgents(spec).map((peer) =>
        this.host.peers.call(peer, identity, 'peer.endDrain', {}, observeTimeoutMs),
      ),
    );
  }

  private get localWork(): string | undefined {
    const { maintenance } = this.healer;
    return maintenance.isDefragmenting || maintenance.isOffline ? 'a defragmentation' : maintenance.blockedBy;
  }
}

function otherAgents(spec: MemberSpec): AgentSpecEntry[] {
  return spec.agents.filter(({ name }) => name !== spec.node && !spec.unwanted.includes(name));
}
