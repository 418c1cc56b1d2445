import { afterEach, expect, test, vi } from 'vitest';
import * as binaries from '../member/binary/etcd-binary.js';
import * as inspection from '../member/inspect/inspect-host.js';
import { checkTakeover, findMember } from './check-takeover.js';
import * as managed from './managed-member.js';
import { bareHost } from './testing/layouts.js';

afterEach(() => vi.restoreAllMocks());

const unit = { kind: 'unit', name: 'etcd3.service' };
const pod = { kind: 'staticPod', manifest: 'etcd.yaml' };

function find(change: object, services: object = { kind: 'systemd' }) {
  const etcd = { pid: 7, launcher: unit, dataDir: { path: '/data' }, wal: { memberId: 'a', path: '/wal' } };
  const etcds = [
    { ...etcd, pid: 6, wal: { memberId: 'b' } },
    { ...etcd, ...change },
  ];
  vi.spyOn(inspection, 'inspectHost').mockResolvedValue({ etcds } as never);
  return findMember({ services } as never, 'a');
}

test.each([unit, pod])('the process to stop is selected by its member ID ($kind)', async (launcher) => {
  expect(await find({ launcher })).toMatchObject({ pid: 7, launcher, dataDir: '/data', walDir: '/wal' });
});

test.each([
  ['WAL', { wal: null }],
  ['data directory', { dataDir: null }],
  ['launcher', { launcher: { kind: 'unknown' } }],
])('a process with an unknown %s is not taken over', async (_, change) => {
  await expect(find(change)).rejects.toMatchObject({ kind: 'refused' });
});

test('without systemd, only the supervised process can be taken over', async () => {
  const supervising = (pid: number) => ({ kind: 'process', observe: async () => ({ pid }) });
  expect(await find({}, supervising(7))).toMatchObject({ launcher: { name: 'etcd.service' } });
  await expect(find({}, supervising(6))).rejects.toMatchObject({ kind: 'refused' });
});

async function problems({
  onDisk = '3.5.16',
  wal = 'data/member/wal',
  etcdUser = 'etcd',
  hasOperation = false,
  environment = '',
}) {
  const { fake, host, system, spec } = bareHost({ 'bin/etcd': '', 'wal-disk/segment': '', env: environment });
  vi.spyOn(binaries, 'binaryVersionAt').mockResolvedValue(onDisk);
  if (hasOperation)
    vi.spyOn(managed, 'previousSpec').mockResolvedValue({ ...spec, hold: { id: 'one' } as never });
  Object.assign(host, {
    config: { ...host.config, etcdUser },
    services: { kind: 'process' },
    accounts: { lookupAccount: async () => ({ kind: 'missing' }) },
  });
  const running = { program: fake.path('bin/etcd'), launcher: unit, files: [{ path: fake.path('env') }] };
  const found = { ...fake, running, walDir: fake.path(wal) };
  return (await checkTakeover(host, system, found as never, '3.5.16')).problems;
}

test('an ordinary host passes the checks', async () => {
  expect(await problems({})).toEqual([]);
});

test.each([
  ['a restart would change the version', { onDisk: '3.6.0' }],
  ['etcd uses the WAL in', { wal: 'wal-disk' }],
  ['there is no user', { etcdUser: 'database' }],
  ['would split the cluster', { environment: 'ETCD_FORCE_NEW_CLUSTER=true' }],
  ['did not finish operation', { hasOperation: true }],
])('a takeover is blocked with the reason "%s"', async (why, situation) => {
  expect(await problems(situation)).toMatchObject([{ why: expect.stringContaining(why) }]);
});
