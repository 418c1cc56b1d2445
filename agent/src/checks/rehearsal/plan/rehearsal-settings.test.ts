import { parseEtcdVersion } from '@etcd-agent/etcd';
import type { RehearsedSettings } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { rehearsalConf } from './rehearsal-settings.js';

function conf(edit: Partial<RehearsedSettings>): string {
  const client = ['https://192.0.2.1:2379'];
  const peer = ['https://192.0.2.1:2380'];
  const tls = { certFile: '/run/r/cert', keyFile: '/run/r/key', trustedCaFile: '/run/r/ca' };
  return rehearsalConf(
    {
      dataDir: '/live',
      listenClientURLs: client,
      advertiseClientURLs: client,
      listenPeerURLs: peer,
      initialAdvertisePeerURLs: peer,
      heartbeatInterval: 500,
      electionTimeout: 2500,
      ...edit,
    },
    { name: 'r', dataDir: '/run/r/data', client: tls, peer: tls, clientPort: 40001, peerPort: 40002 },
    parseEtcdVersion('3.6.17')!,
  );
}

test('a temporary etcd that tests a configuration gets the real options, but no real path or address', () => {
  const text = conf({
    options: {
      ETCD_MAX_TXN_OPS: '256',
      ETCD_LISTEN_METRICS_URLS: 'https://192.0.2.1:2381,unix:///live/metrics',
      ETCD_DISTRIBUTED_TRACING_ADDRESS: '192.0.2.9:4317',
    },
  });
  expect(text).toContain('ETCD_MAX_TXN_OPS="256"');
  expect(text).not.toMatch(/192\.0\.2|\/live/);
});

test('a temporary etcd that tests a configuration sends no traces to the default collector', () => {
  expect(conf({ options: { ETCD_ENABLE_DISTRIBUTED_TRACING: 'true' } })).toContain(
    'ETCD_DISTRIBUTED_TRACING_ADDRESS="127.0.0.1:40002"',
  );
});

test('an election timeout that etcd would reject is refused, even though the temporary test etcd overrides it', () => {
  expect(conf({})).toContain('ETCD_ELECTION_TIMEOUT="50"');
  expect(() => conf({ electionTimeout: 2000 })).toThrow(
    expect.objectContaining({
      name: 'EtcdConfError',
      problems: [expect.stringMatching(/^electionTimeout 2000 /)],
    }),
  );
});

test("a temporary etcd does not use the member's WAL directory", () => {
  expect(conf({ walDir: '/wal-disk' })).not.toContain('/wal-disk');
});
