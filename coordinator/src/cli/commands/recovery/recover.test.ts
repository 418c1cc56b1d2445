import { expect, it } from 'vitest';
import { clusterWithoutQuorum } from '../../../operations/recovery/lost-quorum/testing/lost-quorum.js';
import { onEveryNode } from '../../../operations/recovery/testing/fake-cluster.js';
import { recoverHandler } from './recover.js';

it('starts a recovery only if it is confirmed, and never for --dry-run or --resume', async () => {
  const fake = await clusterWithoutQuorum();
  const flags = {
    giveUp: [],
    from: undefined,
    exact: false,
    timeoutMs: 100,
    dryRun: false,
    resume: false,
    yes: true,
    confirm: 'c1',
  };
  await expect(recoverHandler(fake.context, { ...flags, confirm: 'c2' })).rejects.toThrow('not the name');
  expect(fake.nodes[0].snapshotContents).toEqual([]);
  await recoverHandler(fake.context, { ...flags, dryRun: true });
  await recoverHandler(fake.context, { ...flags, resume: true });
  await expect(recoverHandler(fake.context, { ...flags, confirm: undefined })).rejects.toThrow(
    'nothing was changed',
  );
  expect(fake.quarantined).toEqual([]);
  await recoverHandler(fake.context, flags);
  expect(fake.running).toEqual(onEveryNode('etcd0 data'));
});
