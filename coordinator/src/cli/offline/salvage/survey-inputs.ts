/** Reads every input of a salvage once, to find out which parts are intact. */

import { randomUUID } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import {
  BoltError,
  type ReadAt,
  readBackend,
  readWalMetadata,
  salvage,
  type WalFiles,
  walHeadBytes,
} from '@etcd-agent/etcd';
import { ignoreErrors, linuxFiles, readChunks, withFileReader } from '@etcd-agent/platform';
import { Failure } from '../../../base/failure.js';
import type { PhaseReporter } from '../../../base/progress.js';
import { refusePackedFile } from '../../../operations/backup/snapshots/packed-file.js';
import { checkSnapshotFile, optimizeScansOf } from '../../../operations/backup/snapshots/snapshot-file.js';
import { copyReadablePages, ifBadSector, skippingBadSectors } from './bad-sectors.js';
import { withOutvoted } from './compare-members.js';
import type { InputDirectory } from './input-directories.js';
import { requireSpace } from './output-file.js';
import { alignedWithLog, type Findings, type FoundDatabase, type FoundWal } from './plan/findings.js';
import { damagedBaseAdvice } from './plan/refusals.js';
import { settleZeros } from './settle-zeros.js';

export async function surveyInputs(
  directories: readonly InputDirectory[],
  base: string | undefined,
  scratchDirectory: string,
  report: PhaseReporter,
): Promise<Findings> {
  // Even a small database can have hundreds of megabytes of WAL.
  optimizeScansOf(Number.POSITIVE_INFINITY);
  const snapshot = base === undefined ? undefined : await surveySnapshot(base, report);
  const wals: FoundWal[] = [];
  const databases: FoundDatabase[] = [];
  const v2Keys = new salvage.V2Keys();
  for (const file of directories.flatMap(({ snapFiles }) => snapFiles))
    await readFile(file).then((bytes) => v2Keys.addSnapFile(bytes), ifBadSector);
  for (const directory of directories) {
    const owner = directory.path;
    for (const name of directory.databases) {
      report.note(name);
      databases.push(await surveyDatabase({ owner, name }, scratchDirectory));
    }
    const [first] = directory.walFiles;
    if (first === undefined) continue;
    report.note(dirname(first));
    wals.push(
      await surveyWal(
        { owner, name: dirname(first) },
        directory.walFiles.map((path) => basename(path)),
        v2Keys,
      ),
    );
  }
  const findings = await settleZeros({
    directories,
    wals,
    databases: databases.map((each) => alignedWithLog(each, wals)),
    snapshot,
  });
  return { ...findings, v2Keys: v2Keys.list(), databases: await withOutvoted(findings.databases, report) };
}

async function surveyWal(
  source: salvage.SourceName,
  segments: readonly string[],
  v2Keys: salvage.V2Keys,
): Promise<FoundWal> {
  const files: WalFiles = {
    segments: async () => segments,
    async read(segment, offset, bytes) {
      const path = join(source.name, segment);
      return skippingBadSectors(readerOf(path), (await stat(path)).size)(offset, bytes);
    },
  };
  let memberId: string | undefined;
  for (const segment of segments) {
    const metadata = readWalMetadata(await files.read(segment, 0, walHeadBytes));
    if (metadata.kind === 'ok') memberId = metadata.nodeId;
  }
  const broken = (await linuxFiles.list(source.name)).filter(salvage.isBrokenSegment);
  return {
    ...source,
    ...(await salvage.surveyWal(files, broken, (entry) => v2Keys.addEntry(entry))),
    memberId,
  };
}

async function surveyDatabase(source: salvage.SourceName, scratchDirectory: string): Promise<FoundDatabase> {
  // etcd's restore tool copies the free pages too. Reading in order also speeds up the check on a cold disk.
  const isReadable = await readChunks(source.name, () => {}).then(() => true, ifBadSector);
  if (isReadable) return surveyFile(source, source.name);
  const { size } = await stat(source.name);
  await requireSpace(scratchDirectory, size);
  const copy = join(scratchDirectory, `${randomUUID()}.db`);
  const unreadableBytes = await copyReadablePages(readerOf(source.name), size, copy);
  return { ...(await surveyFile(source, copy)), unreadableBytes };
}

async function surveySnapshot(file: string, report: PhaseReporter): Promise<FoundDatabase> {
  report.note(file);
  await refusePackedFile(file);
  const { path, seal } = await checkSnapshotFile(file).catch((error: unknown) => {
    // The usual advice requires a managed cluster.
    throw error instanceof Failure ? new Failure({ ...error.parts, next: damagedBaseAdvice }) : error;
  });
  const found = await surveyFile({ owner: path, name: path }, path);
  if (found.base === null || found.damage !== null)
    throw new Failure({
      exit: 'refused',
      what: `${path} cannot be the base: ${found.damage}`,
      next: damagedBaseAdvice,
    });
  return { ...found, base: { ...found.base, kind: seal === 'right' ? 'snapshot' : 'database' } };
}

function surveyFile(source: salvage.SourceName, file: string): Promise<FoundDatabase> {
  return withFileReader(file, async (readAt) => {
    const backend = await readBackend(readAt).catch(ignoreErrors(BoltError));
    const appliedIndex = Number(backend?.consistentIndex);
    return {
      ...source,
      ...(await salvage.surveyDatabase(readAt)),
      file,
      bytes: (await stat(file)).size,
      unreadableBytes: 0,
      memberIds: backend?.members.map(({ id }) => id) ?? [],
      appliedIndex: Number.isSafeInteger(appliedIndex) ? appliedIndex : 0,
      isEmpty: appliedIndex === 0 && backend?.revision === '1',
      backupKind: await salvage.backupKindOf(readAt),
    };
  });
}

function readerOf(path: string): ReadAt {
  return (offset, length) => linuxFiles.readRange(path, offset, length);
}
