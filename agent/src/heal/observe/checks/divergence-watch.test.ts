import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { linuxFiles } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import { cluster, observed, testMemberId } from '../../plan/testdata/observed-states.js';
import { StepFixture } from '../../testing/step-fixture.js';
import { DivergenceWatch } from './divergence-watch.js';

function setUp(version = '3.5.30', isAuthEnabled = true) {
  const directory = mkdtempSync(join(tmpdir(), 'divergence-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  let nowMs = 0;
  const paths = { uncheckedAlarm: join(directory, 'unchecked-alarm') };
  const host = { clock: { monotonicMs: () => nowMs }, files: linuxFiles, paths } as never;
  let watch = new DivergenceWatch(host);

  /** Polls twice, because revisions are compared in the background. */
  async function poll({ isAlarmed = false, revisions = [7, 7, 7], hashesMatch = false }) {
    nowMs += 60_000;
    const endpoints = revisions.map((revision, at) => {
      const status = { memberId: testMemberId(at), version, isLearner: false, revision: `${revision}` };
      const admin = {
        linearizableRead: async () => {},
        status: async () => status,
        isAuthEnabled: async () => isAuthEnabled,
      };
      return { node: `etcd${at}`, status, admin };
    });
    const alarms = isAlarmed ? [{ type: 'NOSPACE', memberId: testMemberId(0) }] : [];
    const input = {
      ...observed({ cluster: cluster([0, 1, 2], [0, 1, 2], { alarms }) }),
      observation: { endpoints } as never,
      refresh: false,
      matchedMs: hashesMatch ? nowMs : Number.NEGATIVE_INFINITY,
    };
    await watch.observe(input);
    await setImmediate();
    return watch.observe(input);
  }
  function restartAgent(): void {
    watch = new DivergenceWatch(host);
  }
  return { poll, restartAgent };
}

test.each([
  ['3.4.23', true, true],
  ['3.5.30', false, false],
  ['3.5.37', true, false],
])('NOSPACE on etcd %s with authentication %s is a risk: %s', async (version, hasAuth, skipsPermissions) => {
  expect(await setUp(version, hasAuth).poll({ isAlarmed: true })).toMatchObject({ skipsPermissions });
});

test('the alarm is remembered across agent restarts, until the hashes match after it', async () => {
  const { poll, restartAgent } = setUp();
  await poll({ isAlarmed: true, hashesMatch: true });
  restartAgent();
  expect(await poll({})).toMatchObject({ skipsPermissions: false, isUnverified: true });
  await poll({ hashesMatch: true });
  restartAgent();
  expect(await poll({})).toMatchObject({ isUnverified: false });
});

test('an agent that missed the alarm finds different revisions, and reports them while that member is down', async () => {
  const { poll } = setUp();
  const revisions = 'etcd1 has applied writes that etcd2 has not';
  expect(await poll({ revisions: [8, 8, 7] })).toMatchObject({ revisions });
  expect(await poll({ revisions: [8, 8] })).toMatchObject({ revisions });
  expect(await poll({ revisions: [8, 8, 8] })).toMatchObject({ revisions: undefined, isUnverified: true });
});

test('one affected voter is a risk during a NOSPACE alarm, even if the authentication status cannot be refreshed', async () => {
  const node = new StepFixture();
  node.etcd.statuses[0] = { version: '3.5.37' };
  const watch = new DivergenceWatch(node.host);
  const isRisk = async (type: 'NOSPACE' | 'CORRUPT', isAuthEnabled: () => Promise<boolean>) => {
    node.etcd.alarms = [{ type, memberId: testMemberId(0) }];
    const observation = node.etcd.observation(
      [0, 1, 2].map((at) => ({ admin: { ...node.etcd.admin(at), isAuthEnabled } })),
    );
    return (
      await watch.observe({ ...(await node.assess()).observed, observation, refresh: true, matchedMs: 0 })
    )?.skipsPermissions;
  };
  expect(await isRisk('CORRUPT', async () => true)).toBe(false);
  expect(await isRisk('NOSPACE', async () => false)).toBe(false);
  expect(await isRisk('NOSPACE', () => Promise.reject(new Error('timeout')))).toBe(true);
});
