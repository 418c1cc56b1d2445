import { type ConfTuning, parseEtcdVersion, renderEtcdConf } from '@etcd-agent/etcd';
import { type EtcdTuning, etcdTuningSchema } from '@etcd-agent/protocol';
import { expect, expectTypeOf, it } from 'vitest';
import { type etcdSettings, etcdTuningOf } from './etcd-settings.js';
import { topologySchema } from './schema.js';

const settings = {
  heartbeatInterval: 100,
  electionTimeout: 1_000,
  quotaBackendBytes: 2 ** 30,
  autoCompactionMode: 'periodic',
  autoCompactionRetention: '8h',
  snapshotCount: 5_000,
  maxRequestBytes: 2 ** 20,
  clientCertificates: 'require',
  options: { ETCD_MAX_TXN_OPS: '256' },
} as const;

it('the topology, the member spec and etcd.conf have the same settings', () => {
  expectTypeOf<keyof typeof etcdSettings>().toEqualTypeOf<keyof EtcdTuning>();
  expectTypeOf<keyof typeof etcdSettings>().toEqualTypeOf<keyof ConfTuning>();
});

it('the settings keep their order in a member spec, so its stored hash stays valid', () => {
  const etcd = { ...Object.fromEntries(Object.entries(settings).reverse()), walDir: '/mnt/wal' };
  const tuning = etcdTuningOf(
    topologySchema.parse({ name: 'c', nodes: [{ name: 'a', address: 'a' }], etcd }),
  );
  expect(JSON.stringify(tuning)).toBe(JSON.stringify(settings));
  expect(JSON.stringify(etcdTuningSchema.parse(tuning))).toBe(JSON.stringify(settings));
});

it('the settings keep their order in etcd.conf, so an agent upgrade does not require a restart', () => {
  const urls = ['https://10.0.0.1:2380'];
  const files = { certFile: '/cert', keyFile: '/key', trustedCaFile: '/ca' };
  const conf = renderEtcdConf(
    {
      ...settings,
      ...{ name: 'a', dataDir: '/data', client: files, peer: files },
      ...{ listenPeerURLs: urls, listenClientURLs: urls },
      ...{ initialAdvertisePeerURLs: urls, advertiseClientURLs: urls },
      initialCluster: [{ name: 'a', peerURLs: urls }],
      initialClusterToken: 'token',
      initialClusterState: 'new',
    },
    parseEtcdVersion('3.4.23')!,
  );
  expect(conf).toContain(`ETCD_NAME="a"
ETCD_HEARTBEAT_INTERVAL="100"
ETCD_ELECTION_TIMEOUT="1000"
ETCD_PRE_VOTE="true"
ETCD_QUOTA_BACKEND_BYTES="1073741824"
ETCD_SNAPSHOT_COUNT="5000"
ETCD_MAX_REQUEST_BYTES="1048576"
ETCD_AUTO_COMPACTION_MODE="periodic"
ETCD_AUTO_COMPACTION_RETENTION="8h"
#[Clustering]`);
});
