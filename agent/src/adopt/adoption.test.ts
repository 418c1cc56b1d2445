import { existsSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { afterEach, expect, test, vi } from 'vitest';
import { authorizeNewCoordinator } from '../certificates/replaced-coordinator.js';
import { nodeCertificates, saveNodeKeys, testIdentity } from '../certificates/testing/test-pki.js';
import { Mutex } from '../host/mutex.js';
import { Adoption } from './adoption.js';
import * as binary from './binary.js';
import * as discovery from './check-takeover.js';
import {
  adoptionBackupPath,
  readTakeoverJournal,
  saveTakeoverJournal,
  type TakeoverJournal,
} from './journal.js';
import type { FakeHostLayout } from './testing/fake-host.js';
import { emptyJournal, fakeHost, layouts } from './testing/layouts.js';
import * as serving from './wait-until-serving.js';

afterEach(() => vi.restoreAllMocks());

const refused = { kind: 'refused' };

async function node(
  stage?: TakeoverJournal['stage'],
  layout: FakeHostLayout = { launcher: 'etcd3.service', files: {} },
) {
  const fake = fakeHost(layout);
  const { host, system } = fake.agent();
  const spec = fake.spec();
  const running = { wal: { clusterId: spec.cluster.clusterId } };
  vi.spyOn(discovery, 'findMember').mockResolvedValue({ ...fake, pid: 7, running } as never);
  vi.spyOn(binary, 'prepareBinary').mockResolvedValue();
  const serves = vi.spyOn(serving, 'waitUntilServing').mockResolvedValue();
  await saveNodeKeys(host);
  if (stage !== undefined) await saveTakeoverJournal(host, emptyJournal(fake, stage));
  const healer = {
    suspendedMs: 0,
    events: { record: async () => {} },
    suspendPolling(ms: number) {
      this.suspendedMs = ms;
      return () => Object.assign(this, { suspendedMs: 0 });
    },
  };
  const mutex = new Mutex();
  const loops = { mutex, healer, onStart() {} } as never;
  const retries: (() => void)[] = [];
  const sleep = () => new Promise<void>((resolve) => retries.push(resolve));
  const adoption = new Adoption({ ...host, clock: { ...host.clock, sleep } }, system);
  return {
    fake,
    host,
    spec,
    adoption,
    healer,
    mutex,
    serves,
    retries,
    take: () => adoption.take(spec, nodeCertificates, loops),
    undo: () => adoption.undo(loops),
    state: async () => [fake.running, (await readTakeoverJournal(host))?.stage],
  };
}

test('until etcd serves requests, a takeover stays unfinished and excludes healing and other requests', async () => {
  const { take, undo, state, serves, healer, adoption } = await node();
  serves.mockImplementation(async () => {
    expect(await adoption.status()).toMatchObject({ stage: 'switching', isBusy: true });
    expect(healer.suspendedMs).toBe(Number.POSITIVE_INFINITY);
    await expect(undo()).rejects.toMatchObject({ kind: 'busy' });
  });
  await take();
  expect([await state(), healer.suspendedMs]).toEqual([['agent', 'taken'], 0]);
  expect(await adoption.status()).toEqual({ stage: 'taken', isBusy: false, undoProblem: null });
});

test('the previous etcd is restored if the new one does not serve requests', async () => {
  const { fake, take, state, serves, healer } = await node();
  const original = fake.footprint();
  serves.mockRejectedValue(new Error('etcd exited'));
  await expect(take()).rejects.toThrow('etcd exited; the previous configuration was restored');
  expect([await state(), fake.footprint(), healer.suspendedMs]).toEqual([
    ['previous', undefined],
    original,
    0,
  ]);
});

test('a failed rollback is retried until the data is available again', async () => {
  const { fake, take, state, serves, retries } = await node();
  serves.mockImplementation(async () => {
    renameSync(fake.dataDir, fake.path('unmounted'));
    throw new Error('etcd exited');
  });
  await expect(take()).rejects.toThrow('retrying');
  const patiently = { interval: 5, timeout: 30_000 };
  retries.pop()!();
  await expect.poll(() => retries, patiently).toHaveLength(1);
  expect(await state()).toEqual([undefined, 'undoing']);
  renameSync(fake.path('unmounted'), fake.dataDir);
  retries.pop()!();
  await expect.poll(state, patiently).toEqual(['previous', undefined]);
});

test('neither a takeover nor its rollback stops etcd without the mutex', async () => {
  const { take, state, mutex } = await node();
  mutex.run = () => Promise.reject(new Error('the mutex is locked'));
  await expect(take()).rejects.toThrow('the mutex is locked');
  expect(await state()).toEqual(['previous', 'switching']);
});

test.each<[string, (each: Awaited<ReturnType<typeof node>>) => unknown]>([
  ['the cluster ID differs', ({ spec }) => Object.assign(spec.cluster, { clusterId: 'a'.repeat(16) })],
  [
    'the data directory differs',
    ({ fake, spec }) => Object.assign(spec.etcd, { dataDir: fake.path('other') }),
  ],
  ['the version differs', ({ spec }) => Object.assign(spec.etcd, { version: '3.6.0' })],
  ['the certificates are unusable', ({ host }) => rmSync(host.paths.keysDir, { recursive: true })],
  ['the agent already has a member', ({ host, spec }) => host.store.saveSpec(spec)],
  ['a rollback is unfinished', ({ host, fake }) => saveTakeoverJournal(host, emptyJournal(fake, 'undoing'))],
])('a takeover is refused before any change if %s', async (_, change) => {
  const each = await node();
  await change(each);
  each.fake.changesLeft = 0;
  await expect(each.take()).rejects.toMatchObject(refused);
});

test("a managed member's binary can be switched only by an authorized new coordinator", async () => {
  const { host, spec, adoption } = await node('finished');
  await host.store.saveSpec(spec);
  await host.store.saveIdentity(testIdentity);
  await expect(adoption.prepare(spec.memberId, '3.5.16')).rejects.toMatchObject(refused);
  await authorizeNewCoordinator(host, { agentCaSha256: '' } as never, spec);
  await expect(adoption.prepare(spec.memberId, '3.5.16')).resolves.toBeUndefined();
});

test.each([
  ['switching', ['previous', undefined]],
  ['undoing', ['previous', undefined]],
  ['taken', [undefined, 'taken']],
  ['finished', [undefined, 'finished']],
] as const)(
  'at startup, a takeover is rolled back only if it is incomplete (%s)',
  async (stage, expected) => {
    const { fake, adoption, state } = await node(stage);
    fake.running = undefined;
    await adoption.recover();
    expect(await state()).toEqual(expected);
  },
);

test('an undo changes nothing while the WAL is missing, and succeeds once it is back', async () => {
  const { fake, host, undo, state, adoption } = await node('taken');
  renameSync(fake.walDir, fake.path('moved'));
  await expect(undo()).rejects.toMatchObject(refused);
  expect(await adoption.status()).toMatchObject({ stage: 'taken', undoProblem: expect.any(String) });
  expect(readdirSync(host.paths.keysDir)).toHaveLength(2);
  renameSync(fake.path('moved'), fake.walDir);
  await undo();
  expect(await state()).toEqual(['previous', undefined]);
});

test('without a takeover, an undo deletes the keys only if the agent has no member', async () => {
  const { host, spec, undo } = await node();
  await host.store.saveSpec(spec);
  await undo();
  expect(readdirSync(host.paths.keysDir)).toHaveLength(2);
  await host.store.forgetMember();
  await undo();
  expect(readdirSync(host.paths.keysDir)).toEqual([]);
});

test.each(['switching', 'undoing'] as const)('a takeover cannot be finished in stage %s', async (stage) => {
  const { adoption, state } = await node(stage);
  await expect(adoption.finish()).rejects.toMatchObject(refused);
  expect(await state()).toEqual(['previous', stage]);
});

test('finishing is repeatable, moves a returned manifest to the backup and rules out an undo', async () => {
  const { fake, host, adoption, undo } = await node('taken', layouts['a static pod']);
  const manifest = fake.path('etc/manifests/etcd.yaml');
  await adoption.finish();
  await adoption.finish();
  expect([existsSync(manifest), readFileSync(adoptionBackupPath(host, manifest), 'utf8')]).toEqual([
    false,
    'kind: Pod\n',
  ]);
  await expect(undo()).rejects.toThrow('already finished');
});

test('the retries of a rollback continue after the journal was unreadable', async () => {
  const { fake, take, serves, retries, adoption } = await node();
  serves.mockImplementation(async () => {
    renameSync(fake.dataDir, fake.path('unmounted'));
    throw new Error('etcd exited');
  });
  await expect(take()).rejects.toThrow('retrying');
  adoption.recover = () => Promise.reject(new Error('EIO'));
  retries.pop()!();
  await expect.poll(() => retries).toHaveLength(1);
});
