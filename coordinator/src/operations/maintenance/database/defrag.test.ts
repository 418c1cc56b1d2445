import { EtcdError } from '@etcd-agent/etcd';
import { Fault } from '@etcd-agent/protocol';
import { beforeEach, expect, it } from 'vitest';
import { type RunningCluster, runningCluster } from '../../../testing/running-cluster.js';
import { brokenConnection, type RunningNode } from '../../../testing/running-node.js';
import { defragChange } from './defrag.js';
import { guardDefragMethod } from './plan/defrag-rules.js';

let cluster: RunningCluster;
/** The nodes whose agents tolerate an unresponsive etcd. */
let announced: Set<string>;
let freeBytes: number;

beforeEach(async () => {
  cluster = await runningCluster();
  announced = new Set();
  freeBytes = 1e12;
  for (const node of cluster.nodes)
    node.handlers = {
      'defrag.announce'({ forMs }) {
        if (forMs > 0) announced.add(node.name);
        else announced.delete(node.name);
        return { freeBytes };
      },
      'defrag.offline'({ dryRun }) {
        if (dryRun) return { kind: 'possible' };
        cluster.history.push(`stop ${node.name}`);
        return { kind: 'done', afterBytes: 1 };
      },
    };
});

function defrag(given: Partial<Parameters<typeof defragChange>[1]> = {}, dryRun = false) {
  return cluster.run(
    defragChange(cluster.context, {
      nodes: ['n1'],
      force: false,
      allowDowntime: false,
      yes: false,
      dryRun,
      ...given,
    }),
    { dryRun },
  );
}

it('only a large member is stopped for defragmentation, the leader goes last, and a dry run changes nothing', async () => {
  cluster.node('n2').fileBytes = 1e9;
  await defrag({ nodes: [] }, true);
  await defrag({ nodes: [] });
  expect(cluster.history).toEqual(['defragment n1', 'stop n2', 'elect n1', 'defragment n0']);
  expect([...announced]).toEqual([]);
});

it.each<[string, string, Partial<RunningNode>]>([
  ['another member is down', 'n2', { isUp: false }],
  ['another agent is down', 'n2', { isAgentUp: false }],
])('if %s, a large member is not stopped, and its pause needs --allow-downtime', async (_, node, change) => {
  cluster.setAll({ fileBytes: 1e9 });
  cluster.node(node).set(change);
  const { parts } = await defrag({ yes: true }).catch((error) => error);
  expect(parts).toMatchObject({ exit: 'refused', next: expect.stringContaining('--allow-downtime') });
  expect(parts.what).toContain('nothing was changed');
  await defrag({ yes: true, allowDowntime: true });
  expect(cluster.history).toEqual(['defragment n1']);
});

it.each([
  [true, 'stop n1'],
  [false, 'defragment n1'],
])('if the agent declines to stop etcd (transient: %s), the result is: %s', async (isTransient, effect) => {
  const node = cluster.node('n1');
  const { handlers } = node;
  node.set({
    fileBytes: 1e9,
    handlers: { ...handlers, 'defrag.offline': () => ({ kind: 'declined', why: 'busy', isTransient }) },
  });
  cluster.afterSleep = () => node.set({ handlers });
  await defrag({ allowDowntime: true });
  expect(cluster.history).toEqual([effect]);
});

it('if the agent cannot stop etcd, the member is not paused without --allow-downtime', async () => {
  cluster.node('n1').fileBytes = 1e9;
  cluster.node('n1').handlers['defrag.offline'] = () => ({
    kind: 'declined',
    why: 'no etcdutl',
    isTransient: false,
  });
  await expect(defrag({ yes: true })).rejects.toThrow('can only be defragmented online');
  expect([...cluster.history, ...announced]).toEqual([]);
});

