import { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { encrypt, generateAgeIdentity } from '@etcd-agent/offsite';
import { linuxFiles } from '@etcd-agent/platform';
import { expect, it } from 'vitest';
import { localDisk } from '../../../../base/local-disk.js';
import { FakeCluster } from '../../../recovery/testing/fake-cluster.js';
import { replaceDuringTest, temporaryDirectory } from '../../../recovery/testing/test-state.js';
import { checkSnapshotFile } from '../snapshot-file.js';
import { withSnapshotArgument } from './resolve-snapshot.js';

it('a local file named latest is used only as ./latest', async () => {
  const { context, cluster } = await FakeCluster.create();
  // The state directory stands in for the working directory, which all tests of a worker share.
  replaceDuringTest(localDisk.files, { stat: (path) => linuxFiles.stat(resolve(context.stateDir, path)) });
  const find = (argument = 'latest') =>
    withSnapshotArgument(context, cluster, { argument }, async ({ name }) => name);
  await expect(find()).rejects.toThrow('snapshot');
  await cluster.state.write('data', 'latest');
  await expect(find()).rejects.toThrow('latest is ambiguous');
  expect(await find('./latest')).toBe(resolve('latest'));
});

it("a restore refuses latest while a node's backups are unreadable, but accepts a name", async () => {
  const { context, cluster, nodes } = await FakeCluster.create();
  const older = `${cluster.topology.name}-20250101T000000Z-rev1.snapshot.db`;
  nodes[0].store('older', { name: older, origin: 'scheduled', verified: {} as never });
  const workingFile = `etcd1:${nodes[1].store('copied').name}`;
  nodes[1].loseBackupMount();
  const find = (argument: string, replacesCluster = true) =>
    withSnapshotArgument(context, cluster, { argument, replacesCluster }, async ({ name }) => name);
  await expect(find('latest')).rejects.toMatchObject({
    parts: { exit: 'refused', where: [expect.stringContaining('the backups on etcd1 could not be read')] },
  });
  expect([await find(older), await find('latest', false), await find(workingFile)]).toEqual([
    `etcd0:${older}`,
    `etcd0:${older}`,
    workingFile,
  ]);
});

it('latest does not fall back from a newer snapshot with damaged metadata', async () => {
  const { context, cluster, nodes } = await FakeCluster.create();
  const nameOf = (day: number) => `${cluster.topology.name}-2025010${day}T000000Z-rev${day}.snapshot.db`;
  const find = (argument: string) =>
    withSnapshotArgument(context, cluster, { argument }, async ({ name }) => name);
  nodes[1].amend('snapshot.withoutMetadata', { names: [nameOf(1), nameOf(3)] });
  const explained = expect.stringContaining(`etcd1:${nameOf(3)}: its metadata is damaged or missing`);
  for (const argument of ['latest', nameOf(3)])
    await expect(find(argument)).rejects.toMatchObject({
      parts: { where: expect.arrayContaining([explained]) },
    });
  nodes[0].store('older', { name: nameOf(2), origin: 'scheduled', verified: {} as never });
  await expect(find('latest')).rejects.toMatchObject({ parts: { exit: 'refused', where: [explained] } });
  expect(await find(nameOf(2))).toBe(`etcd0:${nameOf(2)}`);
});

it('the advice for a compressed snapshot in an encrypted file names that file', async () => {
  const { context, cluster } = await FakeCluster.create();
  const { identity, recipient } = await generateAgeIdentity();
  const argument = join(temporaryDirectory(), 'a.db.gz.age');
  const recoveryFile = `${argument}.key`;
  await writeFile(recoveryFile, identity);
  await writeFile(argument, encrypt(Readable.from(gzipSync('snapshot')), [recipient]));
  const read = withSnapshotArgument(context, cluster, { argument, recoveryFile }, (source) =>
    source.withFile(checkSnapshotFile),
  );
  await expect(read).rejects.toMatchObject({
    parts: {
      what: `the plaintext of ${argument} is compressed with gzip`,
      next: expect.stringContaining(`age -d -i KEY_FILE ${argument}`),
    },
  });
});
