/** Formats what a recovery found in the hosts' files, which of them it uses, and the grade of the result. */

import type { salvage } from '@etcd-agent/etcd';
import type { CommandView } from '../../../base/view.js';
import {
  databaseContents,
  logContents,
  logDamage,
} from '../../../operations/backup/salvage/plan/describe-sources.js';
import type { RecoverySource } from '../../../operations/recovery/lost-quorum/choose-source.js';
import type { RecoveryGrade } from '../../../store/state/recovery-files.js';
import { renderTable } from '../../output/table.js';

interface SourceRow {
  readonly node: string;
  readonly path: string;
  readonly kind: 'database' | 'snapshot' | salvage.LogSurvey['kind'];
  readonly contents: string;
  readonly problems: readonly string[];
  readonly used: boolean;
}

export function sourceRows({ plan, survey }: RecoverySource): SourceRow[] {
  if (survey === undefined) return [];
  const { databases, logs, bases } = survey.sources;
  const used =
    plan.kind === 'salvage'
      ? [plan.best.base, ...plan.best.pieces.filter(({ last }) => last > plan.best.base.index)]
      : [];
  const nameOf = ({ owner, name }: salvage.SourceName) => ({
    node: owner,
    path: name,
    used: used.some((each) => each.owner === owner && each.name === name),
  });
  const rows: SourceRow[] = [
    ...databases.map((each) => ({
      ...nameOf(each),
      kind: 'database' as const,
      contents: databaseContents(each),
      problems: each.damage === null ? each.warnings : [each.damage],
    })),
    ...logs.map((each) => ({
      ...nameOf(each),
      kind: each.kind,
      contents: logContents(each),
      problems: logDamage(each),
    })),
    ...bases.map((each) => ({
      ...nameOf(each),
      kind: 'snapshot' as const,
      contents: databaseContents({ base: each }),
      problems: each.warnings,
    })),
  ];
  return rows.sort((a, b) => a.node.localeCompare(b.node));
}

export function sourceTable(rows: readonly SourceRow[]): string {
  const cells = rows.map(({ node, kind, used, contents, path }) => [
    node,
    kind,
    used ? 'yes' : 'no',
    contents,
    path,
  ]);
  return [
    renderTable(['NODE', 'KIND', 'USED', 'CONTENTS', 'SOURCE'], cells),
    ...rows.flatMap(({ node, kind, problems }) => problems.map((problem) => `${node}: ${kind}: ${problem}`)),
  ].join('\n');
}

export function describeSalvage({ base, pieces, lastIndex }: salvage.SalvagePlan): string {
  const bases = {
    empty: 'an empty database',
    snapshot: `the snapshot on ${base.owner}`,
    database: `the database on ${base.owner}`,
    previousTransaction: `the previous transaction of the database on ${base.owner}`,
    repaired: `the repaired database on ${base.owner}`,
  };
  if (lastIndex === base.index) return bases[base.kind];
  const owners = new Set(pieces.filter(({ last }) => last > base.index).map(({ owner }) => owner));
  return `${bases[base.kind]} and raft entries ${base.index + 1} to ${lastIndex} from ${[...owners].join(', ')}`;
}

/** Adds the grade to the document and the exit code. */
export function withGrade(view: CommandView, { isDegraded, ...grade }: RecoveryGrade): CommandView {
  return {
    ...view,
    document: view.document && { ...view.document, ...grade },
    ...(isDegraded && { exit: 'degraded' }),
  };
}

/** @param grade is undefined after an operation other than a recovery */
export function gradedResultView(view: CommandView, grade: RecoveryGrade | undefined): CommandView {
  if (grade === undefined) return view;
  const lines = [view.table, '', grade.summary, ...grade.caveats.map((caveat) => `  - ${caveat}`)];
  return withGrade({ ...view, table: lines.join('\n') }, grade);
}
