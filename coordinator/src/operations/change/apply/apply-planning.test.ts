/** Tests the plans that `apply` derives from the state of a running cluster. */

import { beforeEach, expect, it } from 'vitest';
import { scheduleRevocationRestart } from '../../../cluster/revocation/open-connections.js';
import { etcdTuningOf } from '../../../store/topology/schema/etcd-settings.js';
import { ownIncarnationId } from '../../../testing/bootstrap-scenarios.js';
import { type RunningCluster, runningCluster, topologyOf } from '../../../testing/running-cluster.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import { applyChange } from './apply-change.js';
import type { ApplyRequest } from './plan/apply-facts.js';
import { describeApplySteps } from './plan/plan-apply.js';

let cluster: RunningCluster;
beforeEach(async () => {
  cluster = await runningCluster();
});

const base = threeNodeTopology;
const withEtcd = (settings: string) => `${base}etcd: { ${settings} }\n`;
const withN3 = (text: string) => text.replace('pki:', '  - { name: n3, address: 10.0.0.13 }\npki:');
const withCipher = (name: string) =>
  withEtcd(
    `options: { cipher-suites: [TLS_ECDHE_ECDSA_WITH_${name}, TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256] }`,
  );
const tuned = withEtcd('snapshotCount: 777');
const moved = base.replace('10.0.0.11', '10.0.0.21');
const withoutN2 = base.replace(/.*name: n2.*\n/, '');
const adopted = base.replace('pki: {', 'pki: { adopted: { trustPeerCa: true },');
const nothingPending = { settings: [], trust: false, program: false };

const store = (text: string) => cluster.state.write(text, 'cluster.yaml');
const loseHost = (name: string) => cluster.node(name).set({ isUp: false, isAgentUp: false });
const loseAgent = (name: string) => cluster.node(name).set({ isAgentUp: false });
const markReplaced = (node: string) => cluster.editRecord({ replaces: [{ node, memberId: 'f'.repeat(16) }] });
const markUpdated = (node: string) =>
  cluster.editRecord({ rollout: [{ node, settings: etcdTuningOf(topologyOf(base).topology) }] });

async function plan(text: string, given: Partial<ApplyRequest> = {}) {
  const remove = text === withoutN2 ? ['n2'] : [];
  const request = {
    file: 'c.yaml',
    remove,
    noRestart: false,
    canary: undefined,
    restartsPending: true,
    ...given,
  };
  const change = applyChange(cluster.context, request, async () => topologyOf(text), 'resume');
  return (await cluster.run({ ...change, rehearse: () => undefined }, { dryRun: true })).plan;
}

it.each<[string, string, Partial<ApplyRequest>, string]>([
  ['renames the cluster', base.replace('c1', 'c2'), {}, 'already belong to cluster c1'],
  ['adds a node and changes settings', withN3(tuned), {}, 'adds nodes and changes others'],
  ['adds a node and moves another', withN3(moved), {}, 'adds nodes and changes others'],
  [
    'gives a node the current address of another',
    moved.replace('10.0.0.12', '10.0.0.11'),
    {},
    'cannot share an address',
  ],
  ['moves a node without a restart', moved, { noRestart: true }, 'requires a restart'],
  ['removes a node that it lists', base, { remove: ['n2'] }, 'still listed'],
  ['removes an unknown node', base, { remove: ['n9'] }, 'no node n9'],
  ['names an unknown canary', tuned, { canary: { node: 'n9', soakMs: 1 } }, 'no node n9'],
  ['trusts a previous CA again', adopted, {}, 'only adopt take can set'],
])('a request that %s is refused', async (_, text, request, message) => {
  await expect(plan(text, request)).rejects.toThrow(message);
});

it.each<[string, string, () => unknown, string]>([
  ['a change during a reset', tuned, () => cluster.editRecord({ resetting: true }), 'reset is in progress'],
  [
    'a change during the restore of a lost cluster',
    tuned,
    () =>
      cluster.editRecord({
        completedAt: undefined,
        underWay: {
          id: ownIncarnationId,
          kind: 'restore',
          nodes: ['n0'],
          command: 'resume',
          snapshot: { sha256: 'a'.repeat(64), bytes: 1, bumpRevision: 0 },
        },
      }),
    'has not finished',
  ],
  ['a restart while an agent is down', tuned, () => loseAgent('n2'), 'n2'],
  ['a restart while a host is down', tuned, () => loseHost('n2'), 'cannot be reconfigured'],
  [
    'a switch to disjoint cipher suites',
    withCipher('AES_128_GCM_SHA256'),
    () => store(withCipher('AES_256_GCM_SHA384')),
    'none in common',
  ],
  [
    'a move that one etcd would not persist',
    moved,
    () => cluster.node('n2').set({ version: '3.5.19' }),
    'before 3.5.20',
  ],
  ['the move of an unreachable host', moved, () => [loseHost('n1'), markReplaced('n2')], 'must be reachable'],
  [
    'the move of a reinstalled host whose member responds',
    moved,
    () => [loseAgent('n1'), markReplaced('n1')],
    'must be reachable',
  ],
  [
    'a new node during an unfinished move',
    withN3(base),
    () => cluster.editRecord({ moving: [{ node: 'n1', clientURL: 'https://10.0.0.21:2379' }] }),
    'is unfinished',
  ],
  ['a removal without quorum', withoutN2, () => ['n1', 'n2'].map(loseHost), 'without a quorum'],
  ['a removal without an agent on a remaining voter', withoutN2, () => ['n0', 'n1'].map(loseAgent), 'n0'],
  ['dropping a CA during a removal', withoutN2, () => store(adopted), 'changes pki.adopted while'],
  [
    'dropping a CA while a node joins',
    base,
    () => [store(adopted), markReplaced('n1')],
    'changes pki.adopted while',
  ],
  [
    'dropping a CA during a move without quorum',
    moved,
    () => [store(adopted), cluster.setAll({ isUp: false })],
    'changes pki.adopted while',
  ],
])('%s is refused', async (_, text, arrange, message) => {
  await Promise.all([arrange()].flat());
  await expect(plan(text)).rejects.toThrow(message);
});

