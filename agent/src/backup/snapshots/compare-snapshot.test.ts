import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { EtcdError } from '@etcd-agent/etcd';
import { linuxFiles } from '@etcd-agent/platform';
import { expect, onTestFinished, test, vi } from 'vitest';
import { compareSnapshot } from './compare-snapshot.js';

/**
 * Each letter is the data of one other member, of which the first leads. The snapshot has "A". A lowercase member's agent
 * does not respond, "-" is down, and "!" denies reads.
 */
async function compare(letters: string, incarnationId = 'current') {
  const nodes = [...letters].map((_, at) => String(at));
  const letterOf = (node: string) => letters[Number(node)] ?? 'A';
  const read = new Set<string>();
  const stateDir = mkdtempSync(join(tmpdir(), 'compare-snapshot-'));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  const host = {
    clock: { sleep: async () => {} },
    log: { info() {}, warn() {} },
    files: linuxFiles,
    paths: { stateDir },
    peers: {
      independence: ({ name }: { name: string }) =>
        /[A-Z]/.test(letterOf(name)) ? Promise.resolve(name) : Promise.reject(new Error('timeout')),
    },
    connectEtcd: async ({ endpoint }: { endpoint: string }) => ({
      async records() {
        read.add(endpoint);
        if (letterOf(endpoint) === '!')
          throw new EtcdError('permissionDenied', endpoint, 'permission denied');
        return {
          keys: [{ key: Buffer.from('key'), bytes: Buffer.from(letterOf(endpoint).toUpperCase()) }],
          count: 1,
        };
      },
      close() {},
    }),
  };
  const assessment = {
    spec: { node: 'local', cluster: { bootstrapId: 'current' }, agents: nodes.map((name) => ({ name })) },
    observation: {
      endpoints: nodes.map((node) => ({
        node,
        admin: { endpoint: node },
        status: { memberId: node, clusterId: 'c', leader: '0' },
      })),
    },
    observed: {
      localNode: { clusterId: 'c' },
      cluster: { kind: 'known', healthy: nodes.filter((node) => letterOf(node) !== '-') },
    },
  };
  const cluster = { assess: async () => assessment, credentials: {}, compareKeys: vi.fn() };
  const snapshot = { revision: '7', incarnationId, connection: { endpoint: 'snapshot' } };
  const { kind } = await compareSnapshot(host as never, cluster as never, snapshot as never);
  return { kind, read: [...read].sort(), comparesMembers: cluster.compareKeys.mock.calls.length > 0 };
}

test('a correct snapshot is compared with a follower only', async () => {
  expect(await compare('AA')).toEqual({ kind: 'matches', read: ['1', 'snapshot'], comparesMembers: false });
});

test('a wrong snapshot triggers a comparison of its member', async () => {
  expect(await compare('BB')).toMatchObject({ kind: 'wrong', comparesMembers: true });
});

test.each([
  ['the agent of one of the two differing members does not respond', 'Bb', 'undecided'],
  ['one member differs and the other is down', 'B-', 'undecided'],
  ['all other members are down', '--', 'notCompared'],
  ['the agent may not read the keys', '!!', 'notCompared'],
])('a snapshot is not wrong if %s', async (_, letters, kind) => {
  expect((await compare(letters)).kind).toBe(kind);
});

test('a snapshot is not compared with a cluster that was restored meanwhile', async () => {
  expect((await compare('BB', 'previous')).kind).toBe('notCompared');
});
