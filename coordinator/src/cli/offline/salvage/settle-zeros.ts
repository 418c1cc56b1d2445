/** Adds a warning to each database that has a value with a block of zeros, unless the log or another member confirms it. */

import {
  BoltError,
  MalformedDataError,
  matchRecords,
  possibleWrites,
  writeMatcher,
  type ZeroedRecord,
  zeroedRecordId,
  zeroedWarnings,
} from '@etcd-agent/etcd';
import { ignoreErrors, withFileReader } from '@etcd-agent/platform';
import { allDatabases, areIndependent, type Findings, type FoundDatabase } from './plan/findings.js';

export async function settleZeros(findings: Findings): Promise<Findings> {
  if (allDatabases(findings).every(({ zeroed }) => zeroed.length === 0)) return findings;
  const confirmed = new Set(
    [...(await loggedZeros(findings)), ...(await replicatedZeros(findings))].map(zeroedRecordId),
  );
  const settle = (database: FoundDatabase): FoundDatabase => {
    const zeroed = database.zeroed.filter((record) => !confirmed.has(zeroedRecordId(record)));
    return { ...database, zeroed, warnings: [...database.warnings, ...zeroedWarnings(zeroed)] };
  };
  const { databases, snapshot } = findings;
  return { ...findings, databases: databases.map(settle), snapshot: snapshot && settle(snapshot) };
}

async function loggedZeros(findings: Findings): Promise<Set<ZeroedRecord>> {
  const match = writeMatcher(allDatabases(findings).flatMap(({ zeroed }) => zeroed));
  const logged = new Set<ZeroedRecord>();
  for (const wal of findings.wals)
    for (const run of wal.survey.runs)
      for await (const { entries } of wal.read({ ...run, term: run.terms.at(-1)?.term ?? 0 }, ''))
        for (const record of entries.flatMap(possibleWrites).flatMap(match)) logged.add(record);
  return logged;
}

/** A new member inherits its leader's damage, so one copy with another value outweighs any number with the same. */
async function replicatedZeros(findings: Findings): Promise<ZeroedRecord[]> {
  const same = new Set<ZeroedRecord>();
  const different = new Set<ZeroedRecord>();
  for (const database of findings.databases)
    for (const other of allDatabases(findings).filter((each) => each !== database)) {
      const matches = await withFileReader(other.file, (readAt) =>
        matchRecords(readAt, database.zeroed),
      ).catch(ignoreErrors(BoltError, MalformedDataError));
      for (const [at, record] of database.zeroed.entries()) {
        if (matches?.[at] === 'different') different.add(record);
        if (matches?.[at] === 'same' && areIndependent(database, other, findings)) same.add(record);
      }
    }
  return [...same.difference(different)];
}
