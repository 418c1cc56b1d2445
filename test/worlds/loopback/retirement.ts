/** Observes a retired node as its operator would. */
import { readdirSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { expect } from 'vitest';
import { expectExit, type TestNode, waitFor } from '../../support/index.js';

export async function expectRetired(node: TestNode, by: string): Promise<void> {
  await waitFor(`${node.name} to retire`, () => !readdirSync(node.stateDir).includes('member-spec.json'));
  const status = await node.agentCommand(['status', '-o', 'json']);
  expectExit(status, 0);
  expect(JSON.parse(status.stdout)).toMatchObject({
    retired: { by },
    dataDir: { state: 'ours' },
    cluster: null,
    problems: [],
    next: [expect.stringContaining('coordinator apply')],
  });
  expect(node.etcdPids()).toEqual([]);
}

export function movedDataDirs({ dataDir }: TestNode): string[] {
  return readdirSync(dirname(dataDir)).filter((name) => name.startsWith(`${basename(dataDir)}.quarantine-`));
}
