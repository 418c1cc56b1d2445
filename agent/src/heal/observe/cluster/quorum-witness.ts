/**
 * Commits a barrier while a voter is absent, which proves that a majority has all of that voter's writes. It runs in the
 * background, because a poll waits for the absent host, and the next host may leave within seconds.
 */
import { EtcdError, type MemberId } from '@etcd-agent/etcd';
import { ignoreErrors } from '@etcd-agent/platform';
import type { LastQuorum, PeerView } from '@etcd-agent/protocol';
import type { AgentHost } from '../../../host/agent-host.js';
import type { StoredIdentity } from '../../../host/state/store.js';
import { nodeOf } from '../derive-state.js';
import { observeTimeoutMs } from './etcd-clients.js';
import { type ClusterPoll, LastQuorumTracker } from './last-quorum.js';

/** The delay between attempts until an absence is confirmed, and between the barriers after that. */
const retryMs = 250;
const repeatMs = 1_000;

type Poll = ClusterPoll & { readonly identity: StoredIdentity };

export class QuorumWitness {
  private readonly tracker = new LastQuorumTracker();
  private readonly closing = new AbortController();
  private latest: Poll | undefined;
  private isRunning = false;

  constructor(private readonly host: Pick<AgentHost, 'clock' | 'log' | 'peers' | 'services'>) {}

  add(poll: Poll): void {
    this.tracker.addPoll(poll);
    this.latest = poll;
    if (this.isRunning) return;
    this.isRunning = true;
    this.run()
      .catch((error: unknown) =>
        this.host.log.error({ err: error }, 'cannot confirm the absence of a member'),
      )
      .finally(() => {
        this.isRunning = false;
      });
  }

  /** See `peer.witness`. */
  async report(): Promise<LastQuorum | null> {
    // etcd may have restarted since the last poll.
    const service = await this.host.services.observe();
    return this.tracker.report(this.nowMs, 'pid' in service ? service.pid : undefined);
  }

  close(): void {
    this.closing.abort();
  }

  /** After the first seconds of an absence, each poll causes one barrier, in case the member has briefly returned. */
  private async run(): Promise<void> {
    const { tracker } = this;
    const { signal } = this.closing;
    while (!signal.aborted && this.latest?.pid !== undefined && tracker.hasAbsence()) {
      await this.commitBarrier(this.latest, this.latest.pid).catch(ignoreErrors(EtcdError));
      if (!tracker.hasRecentAbsence(this.nowMs)) return;
      const delayMs = tracker.hasUnconfirmedAbsence() ? retryMs : repeatMs;
      await this.host.clock.sleep(delayMs, signal).catch(() => {});
    }
  }

  private async commitBarrier(poll: Poll, pid: number): Promise<void> {
    const { spec, observation } = poll;
    const admin = observation.endpoints.find(({ node }) => node === spec.node)?.admin;
    if (admin === undefined || spec.hold !== undefined) return;
    const before = await admin.status();
    if (before.clusterId !== spec.cluster.clusterId || before.isLearner || before.leader === 'none') return;
    const views = await this.queryViews(poll, before.leader);
    const leader =
      before.leader === before.memberId ? 'local' : views.find(({ memberId }) => memberId === before.leader);
    const agreed = leader === undefined ? [] : this.tracker.agreedAbsences(views, leader);
    if (agreed.length === 0) return;
    const atMs = this.nowMs;
    await admin.barrier();
    const [after, members] = await Promise.all([admin.status(), admin.memberList({ linearizable: false })]);
    if (after.raftTerm !== before.raftTerm) return;
    const position = { term: after.raftTerm, index: after.raftIndex };
    this.tracker.addBarrier(spec, { position, members, pid, atMs }, agreed);
    for (const { node, confirmedMs } of agreed)
      if (confirmedMs === atMs)
        this.host.log.info({ absent: node, ...position }, 'a majority has all writes of an absent member');
  }

  /** The views in the poll may predate the absence, and the leader's host may have booted since. */
  private async queryViews({ spec, identity, observation }: Poll, leader: MemberId): Promise<PeerView[]> {
    const members = observation.endpoints.find(({ node }) => node === spec.node)?.list ?? [];
    const leading = members.filter(({ id }) => id === leader).map((member) => nodeOf(spec, member));
    const reachable = spec.agents.filter(({ name }) =>
      observation.peers.some(({ node, kind }) => node === name && (kind === 'up' || leading.includes(name))),
    );
    const results = await Promise.allSettled(
      reachable.map((peer) => this.host.peers.view(peer, identity, observeTimeoutMs)),
    );
    return results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  }

  private get nowMs(): number {
    return this.host.clock.monotonicMs();
  }
}
