/**
 * Inspects the local etcd service, data directory, configuration files, certificates and disk for the healing loop. The
 * checks are independent, and a failed check reports the reason in its result.
 */

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import {
  BoltError,
  classifyExits,
  hasWalHole,
  isCorruption,
  isWalSegment,
  type ProcessExit,
  type WalTail,
  WalTailReader,
} from '@etcd-agent/etcd';
import { readCertificate } from '@etcd-agent/pki';
import { FileError, type Files, type ServiceState } from '@etcd-agent/platform';
import type { MemberSpec, RaftPositionView } from '@etcd-agent/protocol';
import type { AgentHost } from '../../../host/agent-host.js';
import { memoizeByText } from '../../../host/memoize-by-text.js';
import type { StoredHealState } from '../../../host/state/heal-store.js';
import type { DataDirRecord } from '../../../host/state/store.js';
import type { NodePems } from '../../../member/config/etcd-files.js';
import { listDataDir, readWal } from '../../../member/data/data-dir.js';
import { compareFileSystems, unmountedWalDisk } from '../../../member/data/file-systems.js';
import { type LogSample, sampleLogEnd } from '../../../member/data/log-entry.js';
import { quarantineBlocker } from '../../../member/data/quarantine-data.js';
import { databasePath, readDatabase } from '../../../member/data/read-database.js';
import { walFiles } from '../../../member/data/wal-files.js';
import { summarizeService } from '../../../member/service/summarize-service.js';
import type {
  CrashFacts,
  DataDirFacts,
  ExitFacts,
  LocalNodeFacts,
  ServiceFacts,
} from '../../plan/observed-state.js';

/** Maximum number of bytes to read from the end of the etcd log. Must be large enough to span several etcd restarts. */
const logTailBytesMax = 1024 * 1024;
/** A record that spans two chunks is copied, so smaller chunks need more garbage collection and more memory. */
const walChunkBytes = 4 * 1024 * 1024;
const databaseChunkBytes = 4 * 1024 * 1024;

export async function dataDirFacts(
  { files, machine }: Pick<AgentHost, 'files' | 'machine'>,
  { etcd, snapshots, cluster: { bootstrapId } }: MemberSpec,
  record: DataDirRecord | undefined,
  memory: StoredHealState,
  inRepair: boolean,
): Promise<DataDirFacts> {
  const initializedHere =
    inRepair ||
    memory.member?.bootstrapId === bootstrapId ||
    (record?.bootstrapId === bootstrapId && record.stage === 'begun');
  const { dataDir, walDir } = etcd;
  const unobserved = {
    content: false,
    dir: undefined,
    wal: { kind: 'none' },
    started: initializedHere,
    startedHere: initializedHere,
    startedForOther: false,
    busy: '',
    nameCame: false,
  } as const;
  try {
    const disks = {
      fileSystem: await compareFileSystems({ machine }, etcd, memory.fileSystem),
      ...(walDir === undefined
        ? {}
        : {
            walDisk: {
              unmounted: await unmountedWalDisk({ machine }, etcd),
              freeBytes: await files.freeBytes(walDir),
              freeInodes: await files.freeInodes(walDir),
            },
          }),
    };
    const status = await files.stat(dataDir);
    if (status.kind === 'missing') return { ...unobserved, kind: 'missing', why: '', ...disks };
    if (status.kind !== 'directory')
      return { ...unobserved, kind: 'unknown', why: `${dataDir} is ${status.kind}`, ...disks };
    const wal = await readWal(files, join(dataDir, 'member', 'wal'));
    const { hasMember, unknown } = await listDataDir(files, { dataDir, snapshots });
    const moveBlocker = await quarantineBlocker(files, dataDir);
    return {
      kind: 'directory',
      why: '',
      content: hasMember || (!initializedHere && record?.path !== dataDir && unknown.length > 0),
      ...(moveBlocker && { moveBlocker }),
      dir: { dev: status.dev, ino: status.ino },
      wal:
        wal.kind === 'present'
          ? { kind: 'present', clusterId: wal.clusterId as never, memberId: wal.memberId as never }
          : wal,
      started: initializedHere,
      startedHere: initializedHere,
      // Compare only the inode, because device numbers can change across reboots.
      startedForOther:
        record?.stage === 'claimed' &&
        record.bootstrapId !== bootstrapId &&
        record.path === dataDir &&
        record.ino === status.ino,
      busy: '',
      nameCame: false,
      ...disks,
    };
  } catch (error) {
    return { ...unobserved, kind: 'unknown', why: (error as Error).message, fileSystem: 'neverSeen' };
  }
}

