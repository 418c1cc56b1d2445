/**
 * Checks that this host can store and restore snapshots. etcdutl or etcdctl must be installed, and the snapshot
 * directory must be usable from the agent's systemd sandbox. For example, /tmp is unsuitable because the sandbox has a
 * private /tmp that is cleared on restart.
 */
import { Fault, type PreflightFacts } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { explainInaccessible } from '../../host/inaccessible-path.js';
import { findRestoreTool } from '../../member/binary/restore-tool.js';

type Host = Pick<AgentHost, 'config' | 'paths' | 'services' | 'accounts' | 'files'>;

/**
 * Checks that this host can store a snapshot in `directory` and restore from that snapshot. If it cannot, throws a
 * Fault with a suggested fix. Call this before transferring a large snapshot.
 */
export async function assertRestorable(host: Host, directory: string): Promise<void> {
  const closed = await explainInaccessible(directory, 'snapshots: { dir }');
  if (closed !== undefined) throw new Fault('failed', closed.why, closed.next);
  await findRestoreTool(host);
}

/**
 * Checks during preflight that this host can store and restore snapshots. `dir` is the snapshot directory from the
 * topology file. If `dir` is not set, the agent's default directory is checked.
 */
export async function snapshotFacts(
  host: Host,
  dir = host.paths.snapshotsDir,
): Promise<NonNullable<PreflightFacts['snapshots']>> {
  try {
    await assertRestorable(host, dir);
    return { kind: 'ready', dir };
  } catch (error) {
    if (!(error instanceof Fault)) throw error;
    return { kind: 'lacking', why: error.message, ...(error.hint === undefined ? {} : { next: error.hint }) };
  }
}
