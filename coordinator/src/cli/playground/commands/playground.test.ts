import { existsSync } from 'node:fs';
import { afterEach, expect, it, vi } from 'vitest';
import * as suggestedCommandsModule from '../../../base/advice/suggested-commands.js';
import { silentContext } from '../../../base/context.js';
import { testDirectory } from '../../../testing/certified-cluster.js';
import type { CliOptions } from '../../definitions/index.js';
import * as etcdBinaryModule from '../etcd-binary.js';
import * as interruptionModule from '../interruption.js';
import { playgroundPaths, writePlaygroundMarker } from '../layout.js';
import * as lifecycle from '../playground.js';
import { playgroundUpHandler } from './playground.js';

afterEach(() => vi.restoreAllMocks());

it.skipIf(process.platform !== 'linux').each([
  ['removes a new playground', false, false],
  ['keeps an existing playground', true, false],
  ['keeps a detached playground', false, true],
])('an interrupted start %s', async (_, existed, detach) => {
  const at = playgroundPaths(testDirectory());
  const create = () =>
    writePlaygroundMarker(at, {
      apiVersion: 'etcd-agent/v1',
      kind: 'Playground',
      createdAt: '2026-01-01T00:00:00Z',
      etcd: 'etcd',
      nodes: [],
    });
  if (existed) await create();
  vi.spyOn(suggestedCommandsModule, 'setStateFlag').mockReturnValue();
  vi.spyOn(interruptionModule, 'waitUntilSettled').mockResolvedValue();
  vi.spyOn(etcdBinaryModule, 'findTrustedEtcd').mockResolvedValue('etcd');
  vi.spyOn(interruptionModule, 'trapInterruptSignals').mockReturnValue({
    signal: AbortSignal.abort(),
    happened: new Promise(() => {}),
  });
  vi.spyOn(lifecycle, 'startPlayground').mockImplementation(async () => {
    await create();
    throw new Error('aborted');
  });
  await expect(
    playgroundUpHandler(silentContext('unused'), {
      dir: at.dir,
      nodes: 1,
      detach,
    } as CliOptions<'playground up'>),
  ).rejects.toThrow('interrupted');
  expect(existsSync(at.mark)).toBe(existed || detach);
});
