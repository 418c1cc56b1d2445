/**
 * Times a start's wait for unreachable agents. The durations that justify a repair restart after every interruption. This
 * one ends only when the member serves, or may have served: after a reboot or a long absence of the agent.
 */
import { FileError, fallBackTo, ignoreErrors } from '@etcd-agent/platform';
import { LinkError, type MemberSpec } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../../host/agent-host.js';
import { StateFile } from '../../../host/state/state-file.js';
import type { StoredIdentity } from '../../../host/state/store.js';
import { isIsolated, isStopped, uncheckedPeers, unreachableQuorumPeers } from '../../plan/conditions.js';
import type { ObservedState, PeerWaitFacts } from '../../plan/observed-state.js';

/** The peer has just responded, and answers from memory. */
const queryMsMax = 1_000;
/** After a longer absence of the agent, etcd may have served since the record was written. */
const recordAgeMsMax = 60_000;

const recordSchema = z.object({ bootId: z.string(), savedMs: z.number(), forMs: z.number() });

type Facts = Pick<ObservedState, 'service' | 'own' | 'cluster' | 'peers' | 'localNode' | 'disk'>;

export class PeerWait {
  private sinceMs: number | undefined;
  private mayHaveRecord = true;

  constructor(private readonly host: AgentHost) {}

  /** Returns undefined unless etcd is stopped and lacks the reports of other agents. */
  async observe(
    spec: MemberSpec,
    identity: StoredIdentity,
    facts: Facts,
  ): Promise<PeerWaitFacts | undefined> {
    const { own, cluster } = facts;
    if ('healthy' in own && own.healthy) await this.end();
    const hasQuorum = cluster.kind === 'known';
    const lacksReports = hasQuorum
      ? isIsolated(facts)
      : unreachableQuorumPeers(facts).length > 0 || uncheckedPeers(facts).length > 0;
    if (!lacksReports || !isStopped(facts)) return undefined;
    const { clock } = this.host;
    this.sinceMs ??= clock.monotonicMs() - (await this.recordedMs());
    const forMs = clock.monotonicMs() - this.sinceMs;
    const [quorums] = await Promise.all([this.queryQuorums(spec, identity, facts), this.record(forMs)]);
    return { forMs, quorums };
  }

  private async queryQuorums(
    { agents }: MemberSpec,
    identity: StoredIdentity,
    { peers }: Facts,
  ): Promise<PeerWaitFacts['quorums']> {
    const reachable = agents.filter(({ name }) =>
      peers.some(({ node, kind }) => node === name && kind === 'up'),
    );
    const responses = await Promise.all(
      reachable.map(async (peer) => {
        const quorum = await this.host.peers
          .lastQuorum(peer, identity, queryMsMax)
          .catch(fallBackTo(null, this.host.log, 'cannot read the last quorum of a peer', LinkError));
        return quorum === null ? [] : [{ ...quorum, by: peer.name }];
      }),
    );
    return responses.flat();
  }

  /** Returns how long the previous agent process had waited. */
  private async recordedMs(): Promise<number> {
    const { files, paths, machine, clock } = this.host;
    const format = { schema: recordSchema, onDamage: 'absent', onReadError: 'absent' } as const;
    const record = await new StateFile(files, paths.peerWait, format).read();
    if (record?.bootId !== (await machine.bootId())) return 0;
    const ageMs = clock.now().getTime() - record.savedMs;
    return Math.abs(ageMs) < recordAgeMsMax ? record.forMs + Math.max(0, ageMs) : 0;
  }

  private async record(forMs: number): Promise<void> {
    const { files, paths, machine, clock } = this.host;
    const text = JSON.stringify({ bootId: await machine.bootId(), savedMs: clock.now().getTime(), forMs });
    this.mayHaveRecord = true;
    try {
      if (!(await files.exists(paths.runDir))) await files.makeDirectory(paths.runDir, { mode: 0o755 });
      await files.writeAtomic(paths.peerWait, text, { mode: 0o644, volatile: true });
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
    }
  }

  private async end(): Promise<void> {
    this.sinceMs = undefined;
    if (!this.mayHaveRecord) return;
    this.mayHaveRecord = false;
    const { files, paths } = this.host;
    if (await files.exists(paths.peerWait).catch(ignoreErrors(FileError)))
      await files.remove(paths.peerWait).catch(ignoreErrors(FileError));
  }
}
