import { systemClock } from '@etcd-agent/platform';
import { LinkError } from '@etcd-agent/protocol';
import { afterEach, expect, it, vi } from 'vitest';
import * as monitorModule from '../../store/ca/monitor.js';
import { certifiedCluster } from '../../testing/certified-cluster.js';
import { failingCall } from '../../testing/fake-node.js';
import * as openClusterModule from '../record/open-cluster.js';
import { withAlertsSuppressed, withMaintenancePaused } from './agent-lease.js';

afterEach(() => void vi.useRealTimers());

async function setUp(extraYaml?: string) {
  const world = await certifiedCluster(extraYaml);
  // No file is read while the timers are fake.
  vi.spyOn(openClusterModule, 'openCluster').mockResolvedValue(world.cluster);
  vi.spyOn(openClusterModule, 'clusterLinkCredentials').mockResolvedValue({
    certificate: '',
    key: '',
    agentCa: '',
  });
  vi.useFakeTimers();
  vi.spyOn(systemClock, 'sleep').mockImplementation(
    (ms, signal) =>
      new Promise((resolve, reject) => {
        signal?.throwIfAborted();
        signal?.addEventListener('abort', reject);
        setTimeout(() => {
          signal?.removeEventListener('abort', reject);
          resolve();
        }, ms);
      }),
  );
  const defragmenting = new Set<number>();
  const leases = world.nodes.map(({ handlers }, at) => {
    const expiries = new Map<string, number>();
    const renew = async ({ id, forMs }: { id: string; forMs: number }) => {
      await systemClock.sleep(100);
      expiries.set(id, Date.now() + forMs);
      return { defragmenting: defragmenting.has(at) };
    };
    handlers['maintenance.hold'] = renew;
    handlers['change.announce'] = renew;
    return expiries;
  });
  const leased = () => leases.map((expiries) => [...expiries.values()].some((ms) => ms > Date.now()));
  const paused = <T>(act: () => Promise<T>, interruptsMembers = true) =>
    withMaintenancePaused(world.context, { action: 'test', interruptsMembers }, act);
  return { ...world, defragmenting, leased, paused };
}

async function settled<T>(work: Promise<T>): Promise<T> {
  return (await Promise.all([work, vi.advanceTimersByTimeAsync(120_000)]))[0];
}

it.each(['maintenance', 'alerts'])(
  'the lease on %s covers long work without a gap, and is released after a failure',
  async (kind) => {
    const { paused, leased, state } = await setUp();
    vi.spyOn(monitorModule, 'hasMonitorCertificates').mockResolvedValue(true);
    const samples: boolean[] = [];
    const work = async () => {
      for (let second = 0; second < 70; second++) {
        samples.push(...leased());
        await systemClock.sleep(1_000);
      }
      throw new Error('failed');
    };
    const running = kind === 'alerts' ? withAlertsSuppressed(state.path, work) : paused(work);
    expect(await settled(running.catch(leased))).toEqual([false, false, false]);
    expect(new Set(samples)).toEqual(new Set([true]));
  },
);

it.each([
  ['', false],
  ['maintenance: {}', true],
])('with "%s" in the topology, a change without restarts takes a lease: %s', async (yaml, isLeased) => {
  const { paused, leased } = await setUp(yaml);
  expect(await settled(paused(async () => leased()[0], false))).toBe(isLeased);
});

it('the work waits until no member is being defragmented', async () => {
  const { paused, defragmenting } = await setUp();
  defragmenting.add(1).add(2);
  setTimeout(() => defragmenting.delete(1), 3_000);
  setTimeout(() => defragmenting.delete(2), 6_000);
  expect(await settled(paused(async () => defragmenting.size))).toBe(0);
});

it('hung and failed agents do not block the work, and an agent that returns gets the lease', async () => {
  const { paused, leased, nodes, defragmenting } = await setUp();
  nodes[0].handlers['maintenance.hold'] = () => new Promise(() => {});
  defragmenting.add(1);
  setTimeout(() => {
    nodes[1].handlers['maintenance.hold'] = failingCall;
  }, 3_000);
  nodes[2].isAgentDown = true;
  const work = async () => {
    nodes[2].isAgentDown = false;
    await systemClock.sleep(15_000);
    return leased()[2];
  };
  expect(await settled(paused(work))).toBe(true);
});

it('a lease is released on a new connection if the agent has closed the first', async () => {
  const { paused, leased, nodes } = await setUp();
  const { handlers } = nodes[0];
  const closeConnection = async () => {
    handlers['maintenance.hold'] = vi
      .fn(handlers['maintenance.hold'])
      .mockRejectedValueOnce(new LinkError('closed', 'cannot reconnect'));
  };
  expect(await settled(paused(closeConnection).then(leased))).toEqual([false, false, false]);
});
