import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { encodeJoinToken, type MemberSpec } from '@etcd-agent/protocol';
import { describe, expect, test } from 'vitest';
import { newIdentity, otherCa, testIdentity } from '../certificates/testing/test-pki.js';
import { journal } from '../heal/plan/testdata/observed-states.js';
import { recordDataDir } from '../member/data/data-dir.js';
import { fakeGate } from '../member/testing/fake-gate.js';
import { rpcHandlers } from './handlers.js';
import { fakeAgent, refused, restoreOperation } from './testing/fake-agent.js';

const otherId = 'a'.repeat(16);

/** The spec of a later bootstrap, or of a restore that replaces the clusters in `previousIds`. */
function successor(spec: MemberSpec, previousIds?: string[]): MemberSpec {
  const previous = previousIds?.map((clusterId) => ({ clusterId, bootstrapId: spec.cluster.bootstrapId }));
  const cluster = {
    ...spec.cluster,
    bootstrapId: randomUUID(),
    clusterId: otherId,
    ...(previous && { previous }),
  };
  return { ...spec, generation: spec.generation + 1, cluster };
}

describe('spec.apply', () => {
  test.each<[string, (spec: MemberSpec) => Partial<MemberSpec>, string]>([
    ['another node', () => ({ generation: 3, node: 'etcd1' }), 'refused'],
    ['another cluster', ({ cluster }) => ({ generation: 3, cluster: { ...cluster, name: 'd' } }), 'refused'],
    ['an older generation', () => ({ generation: 1 }), 'staleGeneration'],
    ['the same generation with other content', () => ({ unwanted: ['etcd1'] }), 'staleGeneration'],
    ['a new bootstrap while the old data exists', (spec) => successor(spec), 'refused'],
    ['a restore of another cluster', (spec) => successor(spec, ['b'.repeat(16)]), 'refused'],
  ])('keeps the stored spec if it receives one for %s', async (_, change, kind) => {
    const { host, call, live, spec: first } = fakeAgent();
    const spec = { ...first, generation: 2 };
    await host.store.saveSpec(spec);
    await expect(call('spec.apply', { spec: { ...spec, ...change(spec) } })).rejects.toMatchObject({ kind });
    expect([await host.store.spec(), live.spec]).toEqual([spec, undefined]);
  });

  test("refuses a new bootstrap over a repaired member's data, and accepts it once the data is gone", async () => {
    const { fake, host, call, spec } = fakeAgent();
    const member = { bootstrapId: spec.cluster.bootstrapId, memberId: spec.memberId };
    await host.store.saveSpec({ ...spec, memberId: otherId });
    await host.heal.change((state) => ({ ...state, member }));
    const next = successor(spec);
    await expect(call('spec.apply', { spec: next })).rejects.toMatchObject(refused);
    rmSync(fake.dataDir, { recursive: true });
    await call('spec.apply', { spec: next });
    expect(await host.store.spec()).toEqual(next);
  });

  test('accepts a restore of this cluster, and never configures its member as new', async () => {
    const { host, call, spec, live } = fakeAgent();
    await host.store.saveSpec(spec);
    const next = successor(spec, ['b'.repeat(16), spec.cluster.clusterId]);
    await call('spec.apply', { spec: next });
    expect(live).toMatchObject({ spec: next, isHealingSuspended: false });
    expect(readFileSync(host.paths.etcdConf, 'utf8')).toContain('CLUSTER_STATE="existing"');
    expect(await call('spec.apply', { spec: next })).toEqual({ changed: false });
  });

  test.each([
    ['has a WAL', 'existing', true, 'claimed'],
    ['has lost its WAL', 'existing', false, 'begun'],
    ['has never started', 'new', false, 'claimed'],
  ] as const)('configures a member that %s as %s', async (_, state, hasWal, stage) => {
    const { fake, host, call, spec } = fakeAgent();
    await recordDataDir(host, spec, stage);
    if (!hasWal) rmSync(fake.walDir, { recursive: true });
    await call('spec.apply', { spec });
    expect(readFileSync(host.paths.etcdConf, 'utf8')).toContain(`CLUSTER_STATE="${state}"`);
  });

  test.each([
    ['suspends healing on a new host', {}, true],
    ['leaves healing active on a reinstalled host', { replaces: otherId }, false],
  ])('%s', async (_, change, isSuspended) => {
    const { call, spec, live } = fakeAgent();
    await call('spec.apply', { spec: { ...spec, ...change } });
    expect(live.isHealingSuspended).toBe(isSuspended);
  });

  test("keeps etcd.conf during a repair, unless the repair is an earlier cluster's", async () => {
    const { host, call, spec } = fakeAgent();
    await host.heal.saveJournal(journal());
    await call('spec.apply', { spec });
    expect(existsSync(host.paths.etcdConf)).toBe(true);
    writeFileSync(host.paths.etcdConf, 'member list for the rejoin');
    await host.heal.saveJournal(journal({ bootstrapId: spec.cluster.bootstrapId }));
    await call('spec.apply', { spec: { ...spec, generation: 2 } });
    expect(readFileSync(host.paths.etcdConf, 'utf8')).toBe('member list for the rejoin');
  });

  test('saves the working settings for a rollback before any other change', async () => {
    const { fake, host, call, spec } = fakeAgent();
    await host.store.saveSpec(spec);
    await recordDataDir(host, spec, 'begun');
    fake.changesLeft = 1;
    const next = { ...spec, generation: 2, etcd: { ...spec.etcd, electionTimeout: 2_000 } };
    await expect(call('spec.apply', { spec: next })).rejects.toThrow('power cut');
    expect(await host.store.trial()).toMatchObject({ good: spec.etcd, stage: 'pending' });
  });
});

