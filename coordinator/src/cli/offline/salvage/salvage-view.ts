/** Presents the result of a salvage: its sources, its grade, and how to restore it. */

import type { RestoreTool } from '@etcd-agent/agent';
import { featuresOf, isAtLeast, minorOf, salvage } from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import { nextStep } from '../../../base/advice/next-step.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import type { CommandView } from '../../../base/view.js';
import { renderTable } from '../../output/table.js';
import { dataVersion, type Findings } from './plan/findings.js';
import { describeBase } from './plan/source-report.js';
import { describeV2Keys, exportV2KeysAdvice } from './plan/v2-advice.js';
import type { UnverifiedKeys } from './result-keys.js';
import type { Salvaged } from './try-plans.js';

interface SavedSalvage extends Salvaged {
  readonly file: string;
  readonly findings: Findings;
  readonly program: RestoreTool | undefined;
  readonly unverified: UnverifiedKeys & { readonly file: string | null };
  readonly authEnabled: boolean;
  readonly alarms: readonly string[];
}

/** The amount that etcd's documentation recommends, so that no client has seen a later revision. */
const revisionBump = 1_000_000_000;

export function salvageView(saved: SavedSalvage): CommandView {
  const v3Grade = salvage.gradeSalvage(saved.plan, saved.result);
  const lacksV3Data = v3Grade.grade === 'incomplete';
  const v2Keys = describeV2Keys(saved.findings);
  const grade =
    v2Keys === undefined
      ? v3Grade
      : salvage.withOmission(
          v3Grade,
          `The snapshot omits the ${v2Keys}. Export them before you replace any data.`,
        );
  const isUseless = v2Keys !== undefined && saved.keys === 0 && saved.backup === undefined;
  return {
    document: documentOf(saved, grade),
    table: textOf(saved, grade),
    exit: grade.grade === 'incomplete' ? 'degraded' : 'ok',
    notes: [
      ...warningsOf(saved, lacksV3Data),
      ...(lacksV3Data ? [otherSourcesAdvice(saved)] : []),
      ...exportV2KeysAdvice(saved.findings).map(nextStep),
      ...(isUseless ? [] : restoreAdvice(saved).map(nextStep)),
    ],
  };
}

function restoreAdvice(saved: SavedSalvage): string[] {
  const recommended = saved.backup?.advantage === undefined ? saved.file : saved.backup.path;
  return [
    `${restoreCommand(recommended, saved)}   # add each member's --name and --initial-* options`,
    `${coordinator()} restore ${shellQuote(recommended)}   # instead, if etcd-agent manages the cluster`,
  ];
}

function documentOf(saved: SavedSalvage, grade: salvage.SalvageGrade): CommandView['document'] {
  const { plan, result, backup } = saved;
  const { base } = plan;
  return {
    kind: 'SalvagedSnapshot',
    file: saved.file,
    bytes: result.digest.bytes,
    sha256: result.digest.sha256,
    revision: String(result.revision),
    keys: saved.keys,
    omittedV2Keys: saved.findings.v2Keys?.length ?? 0,
    unverified: saved.unverified,
    backup:
      backup === undefined
        ? null
        : {
            path: backup.path,
            revision: String(backup.revision),
            keys: backup.keys,
            isBetter: backup.advantage !== undefined,
          },
    lastIndex: result.isAtTarget ? null : String(plan.lastIndex),
    uncommitted: result.isAtTarget ? null : plan.uncommitted,
    ...grade,
    lost: grade.lost.map(({ unit, first, last }) => ({
      unit,
      first: String(first),
      last: last === null ? null : String(last),
    })),
    base: {
      kind: base.kind,
      path: base.kind === 'empty' ? null : base.name,
      index: String(base.index),
      revision: String(base.revision),
    },
    clusterId: saved.findings.wals.flatMap(({ survey }) => survey.clusterIds)[0] ?? null,
    etcdVersion: saved.program?.etcd.version.text ?? null,
    authEnabled: saved.authEnabled,
    alarms: saved.alarms,
    sources: saved.sources,
  };
}

