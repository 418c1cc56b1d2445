/**
 * Takes a snapshot of the local member and verifies it with a test restore. A snapshot that etcd rejects is removed.
 * If the test is killed or cannot finish, the snapshot is kept as unverified until the next one replaces it.
 */
import { join } from 'node:path';
import { BoltError, type EtcdConnection, readBackend } from '@etcd-agent/etcd';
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
import { testRestore } from './test-restore.js';

/**
 * Takes, stores and verifies a snapshot. A damaged one, or one that the other members outvote, is returned marked.
 * On failure, throws a Fault, FileError or EtcdError.
 */
export async function takeScheduledSnapshot(
  host: AgentHost,
  store: SnapshotStore,
  spec: MemberSpec,
  priority: ProcessPriority,
  cluster: ClusterAccess,
): Promise<StoredSnapshot> {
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
    const about = { name, revision, memberId: spec.memberId, incarnationId: spec.cluster.bootstrapId };
    return await verify(host, store, kept, priority, async (connection) =>
      spec.agents.length > 1 ? compareSnapshot(host, cluster, { ...about, connection }) : undefined,
    );
  } finally {
    await files
      .remove(part)
      .catch((error: unknown) => host.log.warn({ err: error }, 'cannot remove the partial snapshot'));
    // The upload worker may start next, and needs the memory.
    collectGarbage();
  }
}

async function verify(
  host: AgentHost,
  store: SnapshotStore,
  snapshot: StoredSnapshot,
  priority: ProcessPriority,
  compare: (connection: EtcdConnection) => Promise<SnapshotVerdict | undefined>,
): Promise<StoredSnapshot> {
  let verdict: SnapshotVerdict | undefined;
  try {
    const content = await testRestore(host, {
      file: store.pathOf(snapshot),
      checksum: snapshot.seal,
      directory: store.testRestoreDir,
      priority,
      async inspect(connection) {
        verdict = await compare(connection);
      },
    });
    const at = host.clock.now().toISOString();
    if (verdict?.kind === 'wrong')
      return await store.markDefective(snapshot, { kind: 'wrong', reason: verdict.reason, at });
    return await store.markVerified(snapshot, content, at);
  } catch (error) {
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
