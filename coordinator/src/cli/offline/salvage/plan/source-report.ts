/** Describes each input of a salvage: what it holds, what is wrong with it, and whether the result uses it. */

import type { salvage } from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import {
  databaseContents,
  logContents,
  logDamage,
} from '../../../../operations/backup/salvage/plan/describe-sources.js';
import { allDatabases, type Findings, type FoundDatabase } from './findings.js';

export interface SourceReport {
  readonly path: string;
  readonly kind: 'wal' | 'database' | 'snapshot' | 'directory';
  readonly contents: string;
  readonly problems: readonly string[];
  readonly used: boolean;
}

/** Why the source with this name was passed over. */
export interface SourceProblem {
  readonly name: string;
  readonly text: string;
  /** Set if a replay rejected it, which reveals damage that the survey cannot see. */
  readonly failedReplay?: true;
  /** Set if its tree is sound, but other pages have later revisions than its replay reached. */
  readonly hasLaterPages?: true;
  /** Set if its records contradict those of a repaired database. */
  readonly isForeign?: true;
}

export const rejectionTexts = {
  otherHistory: 'it is from another history: the log has another raft term at its index',
  outsideLog: 'no readable WAL has its last raft entry, so none is known to continue it',
  afterTarget: 'it is newer than the revision of --until',
};

export function reportSources(
  findings: Findings,
  problems: readonly SourceProblem[],
  used: readonly string[] = [],
): SourceReport[] {
  const report = (
    path: string,
    kind: SourceReport['kind'],
    contents: string,
    damage: readonly string[],
  ): SourceReport => ({
    path,
    kind,
    contents,
    problems: [...damage, ...new Set(problems.filter(({ name }) => name === path).map(({ text }) => text))],
    used: used.includes(path),
  });
  return [
    ...allDatabases(findings).map((each) =>
      report(
        each.name,
        each.base?.kind === 'snapshot' ? 'snapshot' : 'database',
        each.isEmpty ? 'empty' : databaseContents(each),
        databaseDamage(each),
      ),
    ),
    ...findings.wals.map(({ name, survey }) => report(name, 'wal', logContents(survey), logDamage(survey))),
    ...findings.directories
      .filter(({ isEmpty }) => isEmpty)
      .map(({ path }) => report(path, 'directory', 'no database or WAL', [])),
  ];
}

export function describeBase({ kind, name }: salvage.SalvageBase): string {
  const descriptions = {
    snapshot: name,
    database: name,
    empty: 'an empty database',
    previousTransaction: `the previous transaction of ${name}`,
    repaired: `a repaired copy of ${name}`,
  };
  return descriptions[kind];
}

function databaseDamage({ unreadableBytes, damage, warnings }: FoundDatabase): string[] {
  return [
    ...(unreadableBytes > 0 ? [`the disk cannot read ${formatBytes(unreadableBytes)} of it`] : []),
    ...(damage === null ? [] : [damage]),
    ...warnings,
  ];
}
