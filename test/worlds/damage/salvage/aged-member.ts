/** A member whose early WAL has been purged. It crashes repeatedly, and each crash is the source of several directories. */

import assert from 'node:assert';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { encodeMessage } from '@etcd-agent/etcd';
import { openGrpcClient } from '@etcd-agent/platform';
import { type EtcdBinaries, etcdctlTimeouts } from '../../../support/etcd-binaries.js';
import { describeOutcome, runProgram } from '../../../support/programs.js';
import { sleep } from '../../../support/wait.js';
import type { SimChance } from '../../simulated/chance.js';
import type { GatewayEtcd } from '../gateway-etcd.js';
import { recordVersions } from '../workload.js';
import type { Client } from './clients.js';
import { type ServedState, servedState, WatchedHistory } from './served-state.js';

export interface Crash {
  /** The database after each of its last transactions, oldest first. */
  readonly versions: readonly Buffer[];
  readonly served: ServedState;
}

const versionsPerCrash = 9;
const watchPollsMax = 6_000;

export class AgedMember {
  readonly history = new WatchedHistory();
  private isAged = false;

  constructor(
    private readonly etcd: GatewayEtcd,
    private readonly binaries: EtcdBinaries,
    private readonly client: Client,
    private readonly chance: SimChance,
  ) {}

  /** Starts etcd, saves a snapshot, writes more and kills etcd. Half of the crashes closely follow a compaction. */
  async crash(snapshot: string): Promise<Crash> {
    const { etcd, chance, history } = this;
    if (!(await etcd.start(this.binaries))) throw new Error(etcd.log);
    await history.follow(etcd);
    if (!this.isAged) await this.age();
    await this.write(40);
    await saveSnapshot(etcd, this.binaries, snapshot);
    await this.write(100);
    const compactAt = chance.happens(0.5) ? chance.int(4, versionsPerCrash - 1) : undefined;
    const versions = await recordVersions(etcd, chance, versionsPerCrash, compactAt, () => this.write(1));
    // A result with the final revision must then have the final leases too.
    await etcd.call('kv/put', { key: btoa('/last'), value: btoa(chance.hex(8)) });
    const served = await servedState(etcd);
    for (let poll = 0; history.revision < served.revision && poll < watchPollsMax; poll++) await sleep(10);
    await etcd.kill();
    assert.deepStrictEqual(history.keysAt(served.revision), served.keys);
    const last = readFileSync(etcd.database);
    if (!last.equals(versions.at(-1)!)) versions.push(last);
    for (const file of walFiles(etcd.dataDir).slice(0, -1)) rmSync(file);
    return { versions, served };
  }

  private async age(): Promise<void> {
    const { etcd } = this;
    await etcd.call('auth/role/add', { name: 'reader' });
    await etcd.call('auth/user/add', { name: 'app', options: { no_password: true } });
    await this.write(600);
    await etcd.call('kv/compaction', { revision: (await etcd.revision()) - 50 });
    await fillFirstWalFile(etcd);
    // etcd needs the first file until its next raft snapshot.
    await this.write(100);
    this.isAged = true;
  }

  private async write(count: number): Promise<void> {
    for (let written = 0; written < count; written++) await this.client.write();
  }
}

export async function saveSnapshot(
  etcd: GatewayEtcd,
  { etcdctl }: EtcdBinaries,
  file: string,
): Promise<void> {
  const args = [`--endpoints=${etcd.clientURL}`, 'snapshot', 'save', file];
  const env = { ...etcdctlTimeouts, ETCDCTL_COMMAND_TIMEOUT: '15m' };
  const outcome = await runProgram(etcdctl, args, { env, timeoutMs: 900_000 });
  if (outcome.code !== 0) throw new Error(`etcdctl snapshot save ${describeOutcome(outcome)}`);
}

/** Deleting a long key that does not exist fills the WAL, and leaves the database small. */
export async function fillFirstWalFile(etcd: GatewayEtcd): Promise<void> {
  const grpc = openGrpcClient({ endpoint: etcd.clientURL });
  const request = encodeMessage(Buffer.alloc(1024 ** 2, 'x'));
  while (walFiles(etcd.dataDir).length < 2) await grpc.call('/etcdserverpb.KV/DeleteRange', request, 60_000);
  grpc.close();
}

/** Oldest first. */
export function walFiles(dataDir: string): string[] {
  const directory = join(dataDir, 'member', 'wal');
  const names = readdirSync(directory).filter((name) => name.endsWith('.wal'));
  return names.sort().map((name) => join(directory, name));
}
