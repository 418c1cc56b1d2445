/** Tests a coordinator that retries after a crash or disconnect while the agent is still processing the first request. */
import { expect, it } from 'vitest';
import type { RpcCallContext } from '../call-context.js';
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
