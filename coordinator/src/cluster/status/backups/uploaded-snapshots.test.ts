import { expect, test } from 'vitest';
import { snapshotsSchema } from '../../../store/topology/schema/snapshot-settings.js';
import { type AgentUploads, type UploadFacts, uploadedSnapshots } from './uploaded-snapshots.js';

const hourMs = 3_600_000;
const s3 = { endpoint: 'http://127.0.0.1:1', bucket: 'backups', credentialsFile: '/credentials' };
const settings = snapshotsSchema.parse({ every: '1h', s3 });

const agent = (
  node: string,
  { uploaded, failing }: { uploaded?: number; failing?: number } = {},
): AgentUploads => ({
  node,
  isConfigured: true,
  newest: uploaded === undefined ? null : { name: node, ageMs: uploaded * hourMs },
  failure:
    failing === undefined ? null : { kind: 'timeout', message: '', likelyCause: '', forMs: failing * hourMs },
});
const summary = (agents: AgentUploads[], more: Partial<UploadFacts> = {}) =>
  uploadedSnapshots(settings, { agents, unchangedMs: 100 * hourMs, isComplete: true, ...more })!;

test('snapshot uploads are overdue if the newest is more than two intervals old, or if none has ever succeeded', () => {
  expect(summary([agent('a', { uploaded: 3 }), agent('b', { uploaded: 1.9 })])).toMatchObject({
    overdue: false,
    newest: { node: 'b' },
  });
  expect(summary([agent('a', { uploaded: 2.1 })]).overdue).toBe(true);
  expect(summary([agent('a')]).overdue).toBe(true);
});

test('after a configuration change or with an unreachable agent, uploads are overdue only if they have failed for two intervals', () => {
  for (const exemption of [{ unchangedMs: hourMs }, { isComplete: false }]) {
    expect(summary([agent('a', { failing: 1 })], exemption)).toMatchObject({
      overdue: false,
      failures: [{ node: 'a' }],
    });
    expect(summary([agent('a', { failing: 2.1 })], exemption).overdue).toBe(true);
  }
});

test('snapshot uploads are overdue if one agent has been failing for three intervals, even if another agent succeeds', () => {
  expect(summary([agent('a', { failing: 3 }), agent('b', { uploaded: 0 })]).overdue).toBe(true);
});
