/** Tests a coordinator that retries after a crash or disconnect while the agent is still processing the first request. */

import * as etcd from '@etcd-agent/etcd';
import { afterEach, expect, it, vi } from 'vitest';
import * as binaries from '../../member/install/activate-binary.js';
import { fakeGate } from '../../member/testing/fake-gate.js';
import type { RpcCallContext } from '../call-context.js';
import { fakeAgent, restoreOperation } from '../testing/fake-agent.js';
import { operationHandlers } from './operation-handlers.js';

/** Creates an agent whose spec read blocks until `release` is called, then finds no active operation. */
function slowAgent() {
  let specReads = 0;
  let release = () => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  const spec = async () => {
    specReads += 1;
    await released;
    return undefined;
  };
  const context = {
    host: {
      store: { spec, trial: async () => undefined },
      heal: { read: async () => ({}), journal: async () => undefined },
    },
    reconciler: { mutex: { run: (act: () => unknown) => act() } },
  } as unknown as RpcCallContext;
  const install = (operation: string) => operationHandlers['operation.place']({ operation }, context);
  return { context, install, release, specReads: () => specReads };
}

it('concurrent requests to restore the snapshot for the same operation run once and share the result', async () => {
  const { install, release, specReads } = slowAgent();
  const requests = [install('one'), install('one')];
  const results = Promise.allSettled(requests);
  release();
  const [first, second] = await results;
  expect(first).toMatchObject({ status: 'rejected', reason: { kind: 'refused' } });
  expect(second).toEqual(first);
  expect(specReads()).toBe(1);
  await install('one').catch(() => {});
  expect(specReads(), 'a later call runs again').toBe(2);
});

it('a request to restore a snapshot while another operation is restoring fails as busy and names that operation', async () => {
  const { install, release } = slowAgent();
  const first = install('one').catch(() => {});
  await expect(install('two')).rejects.toMatchObject({
    kind: 'busy',
    message: expect.stringContaining('operation one'),
  });
  release();
  await first;
});

it.each(['operation.stage', 'operation.quarantine', 'operation.putBack'] as const)(
  '%s waits until the staging of an interrupted coordinator has finished',
  async (method) => {
    const { context, release, specReads } = slowAgent();
    const id = { operation: 'one' };
    const results = Promise.allSettled([
      operationHandlers['operation.stage'](id, context),
      operationHandlers[method](id, context),
    ]);
    await new Promise((resolve) => setImmediate(resolve));
    expect(specReads()).toBe(1);
    release();
    await results;
    expect(specReads()).toBe(2);
  },
);

it('the etcd binary is not switched for another operation', async () => {
  const { host, call, spec } = fakeAgent();
  await host.store.saveSpec({ ...spec, hold: restoreOperation });
  await expect(call('operation.useEtcd', { operation: 'other', program: 'a'.repeat(64) })).rejects.toThrow(
    'not active',
  );
});

const { id, command, nodes } = restoreOperation;

it.each([
  ['a restore', 'restore', restoreOperation],
  ['an undo', 'restoreUndo', { kind: 'undo', id, command, nodes, of: id }],
] as const)('%s does not start etcd if %s reports a problem', async (_, check, hold) => {
  const { fake, host, call, spec } = fakeAgent({
    healer: { gate: fakeGate((reason) => (reason === check ? 'it is damaged' : undefined)) },
  });
  await host.store.saveSpec({ ...spec, hold });
  await expect(call('operation.start', { operation: id })).rejects.toThrow('it is damaged');
  expect(fake.running).toBeUndefined();
});

afterEach(() => vi.restoreAllMocks());

it('a restore switches only to a binary that is installed', async () => {
  const { host, call, spec } = fakeAgent();
  await host.store.saveSpec({ ...spec, hold: restoreOperation });
  const activated: unknown[] = [];
  vi.spyOn(binaries, 'activateEtcdBinary').mockImplementation(
    async (_host, _spec, binary) => void activated.push(binary),
  );
  vi.spyOn(binaries, 'resolveBinarySelector')
    .mockResolvedValue({ path: '', version: '3.5.16' })
    .mockRejectedValueOnce(new Error('not installed'));
  await expect(call('operation.useEtcd', { operation: id, program: 'missing' })).rejects.toThrow(
    'not installed',
  );
  await call('operation.useEtcd', { operation: id, program: 'package' });
  expect(activated).toEqual(['package']);
});

it('a restore discards the old auth tokens before etcd starts', async () => {
  const { fake, host, call, spec } = fakeAgent();
  await host.store.saveSpec({ ...spec, hold: restoreOperation });
  let isClearedBeforeStart = false;
  vi.spyOn(etcd, 'clearAuthTokens').mockImplementation(() => {
    isClearedBeforeStart = fake.running === undefined;
  });
  await call('operation.start', { operation: id });
  expect(isClearedBeforeStart).toBe(true);
});

it('a restore reports the start of etcd to the reconciler', async () => {
  const { host, call, spec, live } = fakeAgent();
  await host.store.saveSpec({ ...spec, hold: restoreOperation });
  await call('operation.start', { operation: id });
  expect(live.isStartReported).toBe(true);
});
