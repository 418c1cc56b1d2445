import { expect, it } from 'vitest';
import { undoDeletionNotes } from '../../../operations/data/keys/delete-prefixes.js';
import { deletedKeysView } from './data-delete.js';

const saved = { file: "/srv/ann's.db", revision: '7' };
const end = { deleted: 1, left: 2, transactions: 1, longestMs: 1, interrupted: true };

it('text after a suggested command is a shell comment, so pasting it adds no prefixes to delete', () => {
  const { notes } = deletedKeysView([], saved, end, { command: 'coordinator data delete /x', seconds: 1 });
  expect(String(notes?.[0])).toBe('next: coordinator data delete /x   # deletes the remaining keys');
  expect(undoDeletionNotes(saved)[0]).toMatch(
    /^undo: coordinator restore '\/srv\/ann'"'"'s\.db' {3}# restores all data /,
  );
});
