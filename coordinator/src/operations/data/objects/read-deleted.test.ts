import { encodeMessage, encodeSegment } from '@etcd-agent/etcd';
import { expect, it, vi } from 'vitest';
import { certifiedCluster } from '../../../testing/certified-cluster.js';
import { FakeKeyspace } from '../../../testing/fake-keyspace.js';
import { temporaryFile } from '../../../testing/referenced-files.js';
import { currentHistoryId } from '../../backup/history/resolve-recovery-target.js';
import * as snapshots from '../../backup/snapshots/sources/snapshot-source.js';
import { readDeletedObjects } from './read-deleted.js';

const keyOf = (name: string) => `/registry/deployments/shop/${name}`;
const nameOf = (name: string) => `deployment.apps/shop/${name}`;
const value = JSON.stringify({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { uid: 'uid' } });
const web = encodeMessage(keyOf('web'), value, nameOf('web'), 1n);
const child = encodeMessage(keyOf('child'), value, nameOf('web'), 0n, 1n);
const db = encodeMessage(keyOf('db'), value, nameOf('db'), 1n);
const withoutValue = encodeMessage(keyOf('old'), '', nameOf('db'));

/** The agents have `objects` as the deletion from revision 5 to 8 of the current history. */
async function setUp(objects: Uint8Array[], historyAfter: number | null = null) {
  const { context, cluster, nodes } = await certifiedCluster();
  const entries = objects.map((data, at) => ({ index: at + 1, data }));
  const segment = encodeSegment({ history: '', after: 0, last: 9, samples: [], entries });
  const head = Buffer.alloc(4);
  head.writeUInt32BE(segment.length);
  const file = temporaryFile(Buffer.concat([head, segment]));
  vi.spyOn(snapshots, 'withTemporarySnapshot').mockImplementation((_context, _name, _hosted, use) =>
    use(file),
  );
  const history = await currentHistoryId(cluster);
  for (const { handlers } of nodes)
    handlers['history.deletedObjects'] = (params) => {
      expect(params).toEqual({ history, registry: '/registry/', first: 5, last: 8 });
      return { historyAfter };
    };
  const request = {
    cluster,
    root: '/registry/',
    deleted: { revision: '5', lastRevision: '8' },
    keyClient: new FakeKeyspace({}).keyClient,
    spool: { store: () => 0 },
  };
  return (only: string[] = [], from?: string, overrides = {}) =>
    readDeletedObjects(context, { ...request, only, from, ...overrides } as never);
}

it('selects all objects that have a value, as of the revision before the deletion', async () => {
  const read = await setUp([web, child, withoutValue], 4);
  expect(await read()).toMatchObject({
    objects: [
      { key: keyOf('web'), relation: 'root', hasLease: false },
      { key: keyOf('child'), relation: 'dependent', hasLease: true },
    ],
    unavailable: [keyOf('old')],
    sourceRevision: '4',
  });
});

it.each([
  [[nameOf('web')], ['web', 'child']],
  [['deployment/shop/db'], ['db']],
  [[keyOf('child')], ['child']],
  [
    [nameOf('web'), nameOf('child')],
    ['web', 'child'],
  ],
])('--only %j selects %j', async (only, names) => {
  const read = await setUp([web, child, db]);
  expect((await read(only)).objects.map(({ key }) => key)).toEqual(names.map(keyOf));
});

it('refuses a partial name, and a snapshot that no archive continues', async () => {
  const read = await setUp([web]);
  await expect(read([nameOf('we')])).rejects.toThrow('not part of this deletion');
  await expect(read([], 'latest')).rejects.toThrow('no reachable agent has an archived log');
});

it.each<[string, Uint8Array[], number | null, string]>([
  ['has no objects', [], null, 'no deletion of a Kubernetes object'],
  ['began before the history', [web], 5, 'no agent could read'],
  ['has no values', [withoutValue], null, 'no agent could read'],
  ['includes a key outside the registry', [web, encodeMessage('/other', value)], null, 'no agent could read'],
])('refuses a deletion that %s', async (_, objects, historyAfter, message) => {
  const read = await setUp(objects, historyAfter);
  await expect(read()).rejects.toThrow(message);
});

it('restores unrelated turnover only by name', async () => {
  const read = await setUp([web, encodeMessage(keyOf('ci'), value, nameOf('ci'), 1n, 0n, 1n)]);
  expect((await read()).objects).toMatchObject([{ name: 'web' }]);
  expect((await read([nameOf('ci')])).objects).toMatchObject([{ name: 'ci' }]);
});