/** Combines the state reported by the service manager with the caller's timers and restart counters. */
export function serviceFacts(
  state: ServiceState,
  services: Pick<AgentHost['services'], 'kind' | 'describe'>,
  measured: Pick<ServiceFacts, 'forMs' | 'failedStarts' | 'ineffectiveRestarts' | 'hasResponded'> & {
    readonly wallMs: number;
  },
): ServiceFacts {
  const startedAt = 'startedAt' in state ? state.startedAt?.getTime() : undefined;
  const requestedAt = 'requestedAt' in state ? state.requestedAt : undefined;
  const { kind, detail = '' } = summarizeService(state);
  return {
    kind,
    // Only systemd can disable a service. With the `process` service manager, "disabled" just means that this agent
    // stopped etcd.
    enabled: services.kind === 'systemd' && 'enabled' in state ? (state.enabled ?? 'unknown') : 'yes',
    detail,
    stoppedCleanly: state.kind === 'inactive' && state.stoppedCleanly,
    ...(state.kind === 'inactive' && state.hasNotRun && { hasNotRun: true }),
    ...(state.kind === 'inactive' &&
      state.plannedAt && { plannedStopAgeMs: measured.wallMs - state.plannedAt.getTime() }),
    ...(state.kind === 'conditionFailed' && state.isRequested && { isStartWaiting: true }),
    ...(state.kind === 'activating' && state.pid === undefined && { isInStartChecks: true }),
    ...(requestedAt && { startRequestAgeMs: measured.wallMs - requestedAt.getTime() }),
    upMs: Math.max(measured.forMs, startedAt === undefined ? 0 : measured.wallMs - startedAt),
    forMs: measured.forMs,
    failedStarts: measured.failedStarts,
    ineffectiveRestarts: measured.ineffectiveRestarts,
    hasResponded: measured.hasResponded,
    ...(services.kind === 'process' && { logCommand: services.describe().logCommand }),
  };
}

export const noCrashes: CrashFacts = { inARow: 0, notStarted: undefined, retryInMs: undefined };

/**
 * The exit code that systemd reports if it cannot execute a binary, for example because the binary is missing or was
 * built for another architecture.
 */
const cannotExecute = 203;

/**
 * Returns details of the last crash, as reported by the service manager. Returns undefined unless the service state is
 * `restarting` or `failed`.
 */
export function crashFacts(state: ServiceState, now: Date): CrashFacts | undefined {
  if (state.kind !== 'restarting' && state.kind !== 'failed') return undefined;
  const { lastExit, exitsInARow } = state;
  const restartAt = state.kind === 'restarting' ? state.restartAt : undefined;
  const code = lastExit.kind === 'exited' ? lastExit.code : undefined;
  return {
    inARow: Math.max(1, exitsInARow),
    notStarted:
      lastExit.kind === 'notStarted'
        ? lastExit.message
        : code === cannotExecute
          ? 'the etcd binary is missing or cannot be executed'
          : undefined,
    retryInMs: restartAt === undefined ? undefined : Math.max(0, restartAt.getTime() - now.getTime()),
  };
}

export const noExits: ExitFacts = { corruptInARow: 0, code: '', text: '' };

/**
 * Reads the entire etcd database file and returns any I/O error. If etcd crashes with a memory fault while accessing
 * the database, the cause can be either a failing disk or corrupt pages. An I/O error points to the disk. The read
 * takes seconds per gigabyte, so it runs only once after such a crash.
 */
export async function findDatabaseReadError(
  files: Pick<Files, 'readRange'>,
  dataDir: string,
): Promise<string | undefined> {
  const path = databasePath(dataDir);
  try {
    for (let offset = 0; ; offset += databaseChunkBytes) {
      const { length } = await files.readRange(path, offset, databaseChunkBytes);
      if (length < databaseChunkBytes) return undefined;
    }
  } catch (error) {
    if (error instanceof FileError) return error.message;
    throw error;
  }
}

