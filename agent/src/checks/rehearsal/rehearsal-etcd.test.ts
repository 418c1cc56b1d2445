import { readdirSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { parseEtcdVersion } from '@etcd-agent/etcd';
import { expect, test } from 'vitest';
import { bareHost } from '../../adopt/testing/layouts.js';
import {
  checkWithRehearsalEtcd,
  rehearseIfSpaceAllows,
  removeInterruptedRehearsals,
} from './rehearsal-etcd.js';

/** Starts two rehearsals that each occupy 128 MiB, and returns their results and the most that ran at once. */
async function rehearseTwice(freeMiB: number): Promise<{ kinds: string[]; concurrent: number }> {
  let running = 0;
  let concurrent = 0;
  const rehearse = () =>
    rehearseIfSpaceAllows(
      {
        files: { freeBytes: async () => (freeMiB - running * 128) * 1024 ** 2 },
        services: { kind: 'process' },
        paths: { runDir: '/run/etcd-agent', stateDir: '/var/lib/etcd-agent' },
      },
      async () => {
        concurrent = Math.max(concurrent, ++running);
        await nextTurn();
        running--;
        return { kind: 'served' };
      },
    );
  const results = await Promise.all([rehearse(), rehearse()]);
  return { kinds: results.map(({ kind }) => kind), concurrent };
}

test('two rehearsals run concurrently if the disk has space for both', async () => {
  expect(await rehearseTwice(1024)).toEqual({ kinds: ['served', 'served'], concurrent: 2 });
});

test('two rehearsals run in sequence if the disk has space for only one', async () => {
  expect(await rehearseTwice(300)).toEqual({ kinds: ['served', 'served'], concurrent: 1 });
});

test('rehearsals are skipped if the disk has no space for one', async () => {
  expect(await rehearseTwice(200)).toEqual({ kinds: ['skipped', 'skipped'], concurrent: 0 });
});

test('the cleanup at startup deletes only the directories of rehearsals', async () => {
  const { host } = bareHost({ 'run/etcd-rehearsal-1/key.pem': '', 'run/etcd/data': '' });
  await removeInterruptedRehearsals(Object.assign(host, { services: { kind: 'process' } }));
  expect(readdirSync(host.paths.runDir)).toEqual(['etcd']);
});

test('a rehearsal uses a private directory, and deletes only that one even if its check throws', async () => {
  const { fake, host, spec } = bareHost({ 'run/cleared': '' });
  const config = { ...host.config, etcdUser: '' };
  Object.assign(host, { config, services: { kind: 'process' }, chance: { uuid: () => '1' } });
  const candidate = {
    binary: fake.path('missing'),
    version: parseEtcdVersion('3.5.16')!,
    settings: spec.etcd,
  };
  const checking = checkWithRehearsalEtcd(host, candidate, async () => {
    expect(await host.files.stat(fake.path('run/etcd-rehearsal-1'))).toMatchObject({ mode: 0o700 });
    throw new Error('the check failed');
  });
  await expect(checking).rejects.toThrow('the check failed');
  expect(readdirSync(host.paths.runDir)).toEqual(['cleared']);
});
