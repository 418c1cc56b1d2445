import { readFileSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { authorizeNewCoordinator } from '../certificates/replaced-coordinator.js';
import { testIdentity } from '../certificates/testing/test-pki.js';
import { journal as repair } from '../heal/plan/testdata/observed-states.js';
import { readTakeoverJournal, saveTakeoverJournal } from './journal.js';
import { currentTakeover, managedMemberProblems } from './managed-member.js';
import { rollBackTakeover } from './roll-back-takeover.js';
import { beginTakeover } from './switch-over.js';
import { bareHost, emptyJournal, units } from './testing/layouts.js';

test("a rollback restarts etcd with the previous coordinator's spec, certificates and keys", async () => {
  const pems = { 'agent/keys/etcd-key.pem': 'old', 'agent/certificates/etcd.pem': 'old' };
  const { fake, host, system, spec } = bareHost({
    ...pems,
    [`${units}/etcd.service.d/zz-etcd-agent.conf`]: '',
  });
  await host.store.saveSpec(spec);
  const journal = await beginTakeover(host, system, { ...fake, pid: 7 }, spec);
  await host.store.saveSpec(fake.spec());
  const paths = Object.keys(pems).map((name) => fake.path(name));
  for (const path of paths) writeFileSync(path, 'new');
  fake.running = 'agent';

  fake.changesLeft = 2;
  await expect(rollBackTakeover(host, system, journal)).rejects.toThrow('power cut');
  expect([fake.running, (await readTakeoverJournal(host))?.stage]).toEqual([undefined, 'undoing']);
  fake.boot();
  await rollBackTakeover(host, system, journal);
  expect([fake.running, await host.store.spec(), await readTakeoverJournal(host)]).toEqual([
    'agent',
    spec,
    undefined,
  ]);
  expect(paths.map((path) => readFileSync(path, 'utf8'))).toEqual(['old', 'old']);
});

test.each([
  ['taken', undefined],
  ['finished', undefined],
  ['switching', 'switching'],
] as const)(
  'for a new coordinator, an earlier takeover in stage %s counts as %s',
  async (stage, expected) => {
    const { fake, host, spec } = bareHost();
    await host.store.saveSpec(spec);
    await host.store.saveIdentity(testIdentity);
    await saveTakeoverJournal(host, emptyJournal(fake, stage));
    expect((await currentTakeover(host))?.stage).toBe(stage);
    await authorizeNewCoordinator(host, { agentCaSha256: '' } as never, spec);
    expect((await currentTakeover(host))?.stage).toBe(expected);
  },
);

test('a member cannot move to a new coordinator during a restore or its own repair', async () => {
  const { host, spec } = bareHost();
  await host.heal.saveJournal(repair());
  expect(await managedMemberProblems(host, spec)).toEqual([]);
  expect(await managedMemberProblems(host, { ...spec, hold: { id: 'one' } as never })).toHaveLength(1);
  await host.heal.saveJournal(repair({ bootstrapId: spec.cluster.bootstrapId }));
  expect(await managedMemberProblems(host, spec)).toHaveLength(1);
});

test('a rollback starts etcd only after systemd has loaded the restored unit', async () => {
  const dropIn = `${units}/etcd.service.d/zz-etcd-agent.conf`;
  const { fake, host, system, spec } = bareHost({ [dropIn]: 'old' });
  await host.store.saveSpec(spec);
  const journal = await beginTakeover(host, system, { ...fake, pid: 7 }, spec);
  writeFileSync(fake.path(dropIn), 'new');
  const unit = { loaded: 'new', started: '' };
  system.reload = async () => {
    unit.loaded = await readFile(fake.path(dropIn), 'utf8');
  };
  host.services.start = async () => {
    unit.started = unit.loaded;
  };
  await rollBackTakeover(host, system, journal);
  expect(unit.started).toBe('old');
});
