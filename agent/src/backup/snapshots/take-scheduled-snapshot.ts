/**
 * Takes a snapshot of the local member and verifies it with a test restore. A snapshot that etcd rejects is removed.
 * If the test is killed or cannot finish, the snapshot is kept as unverified until the next one replaces it.
 */
import { join } from 'node:path';
import { BoltError, readBackend } from '@etcd-agent/etcd';
import type { ProcessPriority } from '@etcd-agent/platform';
import { collectGarbage } from '@etcd-agent/platform';
import { Fault, type MemberSpec, type StoredSnapshot } from '@etcd-agent/protocol';
import { clientCredentials } from '../../certificates/client-certificate.js';
import type { AgentHost } from '../../host/agent-host.js';
import { localEndpoint } from '../../member/local-endpoint.js';
import { type ClusterAccess, compareSnapshot } from './compare-snapshot.js';
import { supersededSnapshots } from './plan/plan-snapshot.js';
import type { SnapshotVerdict } from './plan/snapshot-verdict.js';
import { assertRestorable } from './requirements.js';
import type { SnapshotStore } from './snapshot-store.js';
import { streamSnapshot } from './stream-snapshot.js';
import { testRestore, testRestoreSpace } from './test-restore.js';
import type { FoundSnapshot } from './work/snapshot-finder.js';
import type { WorkDirectories } from './work/work-directories.js';

export interface SnapshotTestOptions {
  /** The spec under which the snapshot is taken. */
  readonly spec: MemberSpec;
  readonly priority: ProcessPriority;
  readonly cluster: ClusterAccess;
  /** Interrupts the test and the comparison, but not the saving of the snapshot. */
  readonly signal?: AbortSignal | undefined;
}

/** The snapshot is stored as unverified, and can be passed to `testScheduledSnapshot` later. */
export class TestInterruptedError extends Error {
  constructor(readonly snapshot: StoredSnapshot) {
    super(`the test of ${snapshot.name} is postponed until a restore or recovery has finished`);
  }
}

/**
 * Takes, stores and verifies a snapshot. A damaged one, or one that the other members outvote, is returned marked.
 * On failure, throws a Fault, FileError, EtcdError or TestInterruptedError.
 */
export async function takeScheduledSnapshot(
  host: AgentHost,
  store: SnapshotStore,
  work: WorkDirectories,
  options: SnapshotTestOptions,
): Promise<StoredSnapshot> {
  const { spec } = options;
  const { files, clock } = host;
  await assertRestorable(host, store.directory);
  await store.prepare();
  const at = clock.now().toISOString();
  const part = join(store.uploadDir, 'own.part');
  try {
    await stream(host, spec, part);
    const revision = await revisionOf(host, part);
    const time = at.replace(/[-:]|\.\d+/g, '');
    const name = `${spec.cluster.name}-${time}-rev${revision}.snapshot.db`;
    const superseded = supersededSnapshots(await store.listUnmarked()).filter((each) => each.name !== name);
    const kept = await store.add(part, { name, at, origin: 'scheduled' });
    if (kept.seal !== 'right') {
      await store.remove(kept);
      throw new Fault('failed', `the snapshot received from etcd (${kept.bytes} bytes) has no checksum`);
    }
    // A damaged database is kept, because it may be the last copy of the data.
    if ((await store.check(kept, host.database)) !== undefined) return kept;
    for (const snapshot of superseded) await store.remove(snapshot);
    return await testScheduledSnapshot(host, { store, snapshot: kept }, work, options);
  } finally {
    await files
      .remove(part)
      .catch((error: unknown) => host.log.warn({ err: error }, 'cannot remove the partial snapshot'));
    // The upload worker may start next, and needs the memory.
    collectGarbage();
  }
}

/** Runs the test restore, and compares its keys with the other members'. */
export async function testScheduledSnapshot(
  host: AgentHost,
  { store, snapshot }: FoundSnapshot,
  work: WorkDirectories,
  { spec, priority, cluster, signal }: SnapshotTestOptions,
): Promise<StoredSnapshot> {
  let verdict: SnapshotVerdict | undefined;
  try {
    signal?.throwIfAborted();
    const about = {
      name: snapshot.name,
      revision: await revisionOf(host, store.pathOf(snapshot)),
      memberId: spec.memberId,
      incarnationId: spec.cluster.bootstrapId,
    };
    const space = { ...testRestoreSpace(snapshot), isRoutine: true };
    const content = await work.useForTest(space, ({ testRestoreDir }, reserveBytes) =>
      testRestore(host, {
        file: store.pathOf(snapshot),
        checksum: snapshot.seal,
        directory: testRestoreDir,
        reserveBytes,
        priority,
        signal,
        async inspect(connection) {
          if (spec.agents.length > 1)
            verdict = await compareSnapshot(host, cluster, { ...about, connection, signal });
        },
      }),
    );
    const at = host.clock.now().toISOString();
    if (verdict?.kind === 'wrong')
      return await store.markDefective(snapshot, { kind: 'wrong', reason: verdict.reason, at });
    return await store.markVerified(snapshot, content, at);
  } catch (error) {
    if (signal?.aborted) throw new TestInterruptedError(snapshot);
    if (error instanceof Fault && error.kind === 'refused') {
      await store.remove(snapshot);
      throw error;
    }
    const message = `${snapshot.name} is kept as unverified, because its test restore did not finish: ${(error as Error).message}`;
    throw new Fault('failed', message, undefined, { cause: error });
  }
}

async function stream(host: AgentHost, spec: MemberSpec, part: string): Promise<void> {
  const credentials = await clientCredentials(host);
  if (credentials === undefined) throw new Fault('failed', 'this node has no etcd certificate');
  await streamSnapshot({ endpoint: await localEndpoint(host, spec), ...credentials }, part);
}

async function revisionOf({ files }: AgentHost, part: string): Promise<string> {
  try {
    return (await readBackend((offset, length) => files.readRange(part, offset, length))).revision;
  } catch (error) {
    if (error instanceof BoltError)
      throw new Fault('failed', `cannot read the snapshot received from etcd: ${error.message}`, undefined, {
        cause: error,
      });
    throw error;
  }
}
