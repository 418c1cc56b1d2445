/** Checks the table in docs/reference/status.md against the thresholds. */
import { readFileSync } from 'node:fs';
import { thresholds } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';

const page = readFileSync(new URL('../../../../docs/reference/status.md', import.meta.url), 'utf8');
const { quota, clockSkew, backup, latency, host, repair } = thresholds;
const percent = (ratio: number) => `${Math.round(ratio * 100)}%`;

it.each([
  ['Quota used', [quota.noteRatio, quota.nearRatio, quota.nearRatio, quota.alertRatio].map(percent)],
  ['Clock skew', [clockSkew.warnMs, clockSkew.failMs, clockSkew.failMs].map((ms) => `${ms / 1_000} s`)],
  ['No snapshot or upload', [`${backup.graceIntervals} intervals`]],
  ['Log archive lag', [`${backup.archiveLagMsMax / 1_000} s`]],
  ['Latency', [`${latency.slowMsDefault} ms`, `${latency.walSyncAlertMs} ms`]],
  ['Free disk space', [percent(host.diskFreeRatioMin)]],
  ['Available memory', [percent(host.memoryAvailableRatioMin)]],
  ['Duration of a repair', [repair.overdueMs, repair.overdueMs].map((ms) => `${ms / 60_000} min`)],
])('the manual gives the thresholds of "%s"', (name, values) => {
  const row = page.split('\n').find((line) => line.startsWith(`| ${name} |`));
  expect(row?.match(/\d+(%| s| ms| min| intervals)/g)).toEqual(values);
});
