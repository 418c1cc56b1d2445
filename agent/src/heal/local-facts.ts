/**
 * What healing needs to know of this host: the service, the data dir, the files of etcd, the certificate, the disk. Each
 * part is read on its own; what cannot be read says why.
 */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import {
  BoltError,
  isCorruption,
  isWalSegment,
  judgeExits,
  type ProcessExit,
  type WalTail,
  WalTailReader,
} from '@etcd-agent/etcd';
import { keyMatches, readCertificate } from '@etcd-agent/pki';
import { FileError, type Files, type ServiceState } from '@etcd-agent/platform';
import type { MemberSpec, Position } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { memoizeByText } from '../host/memoize-by-text.js';
import type { HealMemory } from '../host/memory.js';
import type { DataDirRecord } from '../host/store.js';
import { isContent, readWal } from '../member/data-dir.js';
import { damagedFiles, type NodePems } from '../member/etcd-files.js';
import { readDatabase } from '../member/read-database.js';
import { viewService } from '../member/view-service.js';
import type {
  CrashFacts,
  DataFacts,
  ExitFacts,
  FilesFacts,
  Me,
  ServiceFacts,
} from './plan/observed-state.js';

/** Of etcd's log: some runs, of which one may have served for a while. */
const lastWordsBytesMax = 1024 * 1024;
/** Read at a time from a WAL segment. */
const walChunkBytes = 1024 * 1024;
const databaseChunkBytes = 4 * 1024 * 1024;

export async function dataFacts(
  { files, machine }: Pick<AgentHost, 'files' | 'machine'>,
  { etcd: { dataDir }, cluster: { bootstrapId } }: MemberSpec,
  record: DataDirRecord | undefined,
  memory: HealMemory,
  inRepair: boolean,
): Promise<DataFacts> {
  const begunHere =
    inRepair ||
    memory.member?.bootstrapId === bootstrapId ||
    (record?.bootstrapId === bootstrapId && record.stage === 'begun');
  const known = memory.fileSystem?.dataDir === dataDir ? memory.fileSystem.id : undefined;
  const unseen = {
    content: false,
    dir: undefined,
    wal: { kind: 'none' },
    begun: begunHere,
    begunHere,
    begunForOther: false,
    busy: '',
    nameCame: false,
  } as const;
  try {
    const { id } = await machine.fileSystemOf(dataDir);
    const fileSystem = known === undefined ? 'neverSeen' : known === id ? 'same' : 'other';
    const status = await files.stat(dataDir);
    if (status.kind === 'missing') return { ...unseen, kind: 'missing', why: '', fileSystem };
    if (status.kind !== 'directory')
      return { ...unseen, kind: 'unknown', why: `${dataDir} is ${status.kind}`, fileSystem };
    const wal = await readWal(files, join(dataDir, 'member', 'wal'));
    return {
      kind: 'directory',
      why: '',
      content: (await files.list(dataDir)).some(isContent),
      dir: { dev: status.dev, ino: status.ino },
      wal:
        wal.kind === 'present'
          ? { kind: 'present', clusterId: wal.clusterId as never, memberId: wal.memberId as never }
          : wal,
      begun: begunHere,
      begunHere,
      // By its inode: the number of a device may be another after a boot.
      begunForOther:
        record?.stage === 'claimed' &&
        record.bootstrapId !== bootstrapId &&
        record.path === dataDir &&
        record.ino === status.ino,
      busy: '',
      nameCame: false,
      fileSystem,
    };
  } catch (error) {
    return { ...unseen, kind: 'unknown', why: (error as Error).message, fileSystem: 'neverSeen' };
  }
}

/** The service as it is, with durations that the caller has measured. */
export function serviceFacts(
  state: ServiceState,
  services: Pick<AgentHost['services'], 'kind' | 'describe'>,
  measured: Pick<ServiceFacts, 'forMs' | 'failedStarts' | 'vainRestarts' | 'hasAnswered'> & {
    readonly wallMs: number;
  },
): ServiceFacts {
  const startedAt = 'startedAt' in state ? state.startedAt?.getTime() : undefined;
  const { kind, detail = '' } = viewService(state);
  return {
    kind,
    // The process manager's word for "stopped by this agent"; nobody disables anything there.
    enabled: services.kind === 'systemd' && 'enabled' in state ? (state.enabled ?? 'unknown') : 'yes',
    detail,
    stoppedCleanly: state.kind === 'inactive' && state.stoppedCleanly,
    upMs: Math.max(measured.forMs, startedAt === undefined ? 0 : measured.wallMs - startedAt),
    forMs: measured.forMs,
    failedStarts: measured.failedStarts,
    vainRestarts: measured.vainRestarts,
    hasAnswered: measured.hasAnswered,
    ...(services.kind === 'process' && { logCommand: services.describe().logCommand }),
  };
}