test("spec.restore stores no spec on a host that lacks the member's data", async () => {
  const { fake, host, call, spec } = fakeAgent();
  rmSync(fake.walDir, { recursive: true });
  await expect(call('spec.restore', { spec })).rejects.toMatchObject(refused);
  expect(await host.store.spec()).toBeUndefined();
});

test('spec.restore updates the trusted peers', async () => {
  const { host, call, spec, live } = fakeAgent();
  await host.store.saveSpec(spec);
  await call('spec.restore', { spec });
  expect(live.spec).toEqual(spec);
});

test.each(['etcd.start', 'etcd.quarantine'] as const)(
  '%s changes nothing during a restore',
  async (method) => {
    const { fake, host, call, spec } = fakeAgent();
    await host.store.saveSpec({ ...spec, hold: restoreOperation });
    await expect(call(method, spec.cluster)).rejects.toThrow('is in progress');
    expect([fake.running, existsSync(fake.walDir)]).toEqual([undefined, true]);
  },
);

test('etcd.start does not start etcd on a damaged database', async () => {
  const { fake, host, call, spec } = fakeAgent({
    healer: { gate: fakeGate(() => 'damaged') },
  });
  await host.store.saveSpec(spec);
  await expect(call('etcd.start', spec.cluster)).rejects.toThrow('damaged');
  expect(fake.running).toBeUndefined();
});

test.each([
  ['claimed', true],
  ['begun', false],
] as const)(
  "etcd.start frees etcd's ports (directory %s, healing suspended: %s)",
  async (stage, isSuspended) => {
    const ports = new Set([2379, 2380]);
    const { fake, host, call, spec, live } = fakeAgent({ preflight: { end: async () => ports.clear() } });
    await host.store.saveSpec(spec);
    await recordDataDir(host, spec, stage);
    await call('etcd.start', spec.cluster);
    expect([fake.running, ports.size, live.isHealingSuspended]).toEqual(['agent', 0, isSuspended]);
    expect(live.isStartReported).toBe(true);
  },
);

test.each([
  ['deletes the join token that enrolled the agent', testIdentity.tokenId, false],
  ['keeps an unused join token', randomUUID(), true],
])('agent.hello %s', async (_, id, isKept) => {
  const { host, call } = fakeAgent();
  const token = { id, cluster: 'c', node: 'etcd0', agentCaSha256: 'a'.repeat(64), secret: 'A'.repeat(22) };
  await host.store.saveJoinToken(encodeJoinToken({ ...token, expiresAt: '2099-01-01T00:00:00Z' }));
  await call('agent.hello', { coordinatorVersion: '1.0.0' });
  expect(existsSync(host.paths.joinToken)).toBe(isKept);
});

test('link.renew checks against the current identity, not the one from the start of the connection', async () => {
  const { host, call, live } = fakeAgent();
  const current = await newIdentity({ authority: otherCa });
  await host.store.saveIdentity(current);
  const outdated = { certificate: testIdentity.certificate, agentCa: testIdentity.agentCa };
  await expect(call('link.renew', outdated)).rejects.toMatchObject(refused);
  await call('link.renew', { certificate: current.certificate, agentCa: current.agentCa });
  expect(live.identity).toEqual(current);
});

test.each([
  'pki.request',
  'pki.replace',
  'pki.revoke',
  'pki.import',
  'link.renew',
  'link.request',
  'spec.apply',
  'spec.restore',
  'etcd.start',
  'etcd.restart',
  'etcd.trial',
  'etcd.quarantine',
  'operation.quarantine',
  'operation.putBack',
  'operation.useEtcd',
  'operation.start',
] as const)('%s does not access the host until it holds the mutex', async (method) => {
  const mutex = { run: () => Promise.reject(new Error('the mutex is locked')) };
  const context = { host: {}, reconciler: { mutex } };
  await expect(rpcHandlers[method]({} as never, context as never)).rejects.toThrow('the mutex is locked');
});
