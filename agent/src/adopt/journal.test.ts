import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readTakeoverJournal, removeTakeoverJournal, saveTakeoverJournal } from './journal.js';
import { bareHost, emptyJournal } from './testing/layouts.js';

test('an interrupted cleanup never leaves a journal without its backups', async () => {
  const { fake, host } = bareHost({ 'agent/adoption/files/etcd.conf': '' });
  await saveTakeoverJournal(host, emptyJournal(fake));
  fake.changesLeft = 1;
  await expect(removeTakeoverJournal(host)).rejects.toThrow('power cut');
  expect([await readTakeoverJournal(host), existsSync(fake.path('agent/adoption/files'))]).toEqual([
    undefined,
    true,
  ]);
});

test('a damaged journal is not mistaken for a missing one', async () => {
  const { host } = bareHost({ 'agent/adoption/journal.json': '{' });
  await expect(readTakeoverJournal(host)).rejects.toThrow('journal.json');
});
