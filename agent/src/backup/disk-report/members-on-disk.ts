/**
 * Reads the cluster membership (voters and learners) from disk while etcd is stopped. This is the membership that etcd
 * will load at its next start.
 */
import { join } from 'node:path';
import {
  applyConfChanges,
  type BackendSummary,
  countV2Keys,
  emptyRaftMembers,
  isWalSegment,
  MalformedDataError,
  readSnapMembers,
  walSegmentsFrom,
} from '@etcd-agent/etcd';
import { FileError } from '@etcd-agent/platform';
import type { ReportedMember } from '@etcd-agent/protocol';
import { readWalSegments } from '../../heal/observe/local/local-facts.js';
import type { AgentHost } from '../../host/agent-host.js';

/** Maximum size of a `.snap` file. These files hold the v2 store and rarely exceed a few megabytes. */
const snapBytesMax = 64 * 1024 * 1024;
/** Maximum number of WAL segments to read. Reading 32 segments (2 GB) takes at least 10 s. */
const segmentsMax = 32;

/**
 * Returns the membership as of raft index `commit`. Returns undefined if the WAL is too large to read, or so damaged
 * that etcd could not start.
 */
export async function membersOnDisk(
  host: Pick<AgentHost, 'files'>,
  dataDir: string,
  commit: string,
  backend: Pick<BackendSummary, 'consistentIndex' | 'members'>,
): Promise<ReportedMember[] | undefined> {
  try {
    const log = await logSinceSnap(host, dataDir);
    if (log === undefined) return undefined;
    const { roles } = applyConfChanges(log.before, log.confChanges, commit, backend);
    const rows = new Map(backend.members.map((row) => [row.id, row]));
    return [...roles].map(([id, role]) => {
      const { name = '', peerURLs = [] } = rows.get(id) ?? {};
      return { id, name, peerURLs: [...peerURLs], role };
    });
  } catch (error) {
    if (error instanceof MalformedDataError || error instanceof FileError) return undefined;
    throw error;
  }
}

/**
 * Counts the v2 API keys in the latest raft snapshot and the v2 requests written to the WAL since that snapshot.
 * Returns undefined if the files cannot be read.
 */
export async function readV2Usage(
  host: Pick<AgentHost, 'files'>,
  dataDir: string,
): Promise<{ readonly v2Keys: number; readonly v2Requests: number } | undefined> {
  try {
    const log = await logSinceSnap(host, dataDir);
    if (log === undefined) return undefined;
    const { before, v2Requests } = log;
    return {
      v2Keys: countV2Keys(before.store),
      v2Requests: v2Requests.filter((index) => BigInt(index) > BigInt(before.index)).length,
    };
  } catch (error) {
    if (error instanceof MalformedDataError || error instanceof FileError) return undefined;
    throw error;
  }
}

async function logSinceSnap(host: Pick<AgentHost, 'files'>, dataDir: string) {
  const before = await newestSnap(host, join(dataDir, 'member', 'snap'));
  const directory = join(dataDir, 'member', 'wal');
  const all = (await host.files.list(directory)).filter(isWalSegment);
  const segments = walSegmentsFrom(all, before.index);
  if (segments.length === 0 || segments.length > segmentsMax) return undefined;
  const reader = await readWalSegments(host, directory, segments);
  return reader.end().kind === 'position'
    ? { before, confChanges: reader.confChanges, v2Requests: reader.v2Requests }
    : undefined;
}

/** Reads the newest valid `.snap` file, which is the one that etcd would load. */
async function newestSnap({ files }: Pick<AgentHost, 'files'>, directory: string) {
  const names = (await files.list(directory)).filter((name) =>
    /^[0-9a-f]{16}-[0-9a-f]{16}\.snap$/.test(name),
  );
  for (const name of names.reverse()) {
    try {
      return readSnapMembers(await files.readRange(join(directory, name), 0, snapBytesMax));
    } catch (error) {
      if (!(error instanceof MalformedDataError)) throw error;
    }
  }
  return { ...emptyRaftMembers, store: new Uint8Array() };
}
