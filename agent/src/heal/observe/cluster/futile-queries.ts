/**
 * Ends an observation's wait for the queries that are known to time out, so that they do not delay a start. Members that are
 * merely stopped prove nothing about the others, because an operator may have forced the cluster to be smaller.
 */
import { type MemberStatus, quorum } from '@etcd-agent/etcd';
import type { Clock } from '@etcd-agent/platform';
import type { PeerView } from '@etcd-agent/protocol';

/** A report can be outdated, so the node still gets this long to refute it. */
const graceMs = 250;
/** Otherwise, two starting agents would keep confirming to each other that a distant host is silent. */
const responseValidMs = 15_000;

type Target = 'agent' | 'etcd';

export class FutileQueries {
  private readonly listeners = new Set<() => void>();
  private readonly views = new Map<string, PeerView>();
  private readonly statuses = new Map<string, MemberStatus>();
  private readonly failed = { agent: new Set<string>(), etcd: new Set<string>() };

  /** @param respondedMs when each node last responded, even too late. It outlasts this observation. */
  constructor(
    private readonly clock: Clock,
    private readonly respondedMs: Map<string, number>,
    /** The other nodes, if the local etcd is stopped. */
    private readonly others: readonly string[] = [],
    /** The result of `leftNodes` for the previous observation. */
    private readonly leftBefore: readonly string[] = [],
  ) {}

  noteView(node: string, view: PeerView): void {
    this.views.set(node, view);
    this.noteResponse(node);
  }

  noteStatus(node: string, status: MemberStatus): void {
    this.statuses.set(node, status);
    this.noteResponse(node);
  }

  /** A host that shuts down refuses connections seconds before the other agents' polls report it. */
  noteFailure(target: Target, node: string): void {
    this.failed[target].add(node);
    for (const listener of this.listeners) listener();
  }

  /** The nodes whose agent and etcd have both failed a query. */
  leftNodes(): string[] {
    return [...this.failed.agent].filter((node) => this.failed.etcd.has(node));
  }

  /** Returns the result of `query`, or of `giveUp` if the query is futile. The query then runs out in the background. */
  race<T>(target: Target, node: string, query: Promise<T>, giveUp: (why: string) => T): Promise<T> {
    const finished = new AbortController();
    let listener = (): void => {};
    const futile = new Promise<string>((resolve) => {
      const confirm = (): void => {
        const why = this.reason(target, node);
        if (why !== undefined) resolve(why);
      };
      listener = () => {
        if (this.reason(target, node) !== undefined)
          this.clock.sleep(graceMs, finished.signal).then(confirm, () => {});
      };
    });
    this.listeners.add(listener);
    listener();
    return Promise.race([query, futile.then(giveUp)]).finally(() => {
      this.listeners.delete(listener);
      finished.abort();
    });
  }

  private noteResponse(node: string): void {
    this.respondedMs.set(node, this.clock.monotonicMs());
    for (const listener of this.listeners) listener();
  }

  private reason(target: Target, node: string): string | undefined {
    const status = this.statuses.get(node);
    const view = this.views.get(node);
    if (status === undefined && view === undefined) return this.absence(node);
    if (target === 'agent') return undefined;
    if (status !== undefined) return status.leader === 'none' ? 'no leader' : this.lostQuorum();
    return view?.etcd === 'starting' ? 'etcd does not respond to its own agent either' : undefined;
  }

  /** A leader needs up to two election timeouts to notice this. */
  private lostQuorum(): string | undefined {
    const { others } = this;
    const left = this.leftNodes();
    const present = others.filter((node) => this.absence(node) === undefined && !left.includes(node)).length;
    return present < others.length && present < quorum(others.length + 1)
      ? 'too few members are running'
      : undefined;
  }

  private absence(node: string): string | undefined {
    // A host that has powered off since then no longer refuses connections.
    const isSilent = !this.views.has(node) && !this.statuses.has(node);
    if (isSilent && this.views.size > 0 && this.leftBefore.includes(node))
      return 'the host did not respond to the previous query either';
    const respondedMs = this.respondedMs.get(node);
    if (respondedMs !== undefined && this.clock.monotonicMs() - respondedMs < responseValidMs)
      return undefined;
    const sights = [...this.views.values()].flatMap((view) =>
      view.sights.filter((each) => each.node === node),
    );
    const isAbsent =
      sights.length > 0 && sights.every(({ agent, etcd }) => agent === 'silent' && etcd === 'silent');
    return isAbsent ? 'the host does not respond to the other agents either' : undefined;
  }
}
