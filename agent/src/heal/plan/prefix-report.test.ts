import { agentEventSchema } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { prefixReport } from './prefix-report.js';

it('the full-quota event stays within its size limit without truncating a key prefix, even for the longest prefixes', () => {
  const prefix = '\\xff'.repeat(48);
  const prefixes = Array.from({ length: 5 }, () => ({ prefix, keys: 1e7, bytes: 2e9, estimated: true }));
  const { text, evidence } = prefixReport({ prefixes, complete: false });
  const event = { seq: 1, at: '2026-01-05T08:00:00.000Z', kind: 'done', rule: 'quotaFull', evidence };
  expect(
    agentEventSchema.safeParse({ ...event, message: `${'x'.repeat(300)}${text}` }).error,
  ).toBeUndefined();
  expect(text.split(prefix).join('')).not.toContain('\\');
  expect(evidence).toMatchObject({ prefix1: prefix, prefix2: prefix, prefix3: prefix });
});
