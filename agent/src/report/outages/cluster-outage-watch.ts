/**
 * After an outage of the local member, merges all agents' reports as `coordinator status` does, to find out whether the
 * whole cluster was affected. The webhook and the metrics report the result.
 */
import { quorum } from '@etcd-agent/etcd';
import { outageCauses } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { HealAssessment } from '../../heal/assessment.js';
import { observeTimeoutMs } from '../../heal/observe/cluster/etcd-clients.js';
import type { AgentHost, AgentSpecEntry } from '../../host/agent-host.js';
import { StateFile } from '../../host/state/state-file.js';
import type { StoredIdentity } from '../../host/state/store.js';
import type { OutageRecorder } from './outage-recorder.js';
import { type AgentReports, type ClusterOutage, findClusterOutages } from './plan/cluster-outages.js';

/** Gives the other agents two polls to finish their reports. It is also the delay before another attempt. */
const settleMs = 15_000;
/** The attempts end after this time, for example if the other agents do not respond. */
const attemptsMsMax = 3_600_000;
/** A smaller difference between two clocks is not measured reliably. */
const offsetMsMin = 1_000;
/** The spread of the members' returns, which is also the least distance between two different outages. */
const marginMs = 8_000;
const outagesMax = 10;

const storedSchema: z.ZodType<readonly ClusterOutage[]> = z.array(
  z.object({
    id: z.string(),
    endMs: z.number(),
    maxMs: z.number(),
    cause: z.enum(outageCauses).catch('unknown'),
    summary: z.string(),
    detail: z.string(),
  }),
);

export class ClusterOutageWatch {
  private attemptMs = Number.NEGATIVE_INFINITY;

  private constructor(
    private readonly host: Pick<AgentHost, 'clock' | 'log' | 'peers'>,
    private readonly recorder: Pick<OutageRecorder, 'list' | 'suspected'>,
    private readonly file: StateFile<readonly ClusterOutage[]>,
    /** The latest outages, oldest first. */
    public outages: readonly ClusterOutage[],
  ) {}

  static async open(
    host: Pick<AgentHost, 'clock' | 'log' | 'peers' | 'files' | 'paths'>,
    recorder: ClusterOutageWatch['recorder'],
  ): Promise<ClusterOutageWatch> {
    const format = { schema: storedSchema, onDamage: 'absent', onReadError: 'absent' } as const;
    const file = new StateFile(host.files, host.paths.clusterOutages, format);
    return new ClusterOutageWatch(host, recorder, file, (await file.read()) ?? []);
  }

  /** Call this with each assessment of the healing loop. Never rejects. */
  async check({ spec, identity }: Pick<HealAssessment, 'spec' | 'identity'>): Promise<void> {
    const { clock, log } = this.host;
    const { suspected } = this.recorder;
    const [first] = suspected;
    const wallMs = clock.now().getTime();
    const ageMs = Math.abs(wallMs - (first?.backMs ?? wallMs));
    if (first === undefined || ageMs < settleMs || clock.monotonicMs() - this.attemptMs < settleMs) return;
    this.attemptMs = clock.monotonicMs();
    // A member may have been down for a long time before the cluster was.
    const forMs = ageMs + attemptsMsMax;
    const peers = spec.agents.filter(({ name }) => name !== spec.node && !spec.unwanted.includes(name));
    const responses = await Promise.all(peers.map((peer) => this.query(peer, identity, forMs)));
    const agents = [
      { node: spec.node, reports: this.recorder.list(forMs), offsetMs: 0 },
      ...responses.flat(),
    ];
    // A minority cannot tell an outage from its own isolation.
    const hasMajority = agents.length >= quorum(peers.length + 1);
    if (hasMajority || ageMs > attemptsMsMax) suspected.shift();
    if (!hasMajority) return;
    // A member that returns late must not report the outages that the others have long reported.
    const added = findClusterOutages(agents).filter(
      ({ id, endMs }) =>
        Math.abs(endMs - (first.backMs ?? 0)) < marginMs &&
        !this.outages.some((known) => known.id === id || Math.abs(known.endMs - endMs) < marginMs),
    );
    if (added.length === 0) return;
    this.outages = [...this.outages, ...added].slice(-outagesMax);
    await this.file
      .save(this.outages)
      .catch((error: unknown) => log.warn({ err: error }, 'cannot save an outage'));
  }

  private async query(peer: AgentSpecEntry, self: StoredIdentity, forMs: number): Promise<AgentReports[]> {
    const { clock, peers, log } = this.host;
    try {
      const { reports, nowMs } = await peers.call(peer, self, 'peer.outages', { forMs }, observeTimeoutMs);
      const offsetMs = nowMs - clock.now().getTime();
      return [{ node: peer.name, reports, offsetMs: Math.abs(offsetMs) < offsetMsMin ? 0 : offsetMs }];
    } catch (error) {
      log.debug({ err: error }, 'cannot read the outage reports of a peer');
      return [];
    }
  }
}
