/** Reads and edits stored snapshots for the coordinator, so that their data stays on this host. */

import { join } from 'node:path';
import type { SnapshotDigestResult, SnapshotScan } from '@etcd-agent/etcd';
import { BoltError, readBackend, readLineage, readStoredAuth } from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import type { AgentMethods, RpcParams, RpcResult, StoredSnapshot } from '@etcd-agent/protocol';
import { Fault } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import type { Snapshots } from '../snapshots/snapshots.js';
import type { KeyHistory } from './key-history.js';

type Params<Method extends keyof AgentMethods> = RpcParams<AgentMethods, Method>;

/** A copy must leave etcd enough disk space for its next WAL segments. */
const spareBytes = 128 * 1024 ** 2;

export class SnapshotContents {
  constructor(
    private readonly host: AgentHost,
    private readonly snapshots: Snapshots,
    private readonly worker: Pick<KeyHistory, 'run'>,
  ) {}

  async describe(sha256: string): Promise<RpcResult<AgentMethods, 'snapshot.describe'>> {
    const { store, snapshot } = await this.snapshots.finder.require(sha256);
    if (snapshot.origin === 'received' && snapshot.name.startsWith('partial-'))
      throw new Fault(
        'refused',
        `${snapshot.name} has only the keys that data restore selected`,
        'coordinator snapshot list',
      );
    await store.verifyStored(snapshot);
    try {
      return await withFileReader(store.pathOf(snapshot), async (readAt) => ({
        backend: { ...(await readBackend(readAt)), lineage: await readLineage(readAt) },
        auth: await readStoredAuth(readAt),
      }));
    } catch (error) {
      if (!(error instanceof BoltError)) throw error;
      throw new Fault(
        'refused',
        `${snapshot.name} is not a valid snapshot: ${error.message}`,
        'coordinator snapshot list',
      );
    }
  }

  async scan({ sha256, query }: Params<'snapshot.scan'>, signal: AbortSignal): Promise<SnapshotScan> {
    const { store, snapshot } = await this.snapshots.finder.require(sha256);
    const file = store.pathOf(snapshot);
    return this.worker.run('scan', { file, query }, signal, [file]);
  }

  edit({ sha256, edits }: Params<'snapshot.edit'>, signal: AbortSignal): Promise<StoredSnapshot> {
    return this.derive(sha256, 'edited', (file, output) =>
      this.worker.run('edit', { file, output, edits }, signal, [file, output]),
    );
  }

  selectKeys({ sha256, keys }: Params<'snapshot.selectKeys'>, signal: AbortSignal): Promise<StoredSnapshot> {
    return this.derive(sha256, 'partial', (file, output) =>
      this.worker.run('selectKeys', { file, output, keys }, signal, [file, output]),
    );
  }

  private async derive(
    sha256: string,
    kind: 'edited' | 'partial',
    write: (file: string, output: string) => Promise<SnapshotDigestResult>,
  ): Promise<StoredSnapshot> {
    const { files, clock } = this.host;
    const { store, snapshot: original } = await this.snapshots.finder.require(sha256);
    const space = { bytes: original.bytes + spareBytes, extraBytes: original.bytes };
    return this.snapshots.withWorkDirectory('copying keys from a snapshot', space, async (work) => {
      // The copy gets a new checksum, which would hide any damage.
      await store.verifyStored(original);
      await files.makeDirectory(work.testRestoreDir, { mode: 0o700 });
      const output = join(work.testRestoreDir, 'copy.db');
      const digest = await write(store.pathOf(original), output);
      if (await work.hasIntact(digest.sha256)) return work.require(digest.sha256);
      const name = `${kind}-${digest.sha256.slice(0, 12)}.snapshot.db`;
      return work.add(output, { name, at: clock.now().toISOString(), origin: 'received' }, digest.sha256);
    });
  }
}
