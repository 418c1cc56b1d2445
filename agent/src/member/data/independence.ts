/**
 * Determines which members hold data of their own. A member that received the leader's database also received any
 * damage in it, so its hash is not a second vote until all voters have matched.
 *
 * etcd always installs such a database in the same way: it saves `INDEX.snap.db`, writes `TERM-INDEX.snap`, and renames
 * the first file to `db`. Defragmentation only replaces `db`, and a periodic raft snapshot only adds a `.snap` file. A
 * database may therefore be a copy only if both have changed, which also shows after the agent was down. If
 * the etcd version is not known to write `.snap` files, every new `db` may be a copy.
 */
import { join } from 'node:path';
import { featuresOf, isKnownMinor, type MemberId, parseEtcdVersion } from '@etcd-agent/etcd';
import { FileError } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../host/agent-host.js';
import { StateFile } from '../../host/state/state-file.js';
import type { StoredIdentity } from '../../host/state/store.js';

type Disk = Pick<AgentHost, 'files' | 'paths'>;
type Host = Disk & Pick<AgentHost, 'installedEtcd'>;

const markSchema = z.strictObject({
  memberId: z.string(),
  /** The inode and creation time of `db`. File systems reuse inodes. */
  file: z.string(),
  /** The newest `.snap` file. Null if there is none, or if its database may not be installed yet. */
  raftSnapshot: z.string().nullable(),
});
export type DatabaseMark = z.infer<typeof markSchema>;

export interface DatabaseOrigin {
  readonly mark: DatabaseMark;
  readonly isIndependent: boolean;
}

const peerMsMax = 5_000;

/**
 * Returns the members whose hashes count as votes. Omits those whose agents do not respond. Call
 * this after reading the hashes, so that it covers a database that arrived meanwhile.
 */
export async function independentMembers(
  host: Host & Pick<AgentHost, 'peers'>,
  spec: MemberSpec,
  identity: StoredIdentity,
): Promise<ReadonlySet<MemberId>> {
  const responses = await Promise.allSettled(
    spec.agents.map((agent) =>
      agent.name === spec.node
        ? independentLocalMember(host, spec)
        : host.peers.independence(agent, identity, peerMsMax),
    ),
  );
  return new Set(
    responses.flatMap((each) =>
      each.status === 'fulfilled' && each.value !== null ? [each.value as MemberId] : [],
    ),
  );
}

/** Returns the local member's ID, or null if its database may be a copy. */
export async function independentLocalMember(
  host: Host,
  spec: MemberSpec | undefined,
): Promise<string | null> {
  const origin = spec && (await readDatabaseOrigin(host, spec));
  return origin?.isIndependent ? origin.mark.memberId : null;
}

/** Returns undefined if the database is missing, unreadable or being replaced. */
export async function readDatabaseOrigin(host: Host, spec: MemberSpec): Promise<DatabaseOrigin | undefined> {
  const listing = await listSnapDirectory(host, join(spec.etcd.dataDir, 'member', 'snap'));
  if (listing === undefined) return undefined;
  const { file, names } = listing;
  const { memberId } = spec;
  const version = parseEtcdVersion((await host.installedEtcd()) ?? spec.etcd.version);
  const writesSnapFiles =
    version !== undefined && isKnownMinor(version) && featuresOf(version).writesSnapFiles;
  const newest = writesSnapFiles ? names.filter(mayBeFromLeader).sort().at(-1) : undefined;
  if (writesSnapFiles && newest === undefined)
    return { mark: { memberId, file, raftSnapshot: null }, isIndependent: true };
  const isInstalled = newest !== undefined && !names.includes(`${newest.split('-')[1]}.db`);
  const known = await independenceFile(host).read();
  return {
    mark: { memberId, file, raftSnapshot: isInstalled ? newest : null },
    isIndependent: known?.memberId === memberId && (known.file === file || known.raftSnapshot === newest),
  };
}

/** Identifies the last database that was known to be independent. Losing the file only costs the member its vote. */
export function independenceFile({ files, paths }: Disk): StateFile<DatabaseMark> {
  return new StateFile(files, paths.independence, {
    schema: markSchema,
    onDamage: 'absent',
    onReadError: 'absent',
  });
}

/** A restore writes a snapshot of term 1, which has no leader. Restored members start out equal, so they all count. */
function mayBeFromLeader(name: string): boolean {
  const term = /^([0-9a-f]{16})-[0-9a-f]{16}\.snap/.exec(name)?.[1];
  return term !== undefined && BigInt(`0x${term}`) > 1n;
}

async function listSnapDirectory(
  { files }: Disk,
  directory: string,
): Promise<{ readonly file: string; readonly names: readonly string[] } | undefined> {
  const identify = async (): Promise<string | undefined> => {
    const status = await files.stat(join(directory, 'db'));
    return status.kind === 'file' ? `${status.ino} ${status.createdMs ?? 0}` : undefined;
  };
  try {
    const file = await identify();
    const names = await files.list(directory);
    return file !== undefined && file === (await identify()) ? { file, names } : undefined;
  } catch (error) {
    if (error instanceof FileError) return undefined;
    throw error;
  }
}
