/** Formats snapshot lists and details. */

import type { SnapshotContent, SnapshotScheduleView } from '@etcd-agent/protocol';
import { formatBytes } from '@etcd-agent/protocol';
import {
  type SnapshotSourceMember,
  sourceRoleLabels,
} from '../../../operations/backup/snapshots/plan/pick-source.js';
import type {
  DatabaseFindings,
  MarkedSnapshot,
} from '../../../operations/backup/snapshots/snapshot-defects.js';
import type { SnapshotFile } from '../../../operations/backup/snapshots/snapshot-file.js';
import type { ListedSnapshot } from '../../../operations/backup/snapshots/sources/bucket-snapshots.js';
import { bucketScheme } from '../../../operations/backup/snapshots/sources/plan/snapshot-argument.js';
import type { SavedSnapshotEntry } from '../../../store/state/saved-snapshots.js';
import { renderTable } from '../../output/table.js';

type Warnings = Pick<DatabaseFindings, 'warnings'>;

export function savedSnapshotText(
  taken: SavedSnapshotEntry & Warnings & { readonly source: SnapshotSourceMember },
): string {
  const { file, revision, keys, bytes, sha256, verified, source } = taken;
  return lines(`saved ${file}`, [
    ['from', `${source.name} (${sourceRoleLabels[source.role]}, etcd ${source.version})`],
    ['revision', revision],
    [
      'keys',
      keys === null ? 'unknown (the revision was compacted before the keys were counted)' : count(keys),
    ],
    ['size', `${formatBytes(bytes)} (${bytes} bytes)`],
    ['sha256', sha256],
    ['verified', verified === null ? 'not yet' : testRestoreText(verified.on, verified.content)],
    ...warningRows(taken.warnings),
  ]);
}

export interface VerifiedSnapshot extends Warnings {
  readonly on: string;
  readonly bytes: number;
  readonly sha256: string;
  readonly content: SnapshotContent;
}

export function verifiedSnapshotText(
  name: string,
  { on, bytes, sha256, content, warnings }: VerifiedSnapshot,
): string {
  return lines(`${name} ${warnings.length === 0 ? 'is valid' : 'can be restored, with warnings'}`, [
    ['revision', content.revision],
    ['keys', count(content.keys)],
    ['size', `${formatBytes(bytes)} (${bytes} bytes)`],
    ['sha256', sha256],
    ['hash', `${content.hash} (etcd's hash over all keys and revisions)`],
    ['verified', testRestoreText(on, content)],
    ...warningRows(warnings),
  ]);
}

export function untestedSnapshotText({
  path,
  bytes,
  sha256,
  seal,
  warnings,
}: SnapshotFile & Warnings): string {
  return lines(`${path} is only partly verified`, [
    ['size', `${formatBytes(bytes)} (${bytes} bytes)`],
    ['sha256', sha256],
    ['checksum', seal === 'right' ? 'matches' : 'none'],
    ['database', warnings.length === 0 ? 'no damage found' : 'readable'],
    ['untested', 'whether etcd can restore the file and serve its keys'],
    ...warningRows(warnings),
  ]);
}

function warningRows(warnings: readonly string[]): [string, string][] {
  return warnings.map((warning) => ['warning', warning]);
}

/** A snapshot saved on this machine. `there` is true if the file still exists at its original path. */
export type LocalSnapshot = SavedSnapshotEntry & { readonly there: boolean };
type AgentSnapshot = MarkedSnapshot & { readonly where: string };

export function snapshotTable(
  here: readonly LocalSnapshot[],
  nodes: readonly AgentSnapshot[],
  bucket: readonly ListedSnapshot[],
): string {
  const head = ['WHERE', 'NAME', 'TAKEN', 'REVISION', 'KEYS', 'SIZE', 'VERIFIED'];
  return renderTable(head, [
    ...here.map((each) => [
      each.there ? 'here' : 'missing',
      each.file,
      each.at.slice(0, 19).concat('Z'),
      each.revision,
      each.keys === null ? '-' : String(each.keys),
      formatBytes(each.bytes),
      each.verified === null ? 'no' : each.verified.at.slice(0, 19).concat('Z'),
    ]),
    ...nodes.map((each) => [
      each.where,
      each.name,
      each.at.slice(0, 19).concat('Z'),
      each.verified?.content.revision ?? '-',
      each.verified === null ? '-' : String(each.verified.content.keys),
      formatBytes(each.bytes),
      storedState(each),
    ]),
    ...[...bucket]
      .reverse()
      .map((each) => [
        'bucket',
        `${bucketScheme}${each.name}`,
        each.takenAt.slice(0, 19).concat('Z'),
        String(each.revision),
        String(each.description?.keys ?? '-'),
        formatBytes(each.description?.sizeBytes ?? each.encryptedBytes),
        uploadState(each),
      ]),
  ]);
}

function storedState({ verified, defect }: MarkedSnapshot): string {
  if (defect !== null) return defect.kind === 'wrong' ? 'no (wrong data)' : 'no (damaged)';
  return verified === null ? 'no' : verified.at.slice(0, 19).concat('Z');
}

function uploadState({
  complete,
  defective,
  description,
  ofThisCluster,
  encryptedBytes,
}: ListedSnapshot): string {
  if (!complete) return 'no (incomplete)';
  if (defective) return 'no (wrong data)';
  if (description === undefined) return '-';
  if (description === null) return 'no (unreadable description)';
  if (description.encryptedBytes !== encryptedBytes) return 'no (wrong size)';
  if (ofThisCluster === false) return 'no (another cluster)';
  return description.testRestore === 'passed' ? 'before upload' : 'no';
}

export function prunedSnapshotTable(
  pruned: readonly { where: string; file: string; at: string; bytes: number; verified: object | null }[],
): string {
  return renderTable(
    ['WHERE', 'NAME', 'TAKEN', 'SIZE', 'VERIFIED'],
    pruned.map(({ where, file, at, bytes, verified }) => [
      where,
      file,
      at.slice(0, 19).concat('Z'),
      formatBytes(bytes),
      verified === null ? 'no' : 'yes',
    ]),
  );
}

/** Describes the status of scheduled snapshots on a node. Returns an empty array if the topology defines no schedule. */
export function snapshotScheduleLines(node: string, schedule: SnapshotScheduleView | null): string[] {
  if (schedule === null) return [];
  const failed =
    schedule.last === null || schedule.last.ok ? [] : [`  ${schedule.last.at}: ${schedule.last.text}`];
  return [`${node}: ${schedule.now}`, ...failed];
}

function testRestoreText(on: string, { etcdMinor, tookMs }: SnapshotContent): string {
  return `by a test restore on ${on} (etcd ${etcdMinor}, ${(tookMs / 1000).toFixed(1)} s)`;
}

function count(number: number): string {
  return number.toLocaleString('en-US');
}

function lines(title: string, rows: readonly (readonly [string, string])[]): string {
  return [title, ...rows.map(([name, value]) => `  ${name.padEnd(9)} ${value}`)].join('\n');
}
