/** Finds out whether a member's database, or its previous transaction, can be the base of a salvage. */

import { readBackend } from '../disk/backend.js';
import { BoltFile, boltMetaBytes, type ReadAt } from '../disk/bolt.js';
import { BoltError, pageHeadBytes } from '../disk/bolt-page.js';
import { withOverlay } from '../edit/append-entries.js';
import { checkDatabase } from '../integrity/check-database.js';
import type { ZeroedRecord } from '../integrity/zeroed-blocks.js';
import { ifDamaged } from './if-damaged.js';
import { newestReadableRecord } from './newest-readable.js';
import type { BaseState, DatabaseSurvey, RecordFingerprint } from './sources.js';
import { newestRecords } from './stored-records.js';

export interface SurveyedDatabase extends DatabaseSurvey {
  /** The base's values with a block of zeros. The caller adds a warning for those that it cannot confirm. */
  readonly zeroed: readonly ZeroedRecord[];
}

/** Damage never throws, but errors from `readAt` are propagated. The file must not change meanwhile. */
export async function surveyDatabase(readAt: ReadAt): Promise<SurveyedDatabase> {
  const survey = await surveyTransactions(readAt);
  if (survey.damage === null) return survey;
  const newest = await newestReadableRecord(readAt, survey.newest?.revision ?? 0);
  return { ...survey, newest: newest ?? survey.newest };
}

/**
 * Recognizes the database that `etcdctl backup` writes. Without `--with-v3`, it has only the log's index, and the WAL next
 * to it lacks every v3 write. With that option, etcdctl 3.3 and 3.4 drop the member list, and renumber the WAL's entries.
 */
export async function backupKindOf(readAt: ReadAt): Promise<'v2Only' | 'renumbered' | undefined> {
  const read = async (): Promise<'v2Only' | 'renumbered' | undefined> => {
    const file = await BoltFile.open(readAt);
    const meta = await file.bucket('meta');
    const index = meta && (await file.get(meta, 'consistent_index'));
    if (index === undefined || index.every((byte) => byte === 0)) return undefined;
    if ((await file.bucket('key')) === undefined)
      return (await checkDatabase(readAt)).kind === 'unknown' ? 'v2Only' : undefined;
    return (await file.bucket('members')) === undefined ? 'renumbered' : undefined;
  };
  return read().catch(ifDamaged);
}

async function surveyTransactions(readAt: ReadAt): Promise<SurveyedDatabase> {
  const last = await surveyTransaction(readAt, 'database');
  const readPrevious = last.base === null ? await previousTransaction(readAt).catch(ifDamaged) : undefined;
  if (readPrevious === undefined) return last;
  const previous = await surveyTransaction(readPrevious, 'previousTransaction');
  // In a file that is known to be damaged, a warning is most likely more damage.
  return {
    damage: last.damage,
    warnings: [],
    zeroed: previous.zeroed,
    base: previous.warnings.length === 0 ? previous.base : null,
    newest: last.newest ?? previous.newest,
    clusterVersion: last.clusterVersion ?? previous.clusterVersion,
  };
}

/** Reads the file as if its last transaction had not been committed. Throws BoltError if it has only one. */
export async function previousTransaction(readAt: ReadAt): Promise<ReadAt> {
  const file = await BoltFile.open(readAt);
  const previous = await file.previous();
  if (previous === undefined) throw new BoltError('the previous transaction is unreadable');
  const { offset, end, pageBytes } = previous.meta;
  const data = await readAt(offset + pageHeadBytes, boltMetaBytes);
  const patches = [{ offset: file.meta.offset + pageHeadBytes, data }];
  const readPatched = withOverlay(readAt, { bytes: end * pageBytes, patches });
  // An overlay would fill a truncated file with zeros.
  return (from, length) => (from < 2 * pageBytes ? readPatched(from, length) : readAt(from, length));
}

async function surveyTransaction(readAt: ReadAt, kind: BaseState['kind']): Promise<SurveyedDatabase> {
  const verdict = await checkDatabase(readAt);
  const backend = await readBackend(readAt).catch(ifDamaged);
  const newest = (await newestPut(readAt).catch(ifDamaged)) ?? null;
  const known = {
    newest,
    clusterVersion: backend?.clusterVersion ?? null,
    warnings: [],
    zeroed: [],
    base: null,
  };
  if (verdict.kind !== 'sound') return { ...known, damage: verdict.reason };
  const index = Number(backend?.consistentIndex);
  if (backend === undefined || !Number.isSafeInteger(index))
    return { ...known, damage: 'its metadata is invalid' };
  // etcd creates a new database if the file is missing. It is a base only if the cluster started empty.
  if (index === 0) return { ...known, damage: 'it has applied no raft entry' };
  const base = { kind, index, term: Number(backend.term), revision: Number(backend.revision) };
  return { ...known, damage: null, warnings: verdict.warnings, zeroed: verdict.zeroed?.records ?? [], base };
}

/** Only a put repeats its revision, which shows that the record is intact. */
async function newestPut(readAt: ReadAt): Promise<RecordFingerprint | undefined> {
  const records = await newestRecords(await BoltFile.open(readAt), 1);
  return records.find(({ value }) => value !== undefined)?.fingerprint;
}
