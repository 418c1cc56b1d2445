import { appendFileSync, statSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { bootstrappedTestCluster } from '../../testing/fake-agents.js';
import { readStateFiles } from '../state/state-files.js';
import { appendAuditEntry } from './audit.js';
import { interruptedChange, parseAuditLog, readAuditLog } from './audit-log.js';

const at = '2026-01-01T00:00:00Z';
const hourly = `${JSON.stringify({ at, by: 'x'.repeat(1_000), action: 'snapshot save', outcome: 'ok' })}\n`;
const startLine = { at, operation: 'id', event: 'began', by: 'root', action: 'restart', resume: 'restart' };

it('an audit log of 17 MiB blocks neither status nor an export, and its rotation loses no record', async () => {
  const { state } = (await bootstrappedTestCluster()).cluster;
  const path = state.file('audit.jsonl');
  writeFileSync(path, `${hourly.repeat(17_000)}${JSON.stringify(startLine)}\n{"at":`);
  expect(await interruptedChange(state)).toMatchObject({ id: 'id' });

  await appendAuditEntry(state, { action: 'compact', outcome: 'ok' });
  expect(statSync(path).size).toBeLessThan(1_000);
  expect(await interruptedChange(state)).toMatchObject({ id: 'id' });
  const { records, unreadable } = await readAuditLog(state);
  expect(records).toHaveLength(17_002);
  expect(records.at(-1)).toMatchObject({ id: '17003', action: 'compact' });
  expect(unreadable).toEqual([17_002]);

  const exported = (await readStateFiles(state))['audit.jsonl']!;
  expect(exported.length).toBeLessThanOrEqual(4 * 1024 ** 2);
  expect(exported.startsWith(hourly)).toBe(true);
  expect(parseAuditLog(exported).records.at(-1)).toMatchObject({ action: 'compact' });
});

it('the oldest rotated file is deleted once there are more than 24', async () => {
  const { state } = (await bootstrappedTestCluster()).cluster;
  for (let number = 10; number < 34; number += 1)
    writeFileSync(state.file(`audit.0000${number}.1.jsonl`), hourly);
  appendFileSync(state.file('audit.jsonl'), hourly.repeat(4_000));
  await appendAuditEntry(state, { action: 'compact', outcome: 'ok' });
  const numbers = (await state.names()).flatMap((name) => /^audit\.(\d+)/.exec(name)?.[1] ?? []);
  expect([numbers.length, numbers[0], numbers.at(-1)]).toEqual([24, '000011', '000034']);
});
