import { existsSync, rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { journal as repair } from '../heal/plan/testdata/observed-states.js';
import type { AgentHost } from '../host/agent-host.js';
import { readTakeoverJournal } from './journal.js';
import { boundUnitProblem, rollBackTakeover, takeoverRollbackBlocker } from './roll-back-takeover.js';
import type { FakeHost } from './testing/fake-host.js';
import { bareHost, emptyJournal, fakeHost, units } from './testing/layouts.js';

const dropIn = { [`${units}/etcd.service.d/zz-etcd-agent.conf`]: '' };

test.each<[string, (fake: FakeHost, host: AgentHost) => unknown]>([
  ['is being repaired', (_, host) => host.heal.saveJournal(repair())],
  ['has no WAL', (fake) => rmSync(fake.walDir, { recursive: true })],
  ['has no database', (fake) => rmSync(fake.path('data/member/snap/db'))],
  [
    'has replaced the WAL',
    (fake, { files }) => files.makeDirectory(fake.path('data/member/wal'), { mode: 0o700 }),
  ],
])('the previous etcd is not started if the stopped member %s', async (reason, change) => {
  const fake = fakeHost({ launcher: 'etcd3.service', walDir: 'wal-disk', files: dropIn });
  const { host, system } = fake.agent();
  host.services.stop = async () => {
    await change(fake, host);
    fake.running = undefined;
  };
  await expect(rollBackTakeover(host, system, emptyJournal(fake))).rejects.toThrow(reason);
  expect([fake.running, (await readTakeoverJournal(host))?.stage]).toEqual([undefined, 'undoing']);
});

test("another cluster's WAL blocks a rollback, unless the agent's start conditions stay in effect", async () => {
  const { fake, host, system } = bareHost();
  const journal = { ...emptyJournal(fake), clusterId: 'a'.repeat(16) };
  expect(await takeoverRollbackBlocker(host, system, journal)).toContain('has no WAL');
  expect(await takeoverRollbackBlocker(host, system, { ...journal, wasManaged: true })).toBeUndefined();
  await host.heal.saveJournal(repair());
  expect(await takeoverRollbackBlocker(host, system, { ...journal, wasManaged: true })).toContain('repaired');
});

test("a repeated rollback deletes the agent's credentials and state without interrupting the previous etcd", async () => {
  const leftovers = [
    'agent/keys/etcd-key.pem',
    'agent/certificates/etcd.pem',
    'run/cleared',
    `${units}/etcd.service.d/etcd-agent.sh`,
  ];
  const fake = fakeHost({
    launcher: 'etcd.service',
    files: Object.fromEntries(leftovers.map((name) => [name, ''])),
  });
  const { host, system } = fake.agent();
  await host.heal.change((state) => ({ ...state, fencedBy: 2 }));
  fake.onChange = () => expect(fake.running).toBe('previous');
  await rollBackTakeover(host, system, emptyJournal(fake, 'undoing'));
  expect(leftovers.filter((name) => existsSync(fake.path(name)))).toEqual([]);
  expect((await host.heal.read()).fencedBy).toBeUndefined();
});

test('the journal is kept if the previous unit fails to start after systemd has reloaded it', async () => {
  const { fake, host, system } = bareHost();
  system.reload = async () => {
    fake.running = 'agent';
  };
  await expect(rollBackTakeover(host, system, emptyJournal(fake))).rejects.toThrow('two etcds');
  expect(await readTakeoverJournal(host)).toMatchObject({ stage: 'undoing' });
});

test.each([
  ['etcd3.service', 'taken', true],
  ['etcd3.service', 'undoing', false],
  ['etcd.service', 'taken', false],
] as const)('a bound unit blocks a return to %s in stage %s: %s', async (launcher, stage, isBlocked) => {
  const journal = { launcher: { kind: 'unit', name: launcher }, stage };
  const host = { dependents: { bound: async () => ['patroni.service'] } };
  expect((await boundUnitProblem(host as never, journal as never)) !== undefined).toBe(isBlocked);
});

test("without systemd, the agent's etcd is stopped before the previous one starts", async () => {
  const { fake, host, system } = bareHost();
  fake.running = 'agent';
  await rollBackTakeover(host, { ...system, unitDirectory: undefined }, emptyJournal(fake));
  expect(fake.running).toBe('previous');
});

test.each([
  ['etcd.service', 1],
  ['etcd3.service', 0],
])('after a return to %s, %i dependent units wait to be started', async (launcher, count) => {
  const fake = fakeHost({ launcher, files: {} });
  const { host, system } = fake.agent();
  const pending = new Set(['patroni.service']);
  Object.assign(host, { dependents: { forget: async () => pending.clear() } });
  await rollBackTakeover(host, system, emptyJournal(fake));
  expect(pending.size).toBe(count);
});

test('a WAL on another device counts as replaced, even with the same inode number', async () => {
  const fake = fakeHost({ launcher: 'etcd3.service', walDir: 'wal-disk', files: {} });
  const { host, system } = fake.agent();
  const { stat } = host.files;
  host.files.stat = async (path) =>
    path === fake.path('data/member/wal') ? Object.assign(await stat(fake.walDir), { dev: -1 }) : stat(path);
  expect(await takeoverRollbackBlocker(host, system, emptyJournal(fake))).toContain('replaced the WAL');
});