export const noCrashes: CrashFacts = { inARow: 0, notStarted: undefined, againInMs: undefined };

/** systemd's exit code for a program that cannot be run: it is missing, or is none for this machine. */
const cannotExecute = 203;

/** What whoever restarts etcd says of its end; undefined where it did not just end. */
export function crashFacts(state: ServiceState, now: Date): CrashFacts | undefined {
  if (state.kind !== 'restarting' && state.kind !== 'failed') return undefined;
  const { lastExit, exitsInARow } = state;
  const againAt = state.kind === 'restarting' ? state.restartAt : undefined;
  const code = lastExit.kind === 'exited' ? lastExit.code : undefined;
  return {
    inARow: Math.max(1, exitsInARow),
    notStarted:
      lastExit.kind === 'notStarted'
        ? lastExit.message
        : code === cannotExecute
          ? "etcd's program is missing or cannot be run"
          : undefined,
    againInMs: againAt === undefined ? undefined : Math.max(0, againAt.getTime() - now.getTime()),
  };
}

export const noExits: ExitFacts = { corruptInARow: 0, code: '', text: '' };

/**
 * Reads etcd's database from end to end. Returns why it cannot be read, or undefined. Takes seconds for each gigabyte: asked
 * once, where etcd died of an address in it, which damaged pages and a failing disk both bring about.
 */
export async function readThrough(
  files: Pick<Files, 'readRange'>,
  dataDir: string,
): Promise<string | undefined> {
  const path = join(dataDir, 'member', 'snap', 'db');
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
  /** Runs at the end that ended in damage, or in nothing that is known: of these only the data itself can tell. */
  readonly unexplained: number;
  /** Changes whenever the log grows. */
  readonly logMark: string;
}

/** How the runs at the end of etcd's log ended. Read only while etcd keeps ending. */
export async function exitFacts(
  host: Pick<AgentHost, 'services' | 'log'>,
  /** `endOfLog` when data was moved aside, or a repair ended: what was said until then says nothing of today's data. */
  former: string,
): Promise<LoggedExits> {
  const words = await lastWords(host);
  const from = former === '' ? -1 : words.lastIndexOf(former);
  const runs = judgeExits(from < 0 ? words : words.slice(from + former.length)).runs.toReversed();
  const [last] = runs;
  if (last === undefined) return { ...noExits, unexplained: 0, logMark: '' };
  const isCorrupt = (run: ProcessExit) => run.kind === 'known' && isCorruption(run.code);
  return {
    corruptInARow: countWhile(runs, isCorrupt),
    unexplained: countWhile(runs, (run) => run.kind === 'unknown' || isCorrupt(run)),
    code: last.kind === 'known' ? last.code : '',
    // This run was killed or has only just started, so its last line explains no exit.
    text: last.kind === 'running' ? '' : last.text,
    logMark: createHash('sha256').update(words).digest('hex'),
  };
}

function countWhile<T>(list: readonly T[], blocks: (one: T) => boolean): number {
  const end = list.findIndex((one) => !blocks(one));
  return end === -1 ? list.length : end;
}

/**
 * The end of etcd's log as it is now, from the last line that tells its time: only that tells it from the end of another run,
 * since an etcd says the same words of the same damage. Empty where no line does.
 */