it.each<[string, string, () => unknown, string[]]>([
  ['a CA is dropped', base, () => store(adopted), ['n0', 'n1', 'n2']],
  [
    'n1 was rolled back',
    base,
    () => cluster.node('n1').set({ observation: { waiting: [{ rule: 'rolledBack', reason: '' }] } }),
    ['n1'],
  ],
  [
    'n1 has pending settings',
    base,
    () => cluster.node('n1').set({ pendingRestart: { ...nothingPending, settings: ['X'] } }),
    ['n1'],
  ],
  [
    'n1 has only a new binary',
    base,
    () => cluster.node('n1').set({ pendingRestart: { ...nothingPending, program: true } }),
    [],
  ],
  [
    'n1 went down during a rollout',
    base,
    () => [markUpdated('n1'), cluster.node('n1').set({ isUp: false })],
    ['n1'],
  ],
  [
    'n2 is down but was not part of the rollout',
    base,
    () => [markUpdated('n1'), cluster.node('n2').set({ isUp: false })],
    [],
  ],
  ['quorum and n2 are lost', tuned, () => [cluster.setAll({ isUp: false }), loseHost('n2')], ['n0', 'n1']],
])('if %s, only the affected members restart', async (_, text, arrange, restarts) => {
  await Promise.all([arrange()].flat());
  expect(await plan(text)).toMatchObject({ restarts });
});

it('a restart that was already pending is included only on request', async () => {
  cluster.node('n1').pendingRestart.trust = true;
  expect(await plan(base)).toMatchObject({ restarts: ['n1'] });
  expect(await plan(base, { restartsPending: false })).toMatchObject({ restarts: [] });
  expect(await plan(tuned, { restartsPending: false })).toMatchObject({ restarts: ['n0', 'n1', 'n2'] });
});

it("the removal of a lost host lists an earlier revocation's restart, which it finishes", async () => {
  loseHost('n2');
  const request = { file: 'c.yaml', remove: [], canary: undefined, restartsPending: true };
  const lastStep = async (text: string, noRestart = false) =>
    describeApplySteps(await plan(text), { ...request, noRestart }).at(-1);
  expect(await lastStep(withoutN2)).toMatch(/^revoke/);
  await scheduleRevocationRestart(cluster.state, ['n1', 'n2']);
  expect(await lastStep(withoutN2)).toMatch(/^restart n1 in turn/);
  expect(await lastStep(withoutN2, true)).toMatch(/^revoke/);
  expect(await lastStep(base)).toMatch(/^store/);
});

it('settings are not stored untested while an agent is down', async () => {
  loseAgent('n2');
  await expect(plan(tuned, { noRestart: true })).rejects.toThrow('n2');
});

it('a failed host is not bypassed during NOSPACE', async () => {
  loseHost('n2');
  cluster.raise('NOSPACE');
  await expect(plan(tuned)).rejects.toThrow('cannot be reconfigured');
});

it('a healthy member is neither removed nor revoked while another node has yet to join', async () => {
  await markReplaced('n1');
  expect(await plan(withoutN2)).toMatchObject({ leaving: ['n2'], removeLast: [], dropped: [] });
});

it('the cluster is rebuilt at new addresses only for a new peer URL, and only if every agent reports its member as down', async () => {
  cluster.setAll({ isUp: false });
  expect(await plan(moved)).toMatchObject({ kind: 'readdress' });
  expect(await plan(base.replace('10.0.0.11', '10.0.0.11, clientPort: 2479'))).toMatchObject({
    kind: 'live',
  });
  cluster.node('n0').set({ isUp: true, clientURL: 'blocked' });
  expect(await plan(moved)).toMatchObject({ kind: 'live' });
});

it('an http listener that is in use is closed only with --disconnect-clients', async () => {
  await cluster.editRecord({ moving: [{ node: 'n1', clientURL: 'http://10.0.0.11:2378' }] });
  const incoming = [
    {
      local: { address: '10.0.0.11', port: 2378 },
      remote: { address: '10.0.0.99', port: 5000 },
      isShared: false,
    },
  ];
  cluster.node('n1').handlers['etcd.plaintextConnections'] = () => ({ incoming, own: [] });
  await expect(plan(base)).rejects.toMatchObject({
    parts: { where: [expect.stringContaining('10.0.0.99')] },
  });
  expect(await plan(base, { disconnectClients: true })).toMatchObject({ restarts: ['n1'] });
});

it('an unreachable host is left out of a change only if quorum is lost', async () => {
  loseHost('n2');
  await expect(plan(tuned, { noRestart: true })).rejects.toThrow('n2');
});

it('a member restarts if its new settings were recorded but never reached its agent', async () => {
  await markUpdated('n1');
  cluster.node('n1').spec = topologyOf(tuned).topology as never;
  expect(await plan(base)).toMatchObject({ restarts: ['n1'] });
});
