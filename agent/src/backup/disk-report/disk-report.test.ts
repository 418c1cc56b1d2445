import { expect, test, vi } from 'vitest';
import * as certificates from '../../certificates/client-certificate.js';
import { ServedReadTracker } from '../../heal/observe/cluster/served-reads.js';
import { BackupNode } from '../testing/backup-node.js';
import { diskReport } from './disk-report.js';

/** The member served a read just before the report. */
function report(leader: string, cluster: 'known' | 'unknown', linearizableRead: () => Promise<unknown>) {
  const node = new BackupNode();
  vi.spyOn(certificates, 'clientCredentials').mockResolvedValue({ ca: '', cert: '', key: '' });
  const status = { memberId: node.spec.memberId, raftAppliedIndex: '9', leader };
  const admin = { linearizableRead, status: async () => status, memberList: async () => [], close() {} };
  const served = new ServedReadTracker(undefined);
  served.add({ status: status as never, list: [] }, 7, { at: new Date(0), fromMs: 0, untilMs: 0 });
  const host = {
    ...node.host,
    services: { observe: async () => ({ kind: 'active', pid: 7 }) },
    connectEtcd: async () => admin,
  };
  const healer = {
    served,
    spec: async () => node.spec,
    lastAssessment: () => ({ observed: { cluster: { kind: cluster } } }),
    knownPositions: () => [],
  };
  return diskReport('etcd0', host as never, healer as never);
}

test('a report does not wait for a quorum that is known to be lost, and includes the last read', async () => {
  expect(await report('none', 'unknown', () => new Promise(() => {}))).toMatchObject({
    etcd: { healthy: false },
    served: { index: '9' },
  });
});

test.each([
  ['during an election', 'none', 'known'],
  ['if the member has a leader again', 'a000000000000001', 'unknown'],
] as const)('a report waits for its read %s', async (_, leader, cluster) => {
  expect(await report(leader, cluster, async () => ({}))).toMatchObject({ etcd: { healthy: true } });
});
