import { expect, test } from 'vitest';
import { readBackend } from '../disk/backend.js';
import { type AuthTables, authSettingsOf, readAuthTables } from '../disk/stored-auth.js';
import { encodeMessage } from '../protobuf.js';
import { HistoryFile } from '../testing/history-file.js';
import { withOverlay } from './append-entries.js';
import { authTablesDiffer, withAuthEnabled } from './edit-auth.js';
import { editSnapshot } from './edit-snapshot.js';

const names = Array.from({ length: 300 }, (_, at) => `user${300 - at}`);
const tables: AuthTables = {
  enabled: false,
  revision: 7n,
  users: new Map(names.map((name) => [name, encodeMessage(name, 'hash', 'app')])),
  roles: new Map(),
};

test.each([0, 1])('new users are stored in order, and %i key edits add as many revisions', async (count) => {
  const { readAt } = new HistoryFile([{ key: 'a', value: 'old', isCreation: true }], 2);
  const put = { kind: 'put', key: Buffer.from('a'), value: Buffer.from('new') } as const;
  const auth = withAuthEnabled(tables);
  const read = withOverlay(readAt, await editSnapshot(readAt, Array(count).fill(put), auth));
  const stored = await readAuthTables(read);
  expect(authTablesDiffer(stored, auth)).toBe(false);
  expect(stored).toMatchObject({ enabled: true, revision: 8n });
  expect(authSettingsOf(stored).users).toContainEqual({ name: 'root', roles: ['root'] });
  expect(Number((await readBackend(read)).revision)).toBe(
    Number((await readBackend(readAt)).revision) + count,
  );
});
