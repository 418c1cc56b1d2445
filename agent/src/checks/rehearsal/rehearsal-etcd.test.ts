import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { rehearseIfSpaceAllows } from './rehearsal-etcd.js';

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