export interface LoggedExits extends ExitFacts {
  /**
   * How many times in a row etcd has exited with a corruption error or an unrecognized error. These exits are
   * considered unexplained until a scan of the data files confirms the cause.
   */
  readonly unexplained: number;
  /** A hash of the log tail, used to detect new output. */
  readonly logMark: string;
}

/** Parses the etcd log to determine the causes of the most recent exits. Called only while etcd is crash-looping. */
export async function exitFacts(
  host: Pick<AgentHost, 'services' | 'log'>,
  /**
   * The end of the etcd log (see `readEtcdLogTail`) as of the most recent quarantine or completed repair. Log lines up to
   * that point refer to the old data and are ignored.
   */
  previous: string,
): Promise<LoggedExits> {
  const words = await readRawLogTail(host);
  const from = previous === '' ? -1 : words.lastIndexOf(previous);
  const runs = classifyExits(from < 0 ? words : words.slice(from + previous.length)).runs.toReversed();
  const [last, before] = runs;
  if (last === undefined) return { ...noExits, unexplained: 0, logMark: '' };
  const isCorrupt = (run: ProcessExit) => run.kind === 'known' && isCorruption(run.code);
  return {
    corruptInARow: countWhile(runs, isCorrupt),
    // A damaged length in the WAL can also exhaust the memory.
    unexplained: countWhile(
      runs,
      (run) =>
        run.kind === 'unknown' || isCorrupt(run) || (run.kind === 'known' && run.code === 'outOfMemory'),
    ),
    code: last.kind === 'known' ? last.code : '',
    ...(last.kind === 'running' && before?.kind === 'known' && { previousCode: before.code }),
    // If etcd was killed or has only just started, the last log line is not an exit reason, so omit it.
    text: last.kind === 'running' ? '' : last.text,
    logMark: createHash('sha256').update(words).digest('hex'),
  };
}

function countWhile<T>(list: readonly T[], blocks: (one: T) => boolean): number {
  const end = list.findIndex((one) => !blocks(one));
  return end === -1 ? list.length : end;
}

/**
 * Returns a marker for the current position in the etcd log: the text from the last timestamped line onward, or '' if
 * there is no such line. The timestamp makes the marker unique even if etcd logs the same error repeatedly.
 */
