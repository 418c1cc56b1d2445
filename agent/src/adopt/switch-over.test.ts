import { existsSync, readdirSync, readFileSync, readlinkSync, renameSync, rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readTakeoverJournal, saveTakeoverJournal } from './journal.js';
import { rollBackTakeover } from './roll-back-takeover.js';
import { beginTakeover, maskOldFormatUnits, switchToManagedEtcd } from './switch-over.js';
import { etcdUser, type FakeHost } from './testing/fake-host.js';
import { emptyJournal, fakeHost, layouts, take, units } from './testing/layouts.js';

const ownUnit = layouts['etcd.service with a YAML etcd.conf and drop-ins'];
const otherUnit = layouts['another unit with a separate WAL, next to a masked etcd.service'];
const previousOf = ({ launcher, walDir }: FakeHost) => ({ pid: 7, launcher, walDir });

test.each(Object.entries(layouts))(
  '%s can start only with its original files, during a takeover and its rollback',
  async (_, layout) => {
    const fake = fakeHost(layout);
    const original = fake.footprint();
    let couldStart = true;
    fake.onChange = () => {
      const canStart = fake.mayPreviousStart();
      if (canStart !== couldStart) {
        const expected = Object.entries(original).filter(([path]) => !path.endsWith('etcd.yaml'));
        expect(fake.footprint()).toMatchObject(Object.fromEntries(expected));
        const { stage } = JSON.parse(readFileSync(fake.path('agent/adoption/journal.json'), 'utf8'));
        expect(stage).toBe(canStart ? 'undoing' : 'switching');
      }
      couldStart = canStart;
    };
    await take(fake);
    const { host, system } = fake.agent();
    expect([fake.running, fake.mayPreviousStart()]).toEqual(['agent', false]);
    expect(await host.store.dataDirRecord()).toMatchObject({ stage: 'begun' });
    expect(await host.files.stat(fake.walDir)).toMatchObject(etcdUser);
    expect(readFileSync(host.paths.etcdConf, 'utf8')).toContain('CLUSTER_STATE="existing"');
    expect(existsSync(fake.path(`${units}/etcd.service.d/override.conf`))).toBe(false);

    await rollBackTakeover(host, system, (await readTakeoverJournal(host))!);
    expect([fake.running, fake.footprint()]).toEqual(['previous', original]);
    expect([await host.store.spec(), existsSync(fake.path('agent/adoption'))]).toEqual([undefined, false]);
  },
);

test('nothing is changed if the previous etcd does not exit within 90 s', async () => {
  const fake = fakeHost(ownUnit);
  const original = fake.footprint();
  const { host, system } = fake.agent();
  let nowMs = 0;
  const sleep = async () => {
    nowMs += 10_000;
  };
  const switching = switchToManagedEtcd(
    { ...host, clock: { ...host.clock, monotonicMs: () => nowMs, sleep } },
    { ...system, isRunning: async () => true },
    previousOf(fake),
    fake.spec(),
    async () => {},
  );
  await expect(switching).rejects.toThrow('did not exit');
  expect([fake.footprint(), nowMs]).toEqual([original, 90_000]);
});

test('a takeover masks and disables the previous unit, unmasks etcd.service and protects a separate WAL', async () => {
  const fake = fakeHost(otherUnit);
  await take(fake);
  expect(readlinkSync(fake.path(`${units}.control/etcd3.service`))).toBe('/dev/null');
  expect(fake.isEnabled('etcd3.service')).toBe(false);
  expect(readFileSync(fake.path(`${units}/etcd.service`), 'utf8')).toBe('base');
  expect(readFileSync(fake.path('etc/etcd/etcd.pem'), 'utf8')).toBe('b');
  expect(readdirSync(fake.path('data/member/wal.tmp'))).toEqual(['README']);
});

test("a member that the agent already manages keeps the operator's unit file and drop-ins", async () => {
  const fake = fakeHost(ownUnit);
  await fake.agent().host.store.saveSpec(fake.spec());
  await take(fake);
  for (const name of ['etcd.service', 'etcd.service.d/override.conf'])
    expect(existsSync(fake.path(`${units}/${name}`))).toBe(true);
});

test('a second takeover keeps the backups of the first', async () => {
  const fake = fakeHost(ownUnit);
  const { host, system } = fake.agent();
  await beginTakeover(host, system, previousOf(fake), fake.spec());
  await beginTakeover(host, system, previousOf(fake), fake.spec());
  expect(readdirSync(host.paths.stateDir).filter((name) => name.startsWith('adoption'))).toHaveLength(2);
});

test('a missing mask is added only after a completed takeover, and a rollback removes it', async () => {
  const fake = fakeHost(otherUnit);
  const original = fake.footprint();
  const { host, system } = fake.agent();
  const masks = fake.path(`${units}.control`);
  const journal = await beginTakeover(host, system, previousOf(fake), fake.spec());
  await maskOldFormatUnits(host, system);
  expect(existsSync(masks)).toBe(false);
  const saved = journal.saved.filter(({ path }) => !path.startsWith(masks));
  for (const stage of ['finished', 'taken'] as const) {
    rmSync(masks, { recursive: true, force: true });
    await saveTakeoverJournal(host, { ...journal, saved, stage });
    await maskOldFormatUnits(host, system);
    expect(readdirSync(masks)).toEqual(['etcd3.service']);
  }
  await rollBackTakeover(host, system, (await readTakeoverJournal(host))!);
  expect(fake.footprint()).toEqual(original);
});

test.each([
  ['a conflicting drop-in', ownUnit],
  ['the mask of etcd.service', otherUnit],
  [
    'the previous unit',
    { launcher: 'etcd3.service', files: { [`${units}/alias.service`]: '->etcd3.service' } },
  ],
])('systemd is reloaded after a takeover has disabled %s', async (_, layout) => {
  const fake = fakeHost(layout);
  const { host, system } = fake.agent();
  const obsolete = () =>
    Object.values(fake.footprint((path) => path.startsWith(`${fake.units}/`))).filter((text) =>
      /ETCD_DATA_DIR|^\/dev\/null|^etcd3/.test(text),
    );
  let loaded = obsolete();
  expect(loaded).toHaveLength(1);
  system.reload = async () => {
    loaded = obsolete();
  };
  await switchToManagedEtcd(host, system, previousOf(fake), fake.spec(), async () => {});
  expect(loaded).toEqual([]);
});

test.each(['is missing', 'belongs to another unit', 'already lists the mask'])(
  'masking the unit of an earlier takeover does not change a current journal that %s',
  async (situation) => {
    const fake = fakeHost(otherUnit);
    const { host, system } = fake.agent();
    await saveTakeoverJournal(host, emptyJournal(fake, 'finished'));
    renameSync(fake.path('agent/adoption'), fake.path('agent/adoption-earlier'));
    if (situation === 'belongs to another unit')
      await saveTakeoverJournal(host, {
        ...emptyJournal(fake),
        launcher: { kind: 'unit', name: 'etcd.service' },
      });
    if (situation === 'already lists the mask')
      await beginTakeover(host, system, previousOf(fake), fake.spec());
    const before = await readTakeoverJournal(host);
    await maskOldFormatUnits(host, system);
    expect(readdirSync(fake.path(`${units}.control`))).toEqual(['etcd3.service']);
    expect(await readTakeoverJournal(host)).toEqual(before);
  },
);
