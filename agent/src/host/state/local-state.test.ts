import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import * as platform from '@etcd-agent/platform';
import { afterEach, expect, test, vi } from 'vitest';
import { FakeNode, writeFile } from '../../member/testing/fake-node.js';
import { stopSupervisedEtcd } from './local-state.js';

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

test("the configuration file selects the etcd to stop, regardless of the caller's environment", async () => {
  const { root, paths } = new FakeNode();
  const file = join(root, 'agent.yaml');
  writeFile(file, JSON.stringify({ stateDir: root, runDir: root }));
  for (const name of ['ETCD_AGENT_STATE_DIR', 'ETCD_AGENT_RUN_DIR']) vi.stubEnv(name, join(root, 'other'));
  let stopped: object | undefined;
  let stoppedAtClose: object | undefined;
  vi.spyOn(platform, 'openProcessServices').mockImplementation(async ({ stateFile }) => {
    const stop = async (deadlineMs: number) => {
      await nextTurn();
      stopped = { stateFile, deadlineMs };
    };
    const close = async () => {
      stoppedAtClose = stopped;
    };
    return { stop, close } as never;
  });
  await stopSupervisedEtcd(file, 5_000);
  expect(stoppedAtClose).toEqual({ stateFile: paths.processState, deadlineMs: 5_000 });
});