it('a member whose agent cannot check its database needs --force', () => {
  const method = { kind: 'online', why: undefined, hasAgent: false } as const;
  const guard = (force: boolean) =>
    guardDefragMethod({ node: 'n1', version: '3.5.30' } as never, method, {
      force,
      allowDowntime: true,
      endsOutage: false,
    });
  const parts = expect.objectContaining({ next: expect.stringContaining('--force') });
  expect(() => guard(false)).toThrow(expect.objectContaining({ parts }));
  expect(guard(true)).toContainEqual(expect.stringContaining('not checked for damage'));
});

it.each<[string, () => unknown, string]>([
  [
    'the disk is nearly full',
    () => {
      freeBytes = 1;
    },
    'free disk space',
  ],
  ['another member is down', () => cluster.node('n2').set({ isUp: false }), 'not safe'],
  [
    'the agent misses the announcement',
    () => cluster.node('n1').set({ handlers: { 'defrag.announce': brokenConnection } }),
    'n1',
  ],
  [
    'the offline attempt has an unknown result',
    () => {
      cluster.node('n1').fileBytes = 1e9;
      cluster.node('n1').handlers['defrag.offline'] = brokenConnection;
    },
    'n1',
  ],
])('a member is not defragmented if %s', async (_, arrange, message) => {
  arrange();
  await expect(defrag()).rejects.toThrow(message);
  expect([...cluster.history, ...announced]).toEqual([]);
});

it.each([
  ['the state directory is stale', { generation: 4 }],
  ['the connection to the agent fails unexpectedly', { isAgentUp: false }],
])('if %s, a member is defragmented only during NOSPACE', async (_, change) => {
  cluster.node('n1').set(change);
  await expect(defrag()).rejects.toThrow('nothing was changed');
  cluster.raise('NOSPACE');
  await defrag();
  expect(cluster.history).toEqual(['defragment n1']);
});

it.each([
  ['deadline', ['n1']],
  ['unreachable', []],
] as const)('after the error "%s", agents tolerate silence on %j', async (kind, nodes) => {
  cluster.etcd = { defragment: () => Promise.reject(new EtcdError(kind, 'n1', kind)) };
  await expect(defrag({ nodes: [] })).rejects.toThrow('n1 did not confirm');
  expect([...announced]).toEqual(nodes);
});

it.each([
  ['fails', { isUp: false }],
  ['starts a defective etcd release', { version: '3.5.2' }],
])('the command stops if the next member %s meanwhile', async (_, change) => {
  cluster.etcd = { defragment: async () => cluster.node('n2').set(change) };
  await expect(defrag({ nodes: ['n1', 'n2'] })).rejects.toThrow('members left to defragment: n2');
});

it('during NOSPACE, a failed member is skipped without --yes', async () => {
  cluster.raise('NOSPACE');
  cluster.node('n2').isUp = false;
  await defrag();
  expect(cluster.history).toEqual(['defragment n1']);
});

it('a large member is not stopped if a restart during NOSPACE could make the members diverge', async () => {
  cluster.raise('NOSPACE');
  cluster.setAll({ fileBytes: 1e9 });
  cluster.etcd = { isAuthEnabled: async () => true };
  await defrag();
  expect(cluster.history).toEqual(['defragment n1']);
});

it.each([
  ['defrag.announce', 1e6],
  ['defrag.offline', 1e9],
] as const)('if %s finds damage, no member is defragmented', async (method, fileBytes) => {
  cluster.setAll({ fileBytes });
  cluster.node('n1').handlers[method] = () =>
    Promise.reject<never>(new Fault('refused', 'the database is damaged'));
  await expect(defrag({ nodes: [] })).rejects.toThrow('n1 refused: the database is damaged');
  expect(cluster.history).toEqual([]);
});

it('warns that the database is not checked if its agent is down', async () => {
  cluster.raise('NOSPACE');
  cluster.node('n1').isAgentUp = false;
  const warnings = expect.arrayContaining([expect.stringContaining('not checked for damage')]);
  expect(await defrag()).toMatchObject({ result: [{ warnings }] });
});
