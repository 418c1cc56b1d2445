import * as etcd from '@etcd-agent/etcd';
import { afterEach, expect, test, vi } from 'vitest';
import { BusyEtcdDetector } from '../heal/observe/local/busy-etcd-detector.js';
import { bareHost } from './testing/layouts.js';
import { waitUntilServing } from './wait-until-serving.js';

afterEach(() => vi.restoreAllMocks());

function waitFor({ servesAtMs = 60_000, kind = 'active', isProgressing = false }) {
  const { host, spec } = bareHost();
  let nowMs = 0;
  const linearizableRead = async () => {
    if (nowMs < servesAtMs) throw new etcd.EtcdError('unhealthyCluster', 'etcd0', 'no leader');
  };
  vi.spyOn(etcd, 'connectMemberClient').mockReturnValue({ linearizableRead, close() {} } as never);
  vi.spyOn(BusyEtcdDetector.prototype, 'isProgressing').mockResolvedValue(isProgressing);
  const sleep = async () => {
    nowMs += 60_000;
  };
  const services = { observe: async () => ({ kind, pid: 7 }), logTail: async () => '' };
  return waitUntilServing({ ...host, services, clock: { monotonicMs: () => nowMs, sleep } } as never, spec);
}

test('a member has two minutes to serve a read, or longer while it makes progress', async () => {
  await waitFor({ servesAtMs: 120_000 });
  await waitFor({ servesAtMs: 180_000, isProgressing: true });
  await expect(waitFor({ servesAtMs: 180_000 })).rejects.toThrow('did not serve');
});

test.each(['failed', 'restarting', 'conditionFailed', 'inactive'])(
  'the wait fails if the service is %s',
  async (kind) => {
    await expect(waitFor({ kind })).rejects.toThrow('did not start');
  },
);
