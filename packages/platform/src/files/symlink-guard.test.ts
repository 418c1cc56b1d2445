import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { needsRoot } from '../testing/prerequisites.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { chownAndSyncTree } from './fsync.js';
import { linuxFiles as files } from './linux-files.js';
import { isSafeLinkTarget, setSymlinkGuard, withSymlinkSafeEntry } from './symlink-guard.js';

const etcd = { uid: 4321, gid: 4321 };
const administratorUid = 1000;

const changes: Record<string, (link: string) => Promise<unknown>> = {
  'changing the owner and mode': (link) => files.setAccess(link, { mode: 0o700, owner: etcd }),
  'creating directories': (link) => files.makeDirectory(`${link}/a/b`, { mode: 0o700 }),
  'changing the owner of a tree': (link) => chownAndSyncTree(`${link}/member`, etcd),
  writing: (link) => files.writeAtomic(`${link}/member/db`, 'replaced', { mode: 0o600 }),
  appending: (link) => files.appendDurable(`${link}/member/db`, 'line'),
  linking: (link) => files.writeLink(`${link}/member/db`, '.'),
  'moving out': (link) => files.move(`${link}/member`, `${link}.moved`),
  'moving in': (link) => files.move(`${link}.staged`, `${link}/staged`),
  'deleting a file': (link) => files.remove(`${link}/member/db`),
  'deleting an empty directory': (link) => files.removeIfEmpty(`${link}/member/snap`),
  'deleting a tree': (link) => files.removeTree(`${link}/member`),
};

function layout(linkUid: number, targetUid: number): { link: string; target: string } {
  const directory = temporaryDirectory();
  const link = `${directory}/home/data`;
  const target = `${directory}/target`;
  fs.mkdirSync(`${link}.staged`, { recursive: true });
  fs.chownSync(`${directory}/home`, etcd.uid, etcd.gid);
  fs.mkdirSync(`${target}/member/snap`, { recursive: true });
  fs.writeFileSync(`${target}/member/db`, 'data');
  fs.chownSync(target, targetUid, 0);
  fs.symlinkSync('../target', link);
  fs.lchownSync(link, linkUid, 0);
  return { link, target };
}

function listing(path: string): string {
  return execFileSync('find', [path, '-printf', '%p %U %G %m %s\n'], { encoding: 'utf8' });
}

describe.runIf(process.platform === 'linux' && needsRoot())('as root', () => {
  beforeEach(() => setSymlinkGuard({ etcdUid: async () => etcd.uid, trustedDirectories: [] }));
  afterEach(() => setSymlinkGuard(undefined));

  describe.each(Object.entries(changes))('%s', (_name, change) => {
    it("is refused through etcd's symlink to root's directory", async () => {
      const { link, target } = layout(etcd.uid, 0);
      const before = listing(target);
      await expect(change(link)).rejects.toThrow(`chown -h root ${link}`);
      expect(listing(target)).toBe(before);
    });

    it.each([
      ["root's symlink", 0, 0],
      ["an administrator's symlink", administratorUid, 0],
      ["etcd's symlink to its own directory", etcd.uid, etcd.uid],
    ])('works through %s', async (_link, linkUid, targetUid) => {
      const { link, target } = layout(linkUid, targetUid);
      const before = listing(target);
      await change(link);
      expect(listing(target)).not.toBe(before);
    });
  });

  it("finds etcd's symlink behind root's symlink", async () => {
    const { link } = layout(etcd.uid, 0);
    fs.symlinkSync(link, `${link}.outer`);
    await expect(files.removeTree(`${link}.outer/member`)).rejects.toMatchObject({ path: link });
  });

  it('acts on the checked directory if a symlink replaces it after the check', async () => {
    const { link, target } = layout(etcd.uid, 0);
    await withSymlinkSafeEntry(`${link}.staged/new`, async (entry) => {
      fs.renameSync(`${link}.staged`, `${link}.old`);
      fs.renameSync(link, `${link}.staged`);
      fs.writeFileSync(entry, '');
    });
    expect(fs.readdirSync(target)).toEqual(['member']);
  });

  it("accepts a path from the text of etcd's symlink only if etcd owns it", async () => {
    const { link, target } = layout(etcd.uid, etcd.uid);
    expect(await isSafeLinkTarget(link, target)).toBe(true);
    expect(await isSafeLinkTarget(link, `${target}/member`)).toBe(false);
  });
});
