/** Hosts with an existing etcd, and a takeover that skips the discovery of its process. */
import { mkdirSync, rmSync } from 'node:fs';
import { onTestFinished } from 'vitest';
import { installPems } from '../../member/config/etcd-files.js';
import { saveTakeoverJournal, type TakeoverJournal } from '../journal.js';
import { beginTakeover, switchToManagedEtcd } from '../switch-over.js';
import { FakeHost, type FakeHostLayout } from './fake-host.js';

export const units = 'etc/systemd/system';
export const layouts = {
  'etcd.service with a YAML etcd.conf and drop-ins': {
    launcher: 'etcd.service',
    files: {
      [`${units}/etcd.service`]: 'unit',
      [`${units}/multi-user.target.wants/etcd.service`]: '->../etcd.service',
      [`${units}/etcd.service.d/override.conf`]: '[Service]\nEnvironment=ETCD_DATA_DIR=/data\n',
      [`${units}/etcd.service.d/priority.conf`]: '[Service]\nNice=-10\n',
      'etc/etcd/etcd.conf': 'name: etcd0\n',
      'etc/etcd/etcd.pem': '->server.crt',
      'etc/etcd/server.crt': 'certificate \xff',
    },
  },
  'another unit with a separate WAL, next to a masked etcd.service': {
    launcher: 'etcd3.service',
    walDir: 'wal-disk/etcd',
    files: {
      [`${units}/etcd3.service`]: 'unit',
      [`${units}/multi-user.target.wants/etcd3.service`]: '->../etcd3.service',
      [`${units}/etcd.service`]: '->/dev/null',
      'etc/etcd.env': 'ETCD_NAME=etcd0\n',
    },
  },
  'a static pod': { launcher: 'pod', files: { 'etc/manifests/etcd.yaml': 'kind: Pod\n' } },
} satisfies Record<string, FakeHostLayout>;

export function fakeHost(layout: FakeHostLayout): FakeHost {
  const fake = new FakeHost(layout);
  onTestFinished(() => rmSync(fake.root, { recursive: true }));
  return fake;
}

export async function take(fake: FakeHost): Promise<void> {
  const { host, system } = fake.agent();
  const previous = { pid: 7, launcher: fake.launcher, walDir: fake.walDir };
  const spec = fake.spec();
  const journal = await beginTakeover(host, system, previous, spec);
  const pems = { etcdCa: 'a', etcd: 'b', etcdKey: 'c', peerCa: 'd', peer: 'e', peerKey: 'f' };
  await switchToManagedEtcd(host, system, previous, spec, () => installPems(host, pems));
  await saveTakeoverJournal(host, { ...journal, stage: 'taken' });
}

/** The journal of a takeover that has no files to restore. */
export function emptyJournal(fake: FakeHost, stage: TakeoverJournal['stage'] = 'taken'): TakeoverJournal {
  const { launcher, dataDir, walDir } = fake;
  mkdirSync(fake.path('agent/adoption'), { recursive: true });
  return {
    stage,
    launcher,
    clusterId: fake.spec().cluster.clusterId,
    dataDir,
    walDir,
    saved: [],
    owners: {},
  };
}

/** A host whose etcd runs as etcd3.service and has no configuration files. */
export function bareHost(files: FakeHostLayout['files'] = {}) {
  const fake = fakeHost({ launcher: 'etcd3.service', files });
  return { fake, ...fake.agent(), spec: fake.spec() };
}
