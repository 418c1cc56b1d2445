import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles, type ServiceManager, type ServiceState } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import { withPlannedStops } from './planned-stops.js';

const active: ServiceState = { kind: 'active', pid: 1 };
const inactive: ServiceState = { kind: 'inactive', result: 'success', stoppedCleanly: true, enabled: 'yes' };
const planned = { ...inactive, plannedAt: expect.any(Date) };

function setUp() {
  const runDir = mkdtempSync(join(tmpdir(), 'planned-stops-'));
  onTestFinished(() => rmSync(runDir, { recursive: true, force: true }));
  const host = { state: active, markFile: join(runDir, 'planned-stop'), isKilledInStop: false };
  async function startAgent(): Promise<ServiceManager> {
    const manager = {
      observe: async () => host.state,
      async start() {
        host.state = inactive;
      },
      async stop() {
        await services.observe();
        host.state = inactive;
        if (host.isKilledInStop) await new Promise(() => {});
      },
    } as unknown as ServiceManager;
    const services = await withPlannedStops(manager, linuxFiles, host.markFile);
    return services;
  }
  return { host, startAgent };
}

test("a stop by the agent is reported as planned until etcd runs again, and an operator's later stop is not", async () => {
  const { host, startAgent } = setUp();
  const services = await startAgent();
  await services.stop(0);
  expect(await services.observe()).toEqual(planned);
  host.state = active;
  await services.observe();
  host.state = inactive;
  expect(await services.observe()).toEqual(inactive);
  expect(await (await startAgent()).observe()).toEqual(inactive);
});

test('an agent that is killed during its stop leaves the time of that stop to its successor', async () => {
  const { host, startAgent } = setUp();
  host.isKilledInStop = true;
  const killed = await startAgent();
  void killed.stop(0);
  await expect.poll(() => host.state).toBe(inactive);
  const state = await killed.observe();
  expect(state).toEqual(planned);
  expect(await (await startAgent()).observe()).toEqual(state);
});

test('a start that only resets a failed unit is not mistaken for a manual stop', async () => {
  const { host, startAgent } = setUp();
  host.state = { kind: 'failed', result: 'exit-code', lastExit: { kind: 'unknown' }, exitsInARow: 3 };
  await (await startAgent()).start();
  expect(await (await startAgent()).observe()).toEqual(planned);
});

test('a damaged mark counts as a planned stop, unless the agent was killed before it stopped etcd', async () => {
  const { host, startAgent } = setUp();
  writeFileSync(host.markFile, '');
  host.state = inactive;
  expect(await (await startAgent()).observe()).toEqual(planned);
  host.state = active;
  await (await startAgent()).observe();
  host.state = inactive;
  expect(await (await startAgent()).observe()).toEqual(inactive);
});

test('a mark that cannot be written does not prevent the stop', async () => {
  const { host, startAgent } = setUp();
  host.markFile = join(host.markFile, 'missing', 'mark');
  const services = await startAgent();
  await services.stop(0);
  expect(await services.observe()).toEqual(planned);
});
