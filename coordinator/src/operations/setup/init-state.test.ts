import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { silentContext } from '../../base/context.js';
import * as authority from '../../store/ca/authority.js';
import { threeNodeTopology } from '../../testing/topologies.js';
import { initStateDirectory } from './init-state.js';

it('a failed init leaves the directory unlocked and incomplete, and a finished one is never repeated', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'init-state-'));
  const create = vi
    .spyOn(authority, 'createAuthorities')
    .mockRejectedValueOnce(new Error('disk full'))
    .mockResolvedValue();
  onTestFinished(() => {
    create.mockRestore();
    rmSync(directory, { recursive: true });
  });
  writeFileSync(join(directory, 'c.yaml'), threeNodeTopology);
  const init = () => initStateDirectory(silentContext(join(directory, 'state')), join(directory, 'c.yaml'));
  await expect(init()).rejects.toThrow('disk full');
  expect(existsSync(join(directory, 'state', 'cluster.yaml'))).toBe(false);
  await init();
  await expect(init()).rejects.toThrow('is not an empty directory');
});

it('refuses a retention of minutes that probably means months, before it creates anything', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'init-state-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'c.yaml');
  writeFileSync(file, `${threeNodeTopology}snapshots: { every: 1m, maxAge: 3m }\n`);
  await expect(initStateDirectory(silentContext(join(directory, 'state')), file)).rejects.toMatchObject({
    parts: { where: [expect.stringMatching(/use 91d; for minutes, use 180s$/)] },
  });
  expect(existsSync(join(directory, 'state'))).toBe(false);
});
