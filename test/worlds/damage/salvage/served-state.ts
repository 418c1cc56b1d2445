/** Records what real etcd serves, from the source and from a restored file. None of the product's readers is involved. */

import { rmSync } from 'node:fs';
import type { EtcdBinaries } from '../../../support/etcd-binaries.js';
import { type ProgramOutcome, runProgram } from '../../../support/programs.js';
import type { GatewayEtcd } from '../gateway-etcd.js';

/** The gateway also returns the lease. */
interface ServedKey {
  readonly key: string;
  readonly value?: string;
  readonly create_revision: string;
  readonly mod_revision: string;
  readonly version: string;
}

export interface ServedState {
  readonly revision: number;
  readonly keys: ReadonlyMap<string, ServedKey>;
  /** The lease IDs, users and roles. */
  readonly names: readonly string[];
}

interface WatchEvent {
  readonly type?: 'DELETE';
  readonly kv: ServedKey;
}

const allKeys = { key: 'AA==', range_end: 'AA==' };

export async function servedState(etcd: GatewayEtcd): Promise<ServedState> {
  const { kvs = [] } = (await etcd.call('kv/range', allKeys)) as { kvs?: ServedKey[] };
  const { leases = [] } = (await etcd.call('kv/lease/leases', {})) as { leases?: { ID: string }[] };
  const { users = [] } = (await etcd.call('auth/user/list', {})) as { users?: string[] };
  const { roles = [] } = (await etcd.call('auth/role/list', {})) as { roles?: string[] };
  return {
    revision: await etcd.revision(),
    keys: new Map(kvs.map((each) => [each.key, each])),
    names: [...leases.map(({ ID }) => ID).sort(), ...users, ...roles],
  };
}

/** Replaces `dataDir` with etcd's own tool, which is etcdctl in 3.4. */
export function restoreSnapshot(
  { etcdutl, etcdctl }: EtcdBinaries,
  args: readonly string[],
  dataDir: string,
  timeoutMs: number,
): Promise<ProgramOutcome> {
  rmSync(dataDir, { recursive: true, force: true });
  return runProgram(etcdutl ?? etcdctl, ['snapshot', 'restore', ...args, `--data-dir=${dataDir}`], {
    timeoutMs,
  });
}

/** Every change that a watch has reported, so that a result can be compared at a compacted revision. */
export class WatchedHistory {
  private readonly events: WatchEvent[] = [];

  get revision(): number {
    return Number(this.events.at(-1)?.kv.mod_revision ?? 1);
  }

  /** Continues in the background until etcd exits. */
  async follow({ clientURL }: GatewayEtcd): Promise<void> {
    const body = JSON.stringify({ create_request: { ...allKeys, start_revision: this.revision + 1 } });
    const response = await fetch(`${clientURL}/v3/watch`, { method: 'POST', body });
    this.record(response.body!.pipeThrough(new TextDecoderStream())).catch(() => {});
  }

  keysAt(revision: number): ServedState['keys'] {
    const keys = new Map<string, ServedKey>();
    for (const { type, kv } of this.events) {
      if (Number(kv.mod_revision) > revision) break;
      if (type === 'DELETE') keys.delete(kv.key);
      else keys.set(kv.key, kv);
    }
    return keys;
  }

  hadValue({ key, value }: ServedKey): boolean {
    return this.events.some(({ type, kv }) => type !== 'DELETE' && kv.key === key && kv.value === value);
  }

  private async record(chunks: AsyncIterable<string>): Promise<void> {
    let partial = '';
    for await (const chunk of chunks) {
      const lines = (partial + chunk).split('\n');
      partial = lines.pop()!;
      for (const line of lines) this.events.push(...(JSON.parse(line).result.events ?? []));
    }
  }
}
