import { expect, test } from 'vitest';
import { checkDataDir } from './check-etcd.js';
import type { PreflightExpectation, PreflightReport } from './findings.js';

const previous = { kind: 'ours', bootstrapId: 'previous' };
const foreign = { kind: 'foreign', why: 'its WAL belongs to another cluster' };

function adviceFor(dataDir: object, expected: Partial<PreflightExpectation> = {}) {
  const facts = { dataDir, service: { manager: 'process', unit: {} } };
  const report = { nodeAddress: { name: 'n0', dataDir: '/data' }, facts } as PreflightReport;
  return checkDataDir(report, { bootstrapId: 'current', etcdVersion: '3.5.30', ...expected }).next;
}

test.each([previous, foreign])(
  'during a recovery, the advice for data that is $kind is to resume',
  (dataDir) => {
    const advice = adviceFor(dataDir, { underWay: { command: 'coordinator recover --resume' } });
    expect(advice).toContain('recover --resume');
    expect(advice).not.toMatch(/mv |--reset/);
  },
);

test('bootstrap --reset is suggested only while the bootstrap is unfinished', () => {
  expect(adviceFor(previous)).toContain('bootstrap --reset');
  expect(adviceFor(previous, { completedAt: '2026-01-01T00:00:00Z' })).toMatch(/explain n0$/);
});

test('data from before a restore is accepted only on a node that is added again', () => {
  const restored = { previous: [{ bootstrapId: 'previous' }] };
  expect(adviceFor(previous, { ...restored, replaces: [{ node: 'n0' }] })).toBeUndefined();
  expect(adviceFor(previous, { ...restored, replaces: [{ node: 'n1' }] })).toBeDefined();
  expect(adviceFor(previous, { replaces: [{ node: 'n0' }] })).toBeDefined();
});