export async function tailOfLog(host: Pick<AgentHost, 'services' | 'log'>): Promise<string> {
  const words = await lastWords(host);
  const last = [...words.matchAll(/^(\d{4}-\d\d-\d\d \d\d:|\{.*"ts":")/gm)].at(-1);
  return last === undefined ? '' : words.slice(last.index);
}

async function lastWords({ services, log }: Pick<AgentHost, 'services' | 'log'>): Promise<string> {
  try {
    return await services.logTail(lastWordsBytesMax);
  } catch (error) {
    log.warn({ err: error }, "etcd's log cannot be read");
    return '';
  }
}

/** A file that etcd has while it defragments or takes in a snapshot; '' where there is none. */
export async function workFile({ files }: Pick<AgentHost, 'files'>, dataDir: string): Promise<string> {
  const names = await files.list(join(dataDir, 'member', 'snap')).catch((): readonly string[] => []);
  return names.find((name) => /^db\.tmp|^tmp\d|\.snap\.db$/.test(name)) ?? '';
}

/**
 * Whether a member that joins has got its data from the leader in one piece, with its own name in it already. It has asked the cluster to
 * write that name, which is done, and waits for its turn in the log, which never comes: only the data behind that place does.
 */
export async function nameCameWithData(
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

export interface LogEnding {
  /** Of a damaged WAL: where it ends before the damage, from which etcd may cut it off. Undefined: nothing is before it. */
  readonly position: Position | undefined;
  readonly damaged?: true;
  readonly why: string;
}

/** Where the WAL ends, from its last two segments. */
export async function walTail({ files }: Pick<AgentHost, 'files'>, dataDir: string): Promise<WalTail> {
  const directory = join(dataDir, 'member', 'wal');
  const segments = (await files.list(directory)).filter(isWalSegment).slice(-2);
  return (await readSegments({ files }, directory, segments)).end();
}

/** A reader that has read these segments of one WAL, which follow one another. */
export async function readSegments(
  { files }: Pick<AgentHost, 'files'>,
  directory: string,
  segments: readonly string[],
): Promise<WalTailReader> {
  const reader = new WalTailReader();
  for (const [at, name] of segments.entries()) {
    if (at > 0) reader.nextSegment();
    for (let offset = 0; ; offset += walChunkBytes) {
      const chunk = await files.readRange(join(directory, name), offset, walChunkBytes);
      if (chunk.length > 0) reader.feed(chunk);
      if (chunk.length < walChunkBytes) break;
    }
  }
  return reader;
}

/** The same, as what is compared before a start. */
export async function logEnding(host: Pick<AgentHost, 'files'>, dataDir: string): Promise<LogEnding> {
  const tail = await walTail(host, dataDir);
  switch (tail.kind) {
    case 'position':
      return {
        position: { term: tail.term, index: tail.lastIndex },
        why: `its WAL ends at index ${tail.lastIndex} of term ${tail.lastTerm}${tail.torn ? ', after a write that was cut off' : ''}`,
      };
    case 'empty':
      return { position: { term: '0', index: '0' }, why: 'its WAL is empty' };
    case 'corrupt':
      return tail.before === undefined
        ? { position: undefined, damaged: true, why: `its WAL cannot be read: ${tail.why}` }
        : {
            position: { term: tail.before.term, index: tail.before.lastIndex },
            damaged: true,
            why: `its WAL is damaged behind index ${tail.before.lastIndex} (${tail.why})`,
          };
  }
}

/** `/etc/etcd` against the copies that the agent keeps: `pems`, undefined where one of them is missing. */
export async function filesFacts(
  host: AgentHost,
  spec: MemberSpec,
  pems: NodePems | undefined,
): Promise<FilesFacts> {
  if (pems === undefined)
    return {
      kind: 'lost',
      why: 'this node has no etcd certificates or keys: coordinator bootstrap issues them again',
    };
  if (!belongs(`${pems.etcd}${apart}${pems.etcdKey}`) || !belongs(`${pems.peer}${apart}${pems.peerKey}`))
    return {
      kind: 'lost',
      why: 'a certificate of this node does not belong to its key yet: coordinator bootstrap issues another',
    };
  const which = await damagedFiles(host, spec, pems);
  return which.length === 0 ? { kind: 'intact' } : { kind: 'damaged', which };
}

/** Between a certificate and its key, in one text: no PEM holds it. */
const apart = '\0';
const belongs = memoizeByText((pair) => {
  const [certificate, key] = pair.split(apart);
  return keyMatches(certificate!, key!);
});
const notAfterMs = memoizeByText((pem) => readCertificate(pem).notAfter.getTime());

/** Until when the certificates that etcd serves with are good; undefined where this node has none. */
export function certificatesExpiry(pems: NodePems | undefined): Date | undefined {
  if (pems === undefined) return undefined;
  const ends = [pems.etcd, pems.peer].map(notAfterMs);
  return new Date(Math.min(...ends));
}

/** Whether etcd could serve with them. */
export function certificateFacts(end: Date | undefined, now: Date): Me['certificate'] {
  if (end === undefined) return { usable: false, why: 'this node has no etcd certificate' };
  return end.getTime() > now.getTime()
    ? { usable: true, why: `its certificates are good until ${end.toISOString()}` }
    : { usable: false, why: `a certificate of this node expired at ${end.toISOString()}` };
}
