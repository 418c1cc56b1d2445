import { setImmediate as nextTurn } from 'node:timers/promises';
import { silentLogger } from '@etcd-agent/platform';
import { afterEach, expect, test, vi } from 'vitest';
import * as agents from '../agent.js';
import * as configs from '../host/config.js';
import * as hosts from '../linux-host.js';
import { runAgent } from './run.js';

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

function setUp() {
  // The daemon's signal handlers must not affect the test process.
  const once = vi.spyOn(process, 'once').mockReturnValue(process);
  vi.stubEnv('NOTIFY_SOCKET', undefined);
  const state = { isActive: true, isLocked: true };
  const close = async () => {
    await nextTurn();
    state.isActive = false;
  };
  const release = async () => {
    expect(state.isActive).toBe(false);
    await nextTurn();
    state.isLocked = false;
  };
  vi.spyOn(configs, 'readDaemonConfig').mockReturnValue({ config: {} as never, problems: [] });
  vi.spyOn(hosts, 'openLinuxHost').mockResolvedValue({
    log: silentLogger,
    store: { async identity() {}, async joinToken() {}, spec: async () => ({}) },
    services: { close },
    lock: { release },
  } as never);
  const start = vi
    .spyOn(agents, 'startAgent')
    .mockResolvedValue({ close, unenrolled: new Promise(() => {}) } as never);
  const deliver = (signal: string) => once.mock.calls.find(([name]) => name === signal)![1]();
  return { state, start, deliver };
}

test.each(['SIGTERM', 'SIGINT'])(
  'the state directory stays locked until %s has stopped the agent',
  async (signal) => {
    const { state, deliver } = setUp();
    const running = runAgent({} as never);
    await nextTurn();
    expect(state).toEqual({ isActive: true, isLocked: true });
    deliver(signal);
    await running;
    expect(state).toEqual({ isActive: false, isLocked: false });
  },
);

test('an agent that fails to start stops supervising etcd, then releases the lock', async () => {
  const { state, start } = setUp();
  start.mockRejectedValue(new Error('damaged state'));
  await expect(runAgent({} as never)).rejects.toThrow('damaged state');
  expect(state).toEqual({ isActive: false, isLocked: false });
});

test('the agent does not start with an invalid configuration', async () => {
  setUp().start.mockRejectedValue(new Error('it started'));
  const problems = [{ where: '', path: 'serviceManager', message: 'invalid' }];
  vi.mocked(configs.readDaemonConfig).mockReturnValue({ config: {} as never, problems });
  await expect(runAgent({} as never)).rejects.toThrow(configs.ConfigError);
});
