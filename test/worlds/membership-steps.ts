/**
 * Membership changes as steps that run on both real and simulated etcd, each with an observable result. If both worlds
 * give the same results for the same steps, they follow the same rules.
 */
import type { EtcdAdmin, InitialMember, Member, MemberId } from '@etcd-agent/etcd';

export type MembershipStep =
  | { readonly kind: 'wait'; readonly ms: number }
  | { readonly kind: 'add'; readonly through: string; readonly node: string; readonly role: Member['role'] }
  | { readonly kind: 'remove'; readonly through: string; readonly node: string }
  | { readonly kind: 'promote'; readonly through: string; readonly node: string }
  | { readonly kind: 'kill'; readonly node: string }
  /** Kills the member and deletes its data directory. */
  | { readonly kind: 'wipe'; readonly node: string }
  /** Starts the member on its current data, with the member list from its last add. Waits until it serves or exits. */
  | { readonly kind: 'start'; readonly node: string }
  | { readonly kind: 'list'; readonly through: string }
  | { readonly kind: 'read'; readonly through: string };

type Change = Extract<MembershipStep, { readonly kind: 'add' | 'remove' | 'promote' }>;

/** The environment in which steps run. Nodes are identified by name, whether or not they have ever run. */
export interface MembershipWorld {
  admin(node: string): EtcdAdmin;
  peerURL(node: string): string;
  /** `list` is undefined for the bootstrap. */
  start(node: string, list: readonly InitialMember[] | undefined): void;
  kill(node: string): Promise<void>;
  wipe(node: string): Promise<void>;
  /** The exit code and output of the most recently started process, if it exited by itself. */
  lastExit(node: string): { readonly code: number; readonly words: string } | undefined;
  wait(ms: number): Promise<void>;
  nowMs(): number;
  /** Advances time until the promise settles. */
  settle<T>(promise: Promise<T>): Promise<T>;
}

/** Timeouts for a started member to serve and for a learner to become promotable. */
const startMsMax = 20_000;
const lagMsMax = 6_000;
const pollMs = 100;

/** The time after a response by which etcd's leader no longer treats the change as pending. */
const changeSettleMs = 500;

/** The results of a change that went through raft, which means that a quorum has just committed it. */
const throughRaft = ['ok', 'conflict', 'notFound'];

export class MembershipStepRunner {
  readonly #ids = new Map<string, MemberId>();
  readonly #lists = new Map<string, readonly InitialMember[]>();
  readonly #running = new Set<string>();
  /** A change went through raft, and the leader may still treat it as pending. */
  #justChanged = false;

  constructor(private readonly world: MembershipWorld) {}

