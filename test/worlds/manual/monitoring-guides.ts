import { test } from 'vitest';
import { waitFor } from '../../support/index.js';
import { powerOff } from '../loopback/faults.js';
import { GuideReplay } from './guide-replay.js';

/** The role, the raft position, and the certificate that expires first. */
const varies = [/\bvoter\b/, /\d+ +\d+$/, /(?<=expires on \*: ).*/];

export function defineMonitoringGuideTests(): void {
  const replay = new GuideReplay(['monitoring']);

  test('the status of a healthy cluster is read', async () => {
    await replay.waitUntilHealthy();
    await replay.run('monitoring', 'status', { index: 0, varies });
    await replay.run('monitoring', 'certs check');
    await replay.world.cluster.must(['restart', 'etcd1', '--yes']);
    await replay.run('monitoring', 'audit list');
  });

  test('the status names a host whose programs have stopped', async () => {
    const { cluster } = replay.world;
    await powerOff(cluster.node('etcd2'));
    const isNamed = async () => (await cluster.coordinator(['status'])).stdout.includes('[hostDown]');
    await waitFor('the diagnosis', isNamed, 90_000, 1_000);
    await replay.run('monitoring', 'status', { index: 1, code: 3, varies });
    await replay.run('monitoring', 'events --since 24h', { code: 3 });
  });

  // test/integration/live.test.ts and page.test.ts.
  replay.testCoverage(['status --watch', 'ui']);
}
