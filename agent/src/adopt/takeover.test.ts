import { readFileSync, readlinkSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Mutex } from '../host/mutex.js';
import { readWal } from '../member/data/data-dir.js';
import { isWalMisplaced } from '../member/data/move-wal.js';
import { walPathOf } from '../member/data/wal-links.js';
import { Adoption } from './adoption.js';
import { adoptionBackupPath, readTakeoverJournal, saveTakeoverJournal } from './journal.js';
import { etcdUser, type FakeHost, type FakeHostLayout, walSegmentName } from './testing/fake-host.js';
import { fakeHost, layouts, take, units } from './testing/layouts.js';

const loops = { mutex: new Mutex(), healer: { events: { record: async () => {} } } } as never;

function adoptionOf(fake: FakeHost): Adoption {
  const { host, system } = fake.agent();
  const adoption = new Adoption(host, system);
  // Retries would otherwise continue after the simulated power cut.
  adoption.close();
  return adoption;
}

async function cutPowerAfter(fake: FakeHost, changes: number, act: () => Promise<void>): Promise<boolean> {
  fake.changesLeft = changes;
  return act().then(
    () => false,
    (error: Error) => {
      expect(error.message).toBe('power cut');
      return true;
    },
  );
}

/** Boots the host and starts the agent. The previous etcd may start first only if all of its files are intact. */
async function expectPreviousAfterBoot(fake: FakeHost, original: Record<string, string>): Promise<void> {
  if (fake.boot()) expect(fake.footprint((path) => path in original)).toEqual(original);
  await adoptionOf(fake).recover();
  expect(fake.footprint()).toEqual(original);
  expect(fake.running).toBe('previous');
  expect(await fake.agent().host.store.spec()).toBeUndefined();
  expect((await adoptionOf(fake).status()).stage).toBe('none');
}

describe.each(Object.entries(layouts))(
  "the agent's takeover of an existing etcd that runs as %s",
  (_name, layout: FakeHostLayout) => {
    test('a power cut at any step of a takeover restores the previous etcd', async () => {
      let changes = 0;
      for (; ; changes++) {
        const fake = fakeHost(layout);
        const original = fake.footprint();
        if (!(await cutPowerAfter(fake, changes, () => take(fake)))) break;
        await expectPreviousAfterBoot(fake, original);
      }
      expect(changes).toBeGreaterThan(20);
    });

    test('undo restores every file and owner, even after a power cut at any step', async () => {
      // The first change records the undo. Until then, the node remains taken over.
      for (let changes = 1, isCut = true; isCut; changes++) {
        const fake = fakeHost(layout);
        const original = fake.footprint();
        await take(fake);
        isCut = await cutPowerAfter(fake, changes, () => adoptionOf(fake).undo(loops));
        if (!isCut) expect([fake.running, fake.footprint()]).toEqual(['previous', original]);
        await expectPreviousAfterBoot(fake, original);
      }
    });

    test('after a takeover, etcd runs on the same WAL and is started only by the agent, even after a reboot', async () => {
      const fake = fakeHost(layout);
      await take(fake);
      expect(fake.running).toBe('agent');
      expect(fake.boot()).toBe(false);
      await adoptionOf(fake).recover();
      const { files, store } = fake.agent().host;
      expect(await store.spec()).toBeDefined();
      expect(fake.isEnabled('etcd.service')).toBe(true);
      expect(await readWal(files, walPathOf(fake.dataDir))).toMatchObject({ kind: 'present' });
      expect(await files.stat(join(fake.walDir, walSegmentName))).toMatchObject(etcdUser);
      const walDir = layout.walDir && fake.path('wal-disk');
      expect(await isWalMisplaced(files, { dataDir: fake.dataDir, ...(walDir && { walDir }) })).toBe(false);
    });
  },
);

test('a takeover of an existing etcd moves aside only the systemd drop-ins that set etcd options', async () => {
  const fake = fakeHost(layouts['etcd.service with a YAML etcd.conf and drop-ins']);
  await take(fake);
  const names = await fake.agent().host.files.list(fake.path(`${units}/etcd.service.d`));
  expect(names.filter((name) => !name.includes('etcd-agent'))).toEqual(['priority.conf']);
});

test("if an older agent's takeover left the previous etcd unit unmasked, the agent masks it at startup and an undo unmasks it", async () => {
  const fake = fakeHost(layouts['another unit with a separate WAL, next to a masked etcd.service']);
  const original = fake.footprint();
  await take(fake);
  const { host } = fake.agent();
  const masks = fake.path(`${units}.control`);
  const journal = (await readTakeoverJournal(host))!;
  await saveTakeoverJournal(host, {
    ...journal,
    saved: journal.saved.filter(({ path }) => !path.startsWith(masks)),
  });
  rmSync(masks, { recursive: true });
  await adoptionOf(fake).recover();
  expect(readlinkSync(join(masks, 'etcd3.service'))).toBe('/dev/null');
  await adoptionOf(fake).undo(loops);
  expect([fake.running, fake.footprint()]).toEqual(['previous', original]);
});

test('undoing a takeover is refused if the WAL is missing, and the agent keeps managing etcd', async () => {
  const fake = fakeHost(layouts['a static pod']);
  await take(fake);
  rmSync(fake.walDir, { recursive: true });
  await expect(adoptionOf(fake).undo(loops)).rejects.toMatchObject({ kind: 'refused' });
  expect(await adoptionOf(fake).status()).toMatchObject({ stage: 'taken', undoProblem: expect.any(String) });
  expect(fake.boot()).toBe(false);
});

test('undoing a takeover is refused if a repair has since replaced the WAL on its separate disk', async () => {
  const fake = fakeHost(layouts['another unit with a separate WAL, next to a masked etcd.service']);
  await take(fake);
  const { files } = fake.agent().host;
  await files.makeDirectory(fake.path('wal-disk/new'), { mode: 0o700 });
  await files.writeLink(walPathOf(fake.dataDir), fake.path('wal-disk/new'));
  await expect(adoptionOf(fake).undo(loops)).rejects.toMatchObject({ kind: 'refused' });
});

test('after an interrupted undo of a takeover, the previous etcd does not start until its WAL disk is mounted', async () => {
  const fake = fakeHost(layouts['another unit with a separate WAL, next to a masked etcd.service']);
  const original = fake.footprint();
  await take(fake);
  await cutPowerAfter(fake, 1, () => adoptionOf(fake).undo(loops));
  renameSync(fake.path('wal-disk'), fake.path('unmounted'));
  fake.boot();
  await adoptionOf(fake).recover();
  expect([fake.running, fake.boot()]).toEqual([undefined, false]);
  renameSync(fake.path('unmounted'), fake.path('wal-disk'));
  await expectPreviousAfterBoot(fake, original);
});

test('finishing a takeover moves a static pod manifest that reappeared to the backup, and the takeover can no longer be undone', async () => {
  const fake = fakeHost(layouts['a static pod']);
  await take(fake);
  fake.boot();
  const manifest = fake.path('etc/manifests/etcd.yaml');
  writeFileSync(manifest, 'kind: Pod\n');
  await adoptionOf(fake).finish();
  expect(fake.boot()).toBe(false);
  expect(readFileSync(adoptionBackupPath(fake.agent().host, manifest), 'utf8')).toBe('kind: Pod\n');
  await expect(adoptionOf(fake).undo(loops)).rejects.toMatchObject({ kind: 'refused' });
});