  /** Starts a new cluster with these nodes. */
  async bootstrap(nodes: readonly string[]): Promise<void> {
    for (const node of nodes) {
      this.world.start(node, undefined);
      this.#running.add(node);
    }
    for (const node of nodes) await this.#untilServing(node);
    const list = await this.world.settle(this.world.admin(nodes[0]!).memberList({ linearizable: true }));
    for (const row of list) {
      this.#ids.set(row.name, row.id);
      this.#lists.set(
        row.name,
        nodes.map((name) => ({ name, peerURLs: [this.world.peerURL(name)] })),
      );
    }
  }

  /** Runs the step and returns its result: "ok" or the error kind, a member list, or the outcome of a start. */
  async run(step: MembershipStep): Promise<string> {
    const { world } = this;
    switch (step.kind) {
      case 'wait':
        await world.wait(step.ms);
        if (step.ms >= changeSettleMs) this.#justChanged = false;
        return 'waited';
      case 'add':
      case 'remove':
      case 'promote':
        return this.#change(step);
      case 'kill':
        await world.kill(step.node);
        this.#running.delete(step.node);
        return 'killed';
      case 'wipe':
        await world.wipe(step.node);
        this.#running.delete(step.node);
        return 'wiped';
      case 'start':
        world.start(step.node, this.#lists.get(step.node) ?? []);
        this.#running.add(step.node);
        return this.#untilServing(step.node);
      case 'list':
        return this.#list(step.through);
      case 'read':
        return this.#kindOf(world.admin(step.through).linearizableRead());
    }
  }

  /**
   * etcd's leader drops a change that arrives right after another ("ignoring conf change"), and that call never
   * returns. A linearizable read in between makes the leader run its loop once. The read has a quorum, because one has
   * just committed a change. Both worlds read with the same deadline, so that their timing stays aligned.
   */
  async #change(step: Change): Promise<string> {
    const admin = this.world.admin(step.through);
    if (this.#justChanged && (await this.#kindOf(admin.linearizableRead())) === 'ok')
      this.#justChanged = false;
    const shown = await this.#responseTo(step);
    if (throughRaft.includes(shown)) this.#justChanged = true;
    return shown;
  }

  #responseTo(step: Change): Promise<string> {
    switch (step.kind) {
      case 'add':
        return this.#add(step.through, step.node, step.role);
      case 'remove':
        return this.#kindOf(this.world.admin(step.through).memberRemove(this.#id(step.node)));
      case 'promote':
        return this.#promote(step.through, step.node);
    }
  }

  async #add(through: string, node: string, role: Member['role']): Promise<string> {
    let reply: Awaited<ReturnType<EtcdAdmin['memberAdd']>> | undefined;
    const added = this.world.admin(through).memberAdd([this.world.peerURL(node)], role);
    const kind = await this.#kindOf(
      added.then((value) => {
        reply = value;
      }),
    );
    if (reply === undefined) return kind;
    this.#ids.set(node, reply.id);
    this.#lists.set(
      node,
      reply.members.map(({ name, peerURLs, id }) => ({
        name: id === reply!.id ? node : name || id,
        peerURLs,
      })),
    );
    return kind;
  }

  /** Waits for a running learner to catch up. Does not wait for a stopped one. */
  async #promote(through: string, node: string): Promise<string> {
    const endMs = this.world.nowMs() + (this.#running.has(node) ? lagMsMax : 0);
    for (;;) {
      const kind = await this.#kindOf(this.world.admin(through).memberPromote(this.#id(node)));
      if (kind !== 'notReady' || this.world.nowMs() >= endMs) return kind;
      await this.world.wait(pollMs);
    }
  }

  async #list(through: string): Promise<string> {
    let rows: readonly Member[] = [];
    const request = this.world.admin(through).memberList({ linearizable: true });
    const kind = await this.#kindOf(
      request.then((list) => {
        rows = list;
      }),
    );
    if (kind !== 'ok') return kind;
    const nodeOf = new Map([...this.#ids].map(([node, id]) => [id, node]));
    return rows
      .map(
        ({ id, role, started }) => `${nodeOf.get(id) ?? 'unknown'}: ${role}${started ? '' : ', unstarted'}`,
      )
      .sort()
      .join('; ');
  }

  async #untilServing(node: string): Promise<string> {
    const endMs = this.world.nowMs() + startMsMax;
    for (;;) {
      const exit = this.world.lastExit(node);
      if (exit !== undefined) {
        this.#running.delete(node);
        // The exit code depends on how far startup had progressed.
        return /permanently removed/.test(exit.words) ? 'ended as removed' : `exit ${exit.code}`;
      }
      if ((await this.#kindOf(this.world.admin(node).status())) === 'ok') return 'serving';
      if (this.world.nowMs() >= endMs) return 'not serving';
      await this.world.wait(pollMs);
    }
  }

  /** Returns an unused ID for a node that was never a member. */
  #id(node: string): MemberId {
    return this.#ids.get(node) ?? ('00000000deadbeef' as MemberId);
  }

  async #kindOf(promise: Promise<unknown>): Promise<string> {
    const kind = await this.world.settle(
      promise.then(
        () => 'ok',
        (error: { kind?: string }) => error.kind ?? String(error),
      ),
    );
    // Which of the two errors occurs depends on timing.
    return kind === 'noLeader' || kind === 'deadline' ? 'unanswered' : kind;
  }
}

/** Formats a step as one line of a report. */
export function describeStep(step: MembershipStep): string {
  const { kind, ...rest } = step;
  return [kind, ...Object.values(rest)].join(' ');
}