function textOf(saved: SavedSalvage, grade: salvage.SalvageGrade): string {
  const { file, plan, result, keys, backup, sources, program, authEnabled } = saved;
  const rows = sources.map(({ path, kind, used, contents }) => [path, kind, used ? 'yes' : 'no', contents]);
  const replayed =
    program !== undefined && plan.lastIndex > plan.base.index
      ? ` and the log from raft entry ${plan.base.index + 1}, with etcd ${program.etcd.version.text}`
      : '';
  const paragraphs = [
    [renderTable(['SOURCE', 'KIND', 'USED', 'CONTENTS'], rows)],
    sources.flatMap(({ path, problems }) => problems.map((problem) => `${path}: ${problem}`)),
    [
      `Saved ${file}: revision ${result.revision}, ${describeKeys(keys)}, ${formatBytes(result.digest.bytes)}, authentication ${authEnabled ? 'enabled' : 'disabled'}.`,
      ...(backup === undefined
        ? []
        : [`Backup ${backup.path}: revision ${backup.revision}, ${describeKeys(backup.keys)}.`]),
      `Built from ${describeBase(plan.base)}${replayed}.`,
      ...describeRecovered(saved),
      grade.summary,
      ...grade.caveats.map((caveat) => `  ${caveat}`),
    ],
    describeUnverified(saved),
    describeBetterBackup(saved),
  ];
  return paragraphs
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n');
}

function describeKeys(count: number): string {
  return `${count} ${count === 1 ? 'key' : 'keys'}`;
}

function describeRecovered({ fills = [] }: SavedSalvage): string[] {
  const names = sourcesOf(fills.filter(({ isUnverified }) => !isUnverified));
  return names.length === 0 ? [] : [`Damaged records were recovered from ${names.join(', ')}.`];
}

function describeUnverified({ fills = [], plan, unverified: { count, keys, file } }: SavedSalvage): string[] {
  if (count === 0) return [];
  const names = sourcesOf(fills.filter(({ isUnverified }) => isUnverified)).map((name) =>
    name === plan.base.name ? `the detached pages of ${name}` : name,
  );
  return [
    `The lost revisions were filled with ${describeKeys(count)} from ${names.join(', ')}.`,
    'Check these keys, because each may have been deleted or changed later:',
    ...keys.map((key) => `  ${key}`),
    ...(file === null ? [] : [`  and ${count - keys.length} more; ${file} lists them all`]),
  ];
}

function sourcesOf(fills: readonly salvage.Fill[]): string[] {
  return [...new Set(fills.flatMap(({ sources }) => [...sources]))];
}

function describeBetterBackup({ backup, keys, result }: SavedSalvage): string[] {
  if (backup?.advantage === undefined) return [];
  if (backup.advantage === 'isNewer')
    return [
      `The backup is the better choice if it is from this cluster: the result has no revision after the backup's.`,
    ];
  return [
    `The backup is the better choice, unless clients deleted about ${describeKeys(backup.keys - keys)} after it was taken. It lacks the last ${result.revision - backup.revision} revisions.`,
  ];
}

function otherSourcesAdvice({ backup }: SavedSalvage): string {
  const snapshot = backup === undefined ? 'a snapshot' : 'a newer snapshot';
  return `Another member's directory or a separate WAL directory (--data-dir), or ${snapshot} (--base), may have the missing data.`;
}

function warningsOf({ alarms, findings, program }: SavedSalvage, isIncomplete: boolean): Warning[] {
  const version = dataVersion(findings);
  const warnings = alarms.map((alarm) =>
    warning(
      'existing',
      `the snapshot has an active ${alarm} alarm, which blocks writes; after a restore with etcd's tools, run: etcdctl alarm disarm`,
    ),
  );
  if (program !== undefined && version === undefined)
    warnings.push(
      warning(
        'unknown',
        `the data's etcd version is unknown; unless the cluster ran ${minorOf(program.version)}, repeat the salvage with --etcd PATH`,
      ),
    );
  if (program === undefined && isIncomplete) {
    const remedy =
      version !== undefined && minorOf(version) === '3.3' ? '; to apply it, pass etcd 3.4 to --etcd' : '';
    warnings.push(warning('existing', `this etcd version cannot replay the log${remedy}`));
  }
  return warnings;
}

function restoreCommand(file: string, { findings, program }: SavedSalvage): string {
  const restore = `snapshot restore ${shellQuote(file)} --data-dir restored.etcd`;
  if (program === undefined) {
    const version = dataVersion(findings);
    return `${version !== undefined && isAtLeast(version, '3.5.0') ? 'etcdutl' : 'ETCDCTL_API=3 etcdctl'} ${restore}`;
  }
  const bumps = featuresOf(program.version).bumpRevision;
  return `${shellQuote(program.path)} ${restore}${bumps ? ` --bump-revision ${revisionBump} --mark-compacted` : ''}`;
}
