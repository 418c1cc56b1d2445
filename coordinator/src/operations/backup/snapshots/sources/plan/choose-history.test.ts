import { expect, test } from 'vitest';
import { type BackupObject, chooseBackupHistory, type RecordedLineage } from './choose-history.js';

/** `B5` is a snapshot of history B at time 5 and revision 5, and `b5` is such a log segment. */
function backup(text: string, more: Partial<BackupObject> = {}): BackupObject {
  const incarnationId = text[0]!.toUpperCase();
  const at = Number(text.slice(1));
  const name = text[0] === incarnationId && { snapshot: text };
  return { incarnationId, revision: at, atMs: at, uploadedMs: at, ...name, ...more };
}

/** `BA` is a state from time 3 in which B has replaced A. */
function state([incarnationId, ...previous]: string): RecordedLineage {
  return {
    bootstrapId: incarnationId!,
    previous: previous.map((id) => ({ bootstrapId: id, clusterId: id })),
    recordedMs: 3,
  };
}

const bucket = (text: string) => text.split(' ').map((each) => backup(each));

function choose(backups: BackupObject[], record: RecordedLineage, isLost = true): string {
  const choice = chooseBackupHistory(backups, record, isLost);
  if (choice.kind === 'recorded') return choice.incarnationId;
  if (choice.kind === 'successor') return choice.history.incarnationId;
  return `ask ${choice.candidates.map(({ incarnationId }) => incarnationId).join(' ')}`;
}

test.each([
  ['one history', 'A1 a2', 'A', 'A'],
  ['a recorded restore', 'A1 a2 B4', 'BA', 'B'],
  ['a recorded restore without a backup', 'A1 a4', 'BA', 'B'],
  ['an unrecorded restore, recovery or rebuild', 'A1 a2 B4 b5', 'A', 'B'],
  ['two unrecorded restores', 'A1 B4 C6', 'A', 'C'],
  ['an unrecorded restore and the expiry of older backups', 'B4', 'A', 'B'],
  ['an unrecorded restore that uploaded only its log', 'A1 b4', 'A', 'ask B A'],
  ['a recorded undo that resumed a history', 'A1 B4 a6', 'AB', 'A'],
  ['an unrecorded undo that resumed a history', 'A1 B4 a6', 'BA', 'ask A B'],
  ['an unrecorded restore and its undo', 'A1 B4 A6', 'A', 'ask A B'],
  ['a copy that ran alongside the cluster', 'A1 B4 a5 b6', 'A', 'ask B A'],
  ['two concurrent rebuilds', 'A1 B4 C5 b6 c7', 'A', 'ask C B A'],
  ['an earlier rebuild from an outdated state', 'A1 B2 C4', 'CA', 'C'],
  ['only the backups of an earlier cluster', 'Z1', 'A', 'A'],
])('after a total loss with %s (bucket %s, state %s), s3:latest means: %s', (_, backups, lineage, result) => {
  expect(choose(bucket(backups), state(lineage))).toBe(result);
});

test('a new, empty cluster is not taken for the successor of a lost one', () => {
  expect(choose([backup('A4'), backup('B6', { revision: 1 })], state('A'))).toBe('ask B A');
});

test('a cluster that is not lost uses its own history, and only while that is the newest', () => {
  expect(choose(bucket('A1 B4 a5'), state('A'), false)).toBe('A');
  expect(choose(bucket('A1 B4'), state('A'), false)).toBe('ask B A');
});

test('neither a wrong clock nor a late upload brings a replaced history back', () => {
  expect(choose([backup('A1', { atMs: 99 }), backup('B4')], state('A'))).toBe('B');
  expect(choose([backup('A1', { uploadedMs: 9 }), backup('B4')], state('BA'))).toBe('B');
  expect(choose([backup('A4'), backup('B6', { atMs: 1 })], state('A'))).toBe('ask A B');
});

test('an unfinished restore replaces the previous history only if it has a backup', () => {
  const record = { ...state('BA'), underWay: { kind: 'restore' } } as RecordedLineage;
  expect(choose(bucket('A1'), record)).toBe('A');
  expect(choose(bucket('A1 B4'), record)).toBe('B');
});
