/**
 * The files of the key history. Only the agent's user can read them.
 *
 *     STATE/timeline/HISTORY.txt, HISTORY.old               revision samples
 *     SNAPSHOTS/log/HISTORY/SEGMENT.log                     archived raft entries
 *     SNAPSHOTS/log/HISTORY/SEGMENT.damaged                 a damaged segment, which leaves a gap
 *     SNAPSHOTS/log/HISTORY/bases/INDEX-REVISION-SHA256     an empty file that gives a snapshot's position in the log
 */
import { basename, dirname, join } from 'node:path';
import {
  decodeRevisionSamples,
  decodeSegment,
  isSegmentIntact,
  type LogSegment,
  parseSegmentName,
  type RevisionSample,
  type SegmentName,
  segmentName,
} from '@etcd-agent/etcd';
import { type Clock, FileError, type Files, linuxFiles, systemClock } from '@etcd-agent/platform';

/** A snapshot from which the log can be replayed. */
export interface BaseSnapshot {
  readonly history: string;
  /** The snapshot contains the effect of every raft entry up to this one. */
  readonly index: number;
  readonly revision: number;
  readonly name: string;
  readonly file: string;
  readonly sha256: string;
  readonly at: string;
  /** A wrong or damaged snapshot only keeps its log from being pruned. */
  readonly isDefective?: boolean;
}

export function segmentPath(logDir: string, history: string, name: SegmentName): string {
  return join(logDir, history, `${segmentName(name)}.log`);
}

/** Other directories are not ours, and are never deleted. */
export async function listHistories(logDir: string, files: Files): Promise<string[]> {
  return (await listDirectory(logDir, files)).filter((name) => /^[0-9a-f-]{36}-[0-9a-f]{16}$/.test(name));
}

export async function listSegments(
  logDir: string,
  history: string,
  files: Files = linuxFiles,
): Promise<SegmentName[]> {
  return (await listDirectory(join(logDir, history), files)).flatMap(
    (name) => parseSegmentName(name, '.log') ?? [],
  );
}

export async function listDamagedSegments(
  logDir: string,
  history: string,
  files: Files = linuxFiles,
): Promise<(SegmentName & { readonly path: string })[]> {
  return (await listDirectory(join(logDir, history), files)).flatMap((file) => {
    const name = parseSegmentName(file, '.damaged');
    return name === undefined ? [] : [{ ...name, path: join(logDir, history, file) }];
  });
}

/** Returns undefined if the segment is damaged. Throws FileError if it cannot be read for another reason. */
export async function readIntactSegment(path: string, files: Files): Promise<Uint8Array | undefined> {
  try {
    const data = await readFileBytes(path, files);
    return isSegmentIntact(data) ? data : undefined;
  } catch (error) {
    if (error instanceof FileError && error.damaged) return undefined;
    throw error;
  }
}

/** Renames the file, which needs no disk space. */
export async function markSegmentDamaged(path: string, files: Files): Promise<void> {
  if (!(await files.exists(path))) return;
  const marked = path.replace(/\.log$/, '.damaged');
  await files.remove(marked);
  await files.move(path, marked);
}

export async function* readSegments(
  logDir: string,
  history: string,
  names: readonly SegmentName[],
  files: Files = linuxFiles,
): AsyncGenerator<LogSegment> {
  for (const name of names) {
    const path = segmentPath(logDir, history, name);
    yield decodeSegment(await readFileBytes(path, files), path, { ...name, history });
  }
}

export function timelinePaths(
  timelineDir: string,
  history: string,
): readonly [previous: string, current: string] {
  return [join(timelineDir, `${history}.old`), join(timelineDir, `${history}.txt`)];
}

/** Omits samples from the future, which a wrong clock has left behind. */
export async function readTimeline(
  timelineDir: string,
  history: string,
  files: Files = linuxFiles,
  clock: Clock = systemClock,
): Promise<RevisionSample[]> {
  const texts = await Promise.all(
    timelinePaths(timelineDir, history).map((path) =>
      files.readText(path, Number.POSITIVE_INFINITY).catch(ifMissing('')),
    ),
  );
  const nowMs = clock.now().getTime();
  return texts.flatMap(decodeRevisionSamples).filter(({ atMs }) => atMs <= nowMs);
}

/** Returns the sorted names in a directory, which may be missing. */
export function listDirectory(directory: string, files: Files): Promise<readonly string[]> {
  return files.list(directory).catch(ifMissing<string[]>([]));
}

function readFileBytes(path: string, files: Files): Promise<Uint8Array> {
  return files.readRange(path, 0, Number.POSITIVE_INFINITY);
}

/** Unlike `makeDirectory`, this gives missing parents mode 0700, and syncs nothing if the directory exists. */
export async function ensureDirectory(path: string, files: Files): Promise<void> {
  if (await files.exists(path)) return;
  // The agent creates a node's directory, after it has checked the mount.
  if (basename(path).startsWith('.etcd-agent-'))
    throw new FileError('use', path, 'ENOENT', 'it has disappeared');
  await ensureDirectory(dirname(path), files);
  await files.makeDirectory(path, { mode: 0o700, existing: dirname(path) });
}

function ifMissing<T>(value: T): (error: FileError) => T {
  return (error) => {
    if (error.code === 'ENOENT') return value;
    throw error;
  };
}
