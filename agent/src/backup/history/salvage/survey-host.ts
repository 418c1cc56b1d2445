/** The history worker's job that surveys a managed host's files. It leaves out the data of any other cluster. */

import { basename, dirname, join } from 'node:path';
import {
  type BackendSummary,
  BoltError,
  MalformedDataError,
  mergeRanges,
  readBackend,
  type SegmentName,
  salvage,
  zeroedRecordId,
  zeroedWarnings,
} from '@etcd-agent/etcd';
import { FileError, ignoreErrors, linuxFiles, withFileReader } from '@etcd-agent/platform';
import { databasePath } from '../../../member/data/read-database.js';
import { walFiles } from '../../../member/data/wal-files.js';
import { walPathOf } from '../../../member/data/wal-links.js';
import {
  listDamagedSegments,
  listDirectory,
  listSegments,
  readIntactSegment,
  readSegments,
  segmentPath,
} from '../archive/layout.js';
import { loggedValues } from '../logged-values.js';

export interface SurveyJob {
  readonly owner: string;
  readonly history: string;
  /** Null if the snapshot directory cannot be read. */
  readonly logDir: string | null;
  /** Members of this history. No other cluster has the same IDs. */
  readonly memberIds: readonly string[];
  readonly withDatabases: boolean;
  readonly dataDir: string;
  /** Whether the agent's records show that it set up `dataDir` for this history. */
  readonly isRecorded: boolean;
  /** The applied index and the current term of a running member. */
  readonly applied: salvage.LogPosition | undefined;
  /** The IDs of the values whose blocks of zeros a client is known to have written. */
  readonly confirmedZeros: readonly string[];
  readonly quarantines: readonly { readonly path: string; readonly warnings: readonly string[] }[];
}

export interface SurveyedFiles {
  readonly current: salvage.SalvageSources;
  readonly quarantined: readonly salvage.SalvageSources[];
  readonly problems: readonly string[];
}

const nothing: salvage.SalvageSources = { logs: [], databases: [], bases: [], knownIndex: 0 };
const listedMax = 256;

export async function surveyHost(job: SurveyJob): Promise<SurveyedFiles> {
  const problems: string[] = [];
  const archive = await surveyArchive(job).catch(noteIn(problems));
  const member = await surveyDirectory(job, job.dataDir, problems);
  const logs = [...(archive ?? []), ...member.logs.map((log) => withApplied(log, job.applied))];
  const quarantined: salvage.SalvageSources[] = [];
  for (const { path, warnings } of job.quarantines) {
    const found = await surveyDirectory({ ...job, isRecorded: false }, path, problems);
    // The data may have been moved aside because it is wrong, so it must not veto another result.
    const databases = found.databases.map((each) => ({
      ...each,
      newest: null,
      warnings: [...each.warnings, ...warnings],
    }));
    quarantined.push({ ...found, databases });
  }
  return { current: { ...member, logs }, quarantined, problems };
}

export function clusterIdOfHistory(history: string): string {
  return history.slice(history.lastIndexOf('-') + 1);
}

export function readBackendIfIntact(path: string): Promise<BackendSummary | undefined> {
  return withFileReader(path, readBackend).catch(ignoreErrors(FileError, BoltError, MalformedDataError));
}

async function surveyDirectory(
  job: SurveyJob,
  directory: string,
  problems: string[],
): Promise<salvage.SalvageSources> {
  const { owner } = job;
  const walDir = walPathOf(directory);
  const file = databasePath(directory);
  const wal = await surveyWalDirectory(walDir).catch(noteIn(problems));
  const names = (await listDirectory(dirname(file), linuxFiles).catch(noteIn(problems))) ?? [];
  const hasDatabase = names.includes(basename(file));
  if (wal === undefined && !hasDatabase) return nothing;
  if (!(await isOfHistory(job, wal?.clusterIds ?? [], file))) {
    problems.push(`${directory} is ignored, because it is not known to belong to this cluster`);
    return nothing;
  }
  const database =
    hasDatabase && job.withDatabases
      ? await surveyDatabase(job, file, walDir).catch(noteIn(problems))
      : undefined;
  return {
    logs: wal === undefined ? [] : [{ ...wal, owner, name: walDir }],
    databases: database === undefined ? [] : [{ ...database, owner, name: file }],
    bases: [],
    knownIndex: Math.max(0, ...names.map(snapFileIndex)),
  };
}

