import { expect, test } from 'vitest';
import { clusterStatus } from '../../cluster/status/cluster-status.js';
import { statusChecks, stepPriority } from '../../cluster/status/findings/checks.js';
import type { Finding } from '../../cluster/status/findings/finding.js';
import type { ClusterStatusInputs } from '../../cluster/status/gather.js';
import { statusFactsOf } from '../../testing/status-facts.js';
import { statusDocument, statusNotes, statusPage, statusProblems } from './status.js';

const fanFailure: Finding = {
  severity: 'degraded',
  lines: ['n1: the fan has failed'],
  json: { failedFans: ['n1'] },
  next: ['replace the fan'],
  node: 'n1',
};

function statusWith(finding: Finding, change: Partial<ClusterStatusInputs> = {}) {
  return clusterStatus({ ...statusFactsOf(), ...change }, [...statusChecks, () => finding]);
}

test('one finding reaches the page, the live views, the document, the next steps and the verdict', () => {
  const status = statusWith(fanFailure);
  expect(status.verdict).toBe('degraded');
  expect(statusPage(status)).toMatch(/^Cluster .*degraded.*\n\nn1: the fan has failed\n\n/);
  expect(statusProblems(status)).toEqual(['n1: the fan has failed']);
  expect(Object.entries(statusDocument(status)).at(-1)).toEqual(['failedFans', ['n1']]);
  expect(statusNotes(status).map(String)).toEqual([
    'next: replace the fan',
    expect.stringContaining('explain n1'),
  ]);
});

test('an informational finding leaves the cluster healthy', () => {
  const status = statusWith({ ...fanFailure, severity: 'info' });
  expect(status.verdict).toBe('ok');
  expect(statusNotes(status).map(String)).toEqual(['next: replace the fan']);
});

test('a finding does not hide a loss of quorum', () => {
  expect(statusWith(fanFailure, { observed: { endpoints: [], members: undefined } }).verdict).toBe(
    'noQuorum',
  );
});

test('resuming an interrupted change is suggested first, and only once', () => {
  const facts = { ...statusFactsOf(), unfinished: { action: 'apply', next: 'resume' } };
  const check = () => ({ next: ['replace the fan', 'resume'] });
  expect(clusterStatus(facts, [check, ...statusChecks]).next).toEqual(['resume', 'replace the fan']);
});

test('a stale state directory hides the text and advice of later findings, but not their JSON', () => {
  const finding = { ...fanFailure, overrides: { notes: ['check the fan'] } };
  const status = statusWith(finding, { stale: { generation: 1, agentGeneration: 2 } });
  expect([statusPage(status), statusProblems(status), statusNotes(status)].join()).not.toContain('fan');
  expect(statusDocument(status)).toHaveProperty('failedFans');
});

test('every prioritized check runs, and no two checks write the same JSON field', () => {
  expect(statusChecks).toEqual(expect.arrayContaining([...stepPriority]));
  const fields = clusterStatus(statusFactsOf()).findings.flatMap(({ json = {} }) => Object.keys(json));
  expect(fields).toEqual([...new Set(fields)]);
});

test('an adoption that was interrupted before its first node is reported as partial', () => {
  const record = { ...statusFactsOf().record!, adoption: { stage: 'taking', taken: [] } as never };
  const status = statusWith({}, { record, desired: [], observed: { endpoints: [], members: undefined } });
  expect(statusPage(status)).toContain('partly adopted: 0 of');
});

test('readable keys and a pending state backup are reported even if the state directory is stale', () => {
  const backup = { state: 'pending', uploadedAt: null, error: null, recoveryFileOutdated: false } as const;
  const stateDir = { keyWarnings: ['a key is readable'], isRebuilding: false, backup };
  const status = statusWith({}, { stateDir, stale: { generation: 1, agentGeneration: 2 } });
  expect(statusNotes(status).map(String)).toEqual([
    'a key is readable',
    expect.stringContaining('state refresh'),
    expect.stringContaining('backup state'),
  ]);
  expect(statusPage(status)).toMatch(/\nstate backup: PENDING$/);
  expect(statusDocument(status)).toMatchObject({ stateBackup: backup });
});

test('during a rebuild, restoring the data is the only advice', () => {
  const stateDir = { keyWarnings: [], isRebuilding: true, backup: undefined };
  expect(statusNotes(statusWith(fanFailure, { stateDir })).map(String)).toEqual([
    expect.stringMatching(/^the cluster is being rebuilt.* restore /s),
  ]);
});
