/** Owns the connections to the members, and adds each observation of the cluster to the histories. */
import type { MemberSpec } from '@etcd-agent/protocol';
import { withoutPeerPins } from '../../../certificates/current-certificate.js';
import type { AgentHost } from '../../../host/agent-host.js';
import type { StoredIdentity } from '../../../host/state/store.js';
import { localEndpoint } from '../../../member/local-endpoint.js';
import type { StoredState } from '../stored-state.js';
import { BackgroundProbe } from './background-probe.js';
import { EtcdClients } from './etcd-clients.js';
import { FutileQueries } from './futile-queries.js';
import type { ObservationHistory } from './observation-history.js';
import { type ClusterObservation, observeCluster } from './observe-cluster.js';
import { QuorumWitness } from './quorum-witness.js';
import type { ServedReadTracker } from './served-reads.js';

export class ClusterPoller {
  readonly witness: QuorumWitness;
  private readonly respondedMs = new Map<string, number>();
  /** That of the latest poll, unless etcd was active. */
  private futile: FutileQueries | undefined;
  private readonly interruptions = new Set<() => void>();
  private readonly clients: EtcdClients;
  private readonly backgroundProbe: BackgroundProbe;

  constructor(
    private readonly host: AgentHost,
    private readonly history: ObservationHistory,
    private readonly served: ServedReadTracker,
    onResponse: () => void,
  ) {
    this.witness = new QuorumWitness(host);
    this.clients = new EtcdClients(host);
    this.backgroundProbe = new BackgroundProbe(host.clock, onResponse);
  }

  /** Returns undefined if etcd was active at first, and the poll was interrupted. */
  async poll(
    spec: MemberSpec,
    identity: StoredIdentity,
    { credentials, journal, state, pid, isReenrolled, watched }: StoredState,
    light: boolean,
  ): Promise<ClusterObservation | undefined> {
    const { clock } = this.host;
    const at = clock.now();
    const fromMs = clock.monotonicMs();
    const isStarting = state.kind !== 'active';
    const ownRuns = state.kind === 'active' || state.kind === 'activating';
    const others = spec.agents
      .map(({ name }) => name)
      .filter((name) => name !== spec.node && !spec.unwanted.includes(name));
    // A repair changes the number of voters, so the nodes do not show whether a quorum is possible.
    const voters = ownRuns || journal !== undefined ? [] : others;
    const trusted = isReenrolled ? withoutPeerPins(spec) : spec;
    const leftBefore = ownRuns ? [] : this.futile?.leftNodes();
    this.futile = isStarting ? new FutileQueries(clock, this.respondedMs, voters, leftBefore) : undefined;
    const queries = observeCluster(this.host, {
      spec: trusted,
      identity,
      credentials,
      clients: this.clients,
      question: this.backgroundProbe,
      locally: journal?.newId !== undefined,
      ownEndpoint: await localEndpoint(watched, spec),
      ownRuns,
      light,
      ...(this.futile && { futile: this.futile }),
    });
    const observation = await (isStarting ? queries : this.unlessInterrupted(queries));
    if (observation === undefined) return undefined;
    const untilMs = clock.monotonicMs();
    this.history.add(observation, untilMs, fromMs);
    this.witness.add({ spec: trusted, identity, observation, pid, fromMs, untilMs });
    const own = observation.endpoints.find(({ node }) => node === spec.node);
    this.served.add(own, pid, { at, fromMs, untilMs });
    return observation;
  }

  /** Call this when the service has changed. A poll of a running member waits for every dead host, but a start must not. */
  interrupt(): void {
    for (const interrupt of this.interruptions) interrupt();
  }

  /** Call this when another agent has closed its link. */
  noteDisconnect(node: string): void {
    this.futile?.noteFailure('agent', node);
  }

  /** Closes the etcd connections. The next poll opens new ones. */
  disconnect(): void {
    this.clients.close();
  }

  private unlessInterrupted<T>(queries: Promise<T>): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const interrupt = (): void => resolve(undefined);
      this.interruptions.add(interrupt);
      queries.then(resolve, reject).finally(() => this.interruptions.delete(interrupt));
    });
  }
}
