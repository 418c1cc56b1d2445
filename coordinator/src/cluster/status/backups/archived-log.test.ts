import type { ArchiveStatus } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { archiveAdvice, logArchiveLines, logArchiveStatus } from './archived-log.js';

const desired = [{ name: 'n1' }, { name: 'n2' }];
const archiveWith = (lagMs: number, problem: ArchiveStatus['problem'] = null, node = 'n2') =>
  logArchiveStatus(
    desired,
    new Map([
      ['n1', { lagMs: 0, problem: null }],
      [node, { lagMs, problem }],
    ]),
  );

test('a healthy archive takes one line with the longest lag, and a disabled one takes none', () => {
  expect(logArchiveLines(archiveWith(60_000))).toEqual(['log archive: the lag is 60s']);
  expect(archiveAdvice(archiveWith(60_000))).toEqual([]);
  expect([...logArchiveLines(undefined), ...archiveAdvice(undefined)]).toEqual([]);
});

test('an agent without a report is named, and a removed node is ignored', () => {
  expect(logArchiveLines(archiveWith(90_000, null, 'removed'))).toEqual([
    'log archive: the lag is 0s; no report from n2',
  ]);
  expect(logArchiveStatus(desired, new Map())).toMatchObject({ lagMs: null, degraded: false });
});

test.each([
  [61_000, null, true, '61s behind', 'on n2: journalctl'],
  [61_000, { kind: 'archive', text: 'ENOSPC' }, true, '61s behind: ENOSPC', 'free disk space on n2'],
  [5_000, { kind: 'upload', text: 'denied' }, false, '5s behind: denied', 'snapshot upload'],
  [0, { kind: 'noBase', text: 'no base' }, true, 'cannot be restored: no base', 'snapshot list'],
  [0, { kind: 'replay', text: 'damaged' }, true, 'cannot be restored: damaged', 'snapshot save'],
] as const)(
  'a lag of %i ms with the problem %j names the node and a next step',
  (lagMs, problem, degraded, line, next) => {
    const archive = archiveWith(lagMs, problem);
    expect(archive.degraded).toBe(degraded);
    expect(logArchiveLines(archive).slice(1)).toEqual([`  n2: ${line}`]);
    expect(archiveAdvice(archive)).toEqual([expect.stringContaining(next)]);
  },
);