export async function readEtcdLogTail(host: Pick<AgentHost, 'services' | 'log'>): Promise<string> {
  const words = await readRawLogTail(host);
  const last = [...words.matchAll(/^(\d{4}-\d\d-\d\d \d\d:|\{.*"ts":")/gm)].at(-1);
  return last === undefined ? '' : words.slice(last.index);
}

async function readRawLogTail({ services, log }: Pick<AgentHost, 'services' | 'log'>): Promise<string> {
  try {
    return await services.logTail(logTailBytesMax);
  } catch (error) {
    log.warn({ err: error }, 'cannot read the etcd log');
    return '';
  }
}

/**
 * Returns true if a joining member has received a snapshot that already contains the member's name. At startup, etcd
 * publishes its name through raft and waits to apply that entry. If the snapshot already covers the entry, the entry is
 * never sent separately, so startup stalls.
 */
export async function snapshotContainsOwnName(
  host: Pick<AgentHost, 'files' | 'clock'>,
  { memberId, etcd: { dataDir } }: MemberSpec,
): Promise<boolean> {
  try {
    const names = await host.files.list(join(dataDir, 'member', 'snap'));
    if (!names.some((name) => name.endsWith('.snap'))) return false;
    const { members } = await readDatabase(host, dataDir);
    return members.some(({ id, name }) => id === memberId && name !== '');
  } catch (error) {
    if (error instanceof FileError || error instanceof BoltError) return false;
    throw error;
  }
}

export interface WalEndPosition {
  /** The commit index of an undamaged WAL. */
  readonly commit?: number;
  /** Identifies the last entries of an undamaged WAL. */
  readonly samples?: readonly LogSample[];
  /**
   * The last valid position in the WAL. etcd may truncate a damaged WAL at this point. Undefined if no entry precedes
   * the damage.
   */
  readonly position: RaftPositionView | undefined;
  readonly damaged?: true;
  /** Set if synced records follow damage that etcd would mistake for a torn write. */
  readonly hasHole?: true;
  readonly why: string;
}

/** Finds the end of the WAL by reading its last two segments. */
export async function walTail(host: Pick<AgentHost, 'files'>, dataDir: string): Promise<WalTail> {
  return (await readLastSegments(host, dataDir)).end();
}

/** Receives each chunk that is read. The chunk is overwritten afterward. */
type ChunkListener = (path: string, offset: number, chunk: Uint8Array) => void;

async function readLastSegments(
  { files }: Pick<AgentHost, 'files'>,
  dataDir: string,
  onChunk?: ChunkListener,
): Promise<WalTailReader> {
  const directory = join(dataDir, 'member', 'wal');
  const segments = (await files.list(directory)).filter(isWalSegment).slice(-2);
  return readWalSegments({ files }, directory, segments, onChunk);
}

/** Reads consecutive WAL segments and returns the reader that parsed them. */
export async function readWalSegments(
  { files }: Pick<AgentHost, 'files'>,
  directory: string,
  segments: readonly string[],
  onChunk?: ChunkListener,
): Promise<WalTailReader> {
  const reader = new WalTailReader();
  const buffer = Buffer.allocUnsafe(walChunkBytes);
  for (const [at, name] of segments.entries()) {
    if (at > 0) reader.nextSegment();
    for (let offset = 0; ; offset += walChunkBytes) {
      const chunk = await files.readRange(join(directory, name), offset, walChunkBytes, buffer);
      onChunk?.(join(directory, name), offset, chunk);
      if (chunk.length > 0) reader.feed(chunk);
      if (chunk.length < walChunkBytes) break;
    }
  }
  return reader;
}

/** Returns the last position in the WAL. Used to check for lost entries before etcd is started. */
export async function readWalEndPosition(
  host: Pick<AgentHost, 'files'>,
  dataDir: string,
  onChunk?: ChunkListener,
): Promise<WalEndPosition> {
  const reader = await readLastSegments(host, dataDir, onChunk);
  const tail = reader.end();
  switch (tail.kind) {
    case 'position':
      if (tail.torn && (await hasWalHole(walFiles(join(dataDir, 'member', 'wal'), host.files))))
        return {
          position: { term: tail.term, index: tail.lastIndex },
          damaged: true,
          hasHole: true,
          why: `its WAL is damaged after index ${tail.lastIndex}, and continues after the damage`,
        };
      return {
        position: { term: tail.term, index: tail.lastIndex },
        commit: Number(tail.commit),
        samples: sampleLogEnd(reader.lastEntries, Number(tail.commit)),
        why: `its WAL ends at index ${tail.lastIndex} of term ${tail.lastTerm}${tail.torn ? ', followed by a torn write' : ''}`,
      };
    case 'empty':
      return { position: { term: '0', index: '0' }, why: 'its WAL is empty' };
    case 'corrupt':
      return tail.before === undefined
        ? { position: undefined, damaged: true, why: `its WAL cannot be read: ${tail.why}` }
        : {
            position: { term: tail.before.term, index: tail.before.lastIndex },
            damaged: true,
            why: `its WAL is damaged after index ${tail.before.lastIndex} (${tail.why})`,
          };
  }
}

const notAfterMs = memoizeByText((pem) => readCertificate(pem).notAfter.getTime());

/**
 * Returns the expiry time of etcd's server or peer certificate, whichever expires first. Returns undefined if the
 * certificates are missing.
 */
export function certificatesExpiry(pems: NodePems | undefined): Date | undefined {
  if (pems === undefined) return undefined;
  const expiries = [pems.etcd, pems.peer].map(notAfterMs);
  return new Date(Math.min(...expiries));
}

export function certificateFacts(end: Date | undefined, now: Date): LocalNodeFacts['certificate'] {
  if (end === undefined) return { usable: false, why: 'this node has no etcd certificate' };
  return end.getTime() > now.getTime()
    ? { usable: true, why: `this node's certificates are valid until ${end.toISOString()}` }
    : { usable: false, why: `a certificate on this node expired at ${end.toISOString()}` };
}