async function surveyWalDirectory(walDir: string): Promise<salvage.LogSurvey | undefined> {
  const names = await listDirectory(walDir, linuxFiles);
  if (names.length === 0) return undefined;
  return (await salvage.surveyWal(walFiles(walDir), names.filter(salvage.isBrokenSegment))).survey;
}

async function surveyDatabase(job: SurveyJob, file: string, walDir: string): Promise<salvage.DatabaseSurvey> {
  const { zeroed, ...survey } = await withFileReader(file, salvage.surveyDatabase);
  const records = zeroed.filter((record) => !job.confirmedZeros.includes(zeroedRecordId(record)));
  if (records.length === 0) return survey;
  const logged = new Set(await loggedValues({ ...job, records, walDir }));
  const unconfirmed = records.filter((record) => !logged.has(zeroedRecordId(record)));
  return { ...survey, warnings: [...survey.warnings, ...zeroedWarnings(unconfirmed)] };
}

async function isOfHistory(
  job: SurveyJob,
  clusterIds: readonly string[],
  database: string,
): Promise<boolean> {
  if (clusterIds.length > 0) return clusterIds.every((id) => id === clusterIdOfHistory(job.history));
  const members = (await readBackendIfIntact(database))?.members ?? [];
  return members.length === 0 ? job.isRecorded : members.some(({ id }) => job.memberIds.includes(id));
}

function snapFileIndex(name: string): number {
  return Number.parseInt(/^[0-9a-f]{16}-000([0-9a-f]{13})\.snap$/.exec(name)?.[1] ?? '0', 16);
}

/** etcd writes its commit index lazily. An applied entry of the current term is final, as are those before it. */
function withApplied<Log extends salvage.LogSurvey>(log: Log, applied: SurveyJob['applied']): Log {
  if (applied === undefined) return log;
  const runs = log.runs.map((run) => {
    const index = Math.min(applied.index, run.last);
    const isFinal = run.terms.find((each) => each.index >= index)?.term === applied.term;
    return isFinal && index > run.committed ? { ...run, committed: index } : run;
  });
  return { ...log, runs };
}

async function surveyArchive({ owner, logDir, history }: SurveyJob): Promise<salvage.SalvageSources['logs']> {
  if (logDir === null) return [];
  const intact: SegmentName[] = [];
  const damaged = await listDamagedSegments(logDir, history);
  for (const name of await listSegments(logDir, history)) {
    const path = segmentPath(logDir, history, name);
    const data = await readIntactSegment(path, linuxFiles).catch(ignoreErrors(FileError));
    if (data === undefined) damaged.push({ ...name, path });
    else intact.push(name);
  }
  if (intact.length + damaged.length === 0) return [];
  const runs: salvage.LogRun[] = [];
  for (const range of mergeRanges(intact).slice(-listedMax)) {
    const lastSegment = intact.filter(({ last }) => last === range.last).slice(-1);
    for await (const { entries } of readSegments(logDir, history, lastSegment)) {
      const checksums = entries
        .slice(-1)
        .map(({ index, data }) => ({ index, crc: salvage.entryChecksum(data) }));
      runs.push({ ...range, committed: range.last, terms: [], checksums });
    }
  }
  return [
    {
      owner,
      name: join(logDir, history),
      kind: 'archive',
      clusterIds: [clusterIdOfHistory(history)],
      runs,
      damage: damaged.slice(-listedMax).map(({ path }) => ({ file: basename(path), offset: 0, bytes: 0 })),
      knownIndex: [...runs, ...damaged].reduce((highest, { last }) => Math.max(highest, last), 0),
      // A segment's name tells which entries it held.
      hasDamagedEnd: false,
      startsEmpty: false,
    },
  ];
}

/** One unreadable source must not hide the others. */
function noteIn(problems: string[]): (error: Error) => undefined {
  return ({ message }) => {
    problems.push(message);
    return undefined;
  };
}
