/** Lets a replay outlast a dropped connection. Its result is a working copy; see `WorkingCopies`. */

import { createHash } from 'node:crypto';
import { effectiveQuota } from '@etcd-agent/etcd';
import type { AgentMethods, RpcParams, RpcResult } from '@etcd-agent/protocol';
import { Fault } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import type { Snapshots } from '../snapshots/snapshots.js';

type Replayed = RpcResult<AgentMethods, 'history.replayAndKeep'>;
type KeepRequest = RpcParams<AgentMethods, 'history.replayAndKeep'>;
export type ReplayRequest = Omit<KeepRequest, 'reuse' | 'requestId'>;
/** Stores the result under {@link replayName}. */
type Replay = (request: ReplayRequest, id: string, signal: AbortSignal) => Promise<Replayed>;
type Start = (id: string, signal: AbortSignal) => Promise<Replayed>;

interface RunningReplay {
  readonly id: string;
  readonly result: Promise<Replayed>;
  readonly stop: AbortController;
  /** Each is aborted when a caller disconnects. */
  readonly callers: AbortSignal[];
}

const namePattern = /^(?:replayed|partial)-rev(\d+)-([0-9a-f]{16})(?:\.[0-9a-f]+)?\.snapshot\.db$/;

export function replayName({ keys }: Pick<ReplayRequest, 'keys'>, revision: number, id: string): string {
  return `${keys === undefined ? 'replayed' : 'partial'}-rev${revision}-${id}.snapshot.db`;
}

export class KeptReplays {
  private running: RunningReplay | undefined;

  constructor(
    private readonly host: Pick<AgentHost, 'store' | 'installedEtcd'>,
    private readonly snapshots: Pick<Snapshots, 'finder'>,
    private readonly replay: Replay,
  ) {}

  close(): void {
    this.running?.stop.abort();
  }

  /** Stops the running replay if all of its callers have disconnected. */
  stopAbandoned(): void {
    if (this.running?.callers.every(({ aborted }) => aborted)) this.running.stop.abort();
  }

  /** See `history.replayAndKeep`. */
  async keep(request: KeepRequest, caller: AbortSignal): Promise<Replayed> {
    return this.keepResult(await this.keyOf(request), caller, (id, signal) =>
      this.replay(request, id, signal),
    );
  }

  /** Calls `start`, unless the replay with this key is running or its result is stored. */
  async keepResult(key: string, caller: AbortSignal, start: Start): Promise<Replayed> {
    const id = createHash('sha256').update(key).digest('hex').slice(0, 16);
    return (await this.find(id)) ?? this.joinOrStart(start, id, caller);
  }

  /** Equal keys mean equal data. The quota matters because it decides whether the result is defragmented. */
  private async keyOf({ sha256, uploaded, target, keys, reuse, requestId }: KeepRequest): Promise<string> {
    const { store, installedEtcd } = this.host;
    const spec = await store.spec();
    const isRepeatable = reuse && (target !== 'end' || uploaded !== undefined);
    const inputs = [sha256, uploaded, target, keys, await installedEtcd(), spec && effectiveQuota(spec.etcd)];
    return isRepeatable ? JSON.stringify(inputs) : requestId;
  }

  private async find(id: string): Promise<Replayed | undefined> {
    for (const { store, snapshot } of await this.snapshots.finder.list()) {
      const match = namePattern.exec(snapshot.name);
      if (match?.[2] === id && (await store.hasIntact(snapshot.sha256)))
        return { snapshot, revision: Number(match[1]) };
    }
    return undefined;
  }

  private joinOrStart(start: Start, id: string, caller: AbortSignal): Promise<Replayed> {
    const { running } = this;
    if (running?.id === id && !running.stop.signal.aborted) {
      running.callers.push(caller);
      return running.result;
    }
    if (running !== undefined) {
      // An operator who interrupts a mistyped command must not have to wait for its replay.
      this.stopAbandoned();
      throw new Fault('busy', 'this agent is replaying the log');
    }
    const stop = new AbortController();
    const result = start(id, stop.signal).finally(() => {
      this.running = undefined;
    });
    this.running = { id, result, stop, callers: [caller] };
    return result;
  }
}
