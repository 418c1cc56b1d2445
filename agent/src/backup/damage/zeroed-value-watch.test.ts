import { writeFileSync } from 'node:fs';
import { boltFile, encodeMessage, zeroedRecordId, zeroedValueDigest } from '@etcd-agent/etcd';
import { expect, test } from 'vitest';
import { ZeroedValues } from '../../member/data/zeroed-values.js';
import { withZeroWarnings } from '../history/host-sources.js';
import { Snapshots } from '../snapshots/snapshots.js';
import { snapshotDiskItems } from '../space/inventory.js';
import { planDiskCleanup } from '../space/plan/plan-disk.js';
import { BackupNode } from '../testing/backup-node.js';
import { ZeroedValueWatch } from './zeroed-value-watch.js';

const maxAgeMs = 3_600_000;
/** Once a defragmentation has moved it, no check finds a zeroed tail. */
const zeroedTail = 'val\0\0';
const record = {
  revision: 2,
  key: 'key',
  storedKey: '61',
  digest: zeroedValueDigest(Buffer.from(zeroedTail)),
};

/** Stores one snapshot for each value. Undefined stands for a snapshot from before the write. */
async function setUp(...values: (string | undefined)[]) {
  const node = new BackupNode({ snapshots: { maxAgeMs } });
  const snapshots = new Snapshots(node.host);
  const store = await snapshots.store();
  const stored = values.map((value) => {
    const snapshot = node.addSnapshot();
    const keys = new Map(value === undefined ? [] : [['a', encodeMessage('key', 2n, 2n, 1n, value)]]);
    writeFileSync(
      store.pathOf(snapshot),
      boltFile(new Map([['key', keys]]), { pageBytes: 4096, perPage: 3, inlineMax: 3 }),
    );
    return snapshot;
  });
  const raised = new Set<string>();
  const startAgent = ({ isLogged = false, endpoints = [] as object[] } = {}) => {
    const healer = {
      zeroed: new ZeroedValues(node.host),
      lastAssessment: () => ({
        spec: node.spec,
        observation: { endpoints },
        observed: { localNode: {}, own: { kind: 'answers' } },
      }),
      conditions: { raise: (rule: string) => raised.add(rule), clear: (rule: string) => raised.delete(rule) },
      events: { record() {} },
      compareKeys() {},
    };
    const worker = { run: async () => (isLogged ? [zeroedRecordId(record)] : []) };
    return new ZeroedValueWatch(
      node.host,
      healer as never,
      snapshots,
      { isDiscarded: () => false },
      worker as never,
    );
  };
  return { node, store, stored, raised, startAgent };
}

test('a confirmation outlasts the WAL and the agent', async () => {
  const { store, startAgent } = await setUp(undefined, zeroedTail);
  await startAgent({ isLogged: true }).examine([record]);
  expect(await startAgent().examine([record])).toEqual([]);
  expect(await store.marks.cleanTimes()).toEqual([]);
});

test.each([
  ['that nothing can confirm is given up', undefined, []],
  ['that is known to be damaged is still reported', 'value', ['zeroedValue']],
])('after maxAge, a value %s, and its snapshot is released', async (_, earlier, expected) => {
  const { node, store, stored, raised, startAgent } = await setUp(earlier, zeroedTail, zeroedTail);
  await startAgent().examine([record]);
  expect([...raised]).toEqual(['zeroedValue']);
  expect(await store.marks.cleanTimes()).toEqual([stored[0]!.at]);
  node.nowMs += maxAgeMs + 1;
  await startAgent().examine([record]);
  expect([...raised]).toEqual(expected);
  expect(await store.marks.cleanTimes()).toEqual([]);
});

test('neither a defragmentation nor a client that writes the damage back ends the warning', async () => {
  const { stored, startAgent } = await setUp('value', zeroedTail);
  await startAgent({ isLogged: true }).examine([record]);
  expect(await startAgent().warningsOf(stored[0]!.sha256)).toEqual([]);
  expect(await startAgent().warningsOf(stored[1]!.sha256)).toEqual([
    'the value of key at revision 2 has a block of zeros',
  ]);
});

test('a saved snapshot keeps its warning if the member has lost the value meanwhile', async () => {
  const { raised, startAgent } = await setUp('value');
  const endpoints = [{ node: 'etcd0', status: {}, admin: { records: async () => ({ keys: [] }) } }];
  expect(await startAgent({ endpoints }).examine([record])).toEqual([record]);
  expect([...raised]).toEqual([]);
});

test('on a full disk, the last snapshot without the zeros gives way after the other history', async () => {
  const { node, store, stored, startAgent } = await setUp('value', 'value', zeroedTail, zeroedTail);
  const watch = startAgent();
  node.verdict = { kind: 'sound', warnings: [], zeroed: { count: 1, records: [record] } };
  await store.check(stored[3]!, node.host.database);
  await watch.settle();
  const items = await snapshotDiskItems(store, stored, 1_000, node.nowMs);
  const needs = { etcdBytes: 1e9, archiveBytes: 0, snapshotBytes: 0, isSnapshotStarting: false };
  expect(planDiskCleanup(0, items, needs).remove).toEqual([items[0], items[2], items[1]]);
});

test.each([
  ['open', [0, 1]],
  ['confirmed', [0, 0]],
])('a recovery doubts only the snapshots that have an unconfirmed value (%s)', async (state, counts) => {
  const { node, store, stored } = await setUp('value', zeroedTail);
  const bases = stored.map(({ name }) => ({ name, warnings: [] }));
  const checked = await withZeroWarnings(node.host, store, bases as never, [{ ...record, state }] as never);
  expect(checked.map(({ warnings }) => warnings.length)).toEqual(counts);
});
