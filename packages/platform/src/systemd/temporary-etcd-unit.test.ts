import { expect, test } from 'vitest';
import { renderTemporaryEtcdUnit } from './temporary-etcd-unit.js';

test('the unit of a temporary etcd inherits the limits and sandbox of etcd.service, but not its hooks, directories or environment', () => {
  const real = [
    '[Unit]',
    'OnFailure=live.service',
    '[Service]',
    'LimitMEMLOCK=1G',
    'SystemCallFilter=~@mount \\',
    '@swap',
    'RuntimeDirectory=live',
    'ExecStopPost=/bin/rm /run/live',
    'EnvironmentFile=/etc/live.conf',
    'Environment=ETCD_NAME=a ETCD_WAL_DIR=/wal',
  ];
  const unit = {
    name: 'r',
    binary: '/usr/bin/etcd',
    directory: '/run/r',
    environmentFile: '/run/r/conf',
    logFile: '/run/r/log',
    environment: { ETCD_NAME: 'r' },
  };
  const text = renderTemporaryEtcdUnit(unit, 'etcd', [real.join('\n')], ['PATH', 'ETCD_LISTEN_METRICS_URLS']);
  expect(text).toContain('LimitMEMLOCK=1G\nSystemCallFilter=~@mount  @swap\n');
  expect(text).toMatch(/^UnsetEnvironment=.* ETCD_PROXY ETCD_WAL_DIR ETCD_LISTEN_METRICS_URLS$/m);
  expect(text).not.toContain('live');
});
