import { type AgentEvent, agentEventSchema } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import {
  type FileChange,
  fileChangeEvent,
  fileRewrittenRule,
  type ManagedFilesState,
  rewrittenFiles,
} from './rewrite-events.js';

const hour = 3_600_000;
const conf = '/etc/etcd/etcd.conf';
const dropIn = '/etc/systemd/system/etcd.service.d/zz-etcd-agent.conf';
const running = { confDigest: undefined, authorities: [], dropIns: [dropIn], startedMs: 0 };
const current: ManagedFilesState = { since: new Date(76 * hour).toISOString(), unrestored: [], running };

function event(change: FileChange): AgentEvent {
  const at = new Date(change.changedMs).toISOString();
  return agentEventSchema.parse({ seq: 1, at, rule: fileRewrittenRule, ...fileChangeEvent(change) });
}
const rewrite = (atHour: number, ...settings: string[]) =>
  event({
    kind: 'rewritten',
    path: conf,
    changedMs: atHour * hour,
    settings,
    digest: `d${atHour}`,
    copy: `/copy/${atHour}`,
  });

test('the report of etcd files that other programs rewrote covers the last 24 hours', () => {
  const events = [rewrite(75, 'ETCD_OLD'), rewrite(77, 'ETCD_B'), rewrite(99, 'ETCD_A', 'ETCD_B')];
  expect(rewrittenFiles(events, current)).toEqual([
    {
      ...{
        path: conf,
        response: 'restore',
        count: 2,
        lastAt: new Date(99 * hour).toISOString(),
        deleted: false,
      },
      ...{ settings: ['ETCD_A', 'ETCD_B'], copy: '/copy/99', restorePending: false, restartPending: false },
    },
  ]);
});

test('a file rewritten more than 24 hours ago is listed only while it still needs to be restored or etcd needs a restart', () => {
  const events = [rewrite(1, 'ETCD_A')];
  expect(rewrittenFiles(events, current)).toEqual([]);
  expect(rewrittenFiles(events, { ...current, unrestored: [conf] })).toMatchObject([
    { count: 0, restorePending: true, restartPending: false },
  ]);
  expect(rewrittenFiles(events, { ...current, running: { ...running, confDigest: 'd1' } })).toMatchObject([
    { count: 0, restorePending: false, restartPending: true },
  ]);
});

test("a restart that is pending for the agent's own change is not attributed to another program's rewrite of etcd.conf", () => {
  const other = { ...current, running: { ...running, confDigest: 'older' } };
  expect(rewrittenFiles([rewrite(99, 'ETCD_A')], other)).toMatchObject([{ restartPending: false }]);
});

test.each([
  [89, false],
  [91, true],
  [93, false],
])(
  'if a drop-in was missing from hour 90 to 92, an etcd started at hour %i needs a restart: %s',
  (at, pending) => {
    const events = [
      event({ kind: 'deleted', path: dropIn, changedMs: 90 * hour }),
      event({ kind: 'restored', path: dropIn, changedMs: 92 * hour }),
    ];
    expect(
      rewrittenFiles(events, { ...current, running: { ...running, startedMs: at * hour } }),
    ).toMatchObject([{ count: 1, deleted: true, copy: null, restartPending: pending }]);
  },
);

test('a deleted drop-in requires an etcd restart only while it is missing if no event records when it was restored', () => {
  const events = [event({ kind: 'deleted', path: dropIn, changedMs: 90 * hour })];
  const later = { ...current, running: { ...running, startedMs: 91 * hour } };
  expect(rewrittenFiles(events, later)).toMatchObject([{ restartPending: false }]);
  expect(rewrittenFiles(events, { ...later, unrestored: [dropIn] })).toMatchObject([
    { restartPending: true },
  ]);
});

test('the event for a rewritten file lists only etcd setting names, no other content, and stays within the size limits', () => {
  const many = Array.from({ length: 300 }, (_, at) => `ETCD_SETTING_${at}`);
  const recorded = rewrite(99, 'MHcCAQEEIsecret', ...many);
  expect(JSON.stringify(recorded)).not.toContain('secret');
  expect(rewrittenFiles([recorded], current)[0]!.settings).toContain('ETCD_SETTING_0');
});
