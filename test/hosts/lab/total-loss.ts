/** Destroys a cluster that archives its log to a bucket. */
import { type Bucket, logPrefix } from '@etcd-agent/offsite';
import { expect } from 'vitest';
import { sleep } from '../../support/wait.js';
import type { ClientApplication } from './application.js';
import { waitMsMax } from './commands.js';
import type { LabHost } from './host.js';

const lossMsMax = 10_000;

/** Cuts the power of the cluster between two uploads of the log. Returns the writes that must survive. */
export async function simulateTotalLoss(
  hosts: readonly LabHost[],
  bucket: Bucket,
  application: ClientApplication,
  cluster = 'prod',
): Promise<string[]> {
  await application.waitForWrite(hosts[0]!);
  await sleep(lossMsMax);
  const countSegments = async () => (await bucket.list(logPrefix(bucket.destination, cluster))).length;
  const before = await countSegments();
  await expect.poll(countSegments, { timeout: waitMsMax, interval: 500 }).toBeGreaterThan(before + 1);
  await sleep(3_000);
  const keys = application.acknowledgedBefore(Date.now() - lossMsMax);
  await Promise.all(hosts.map((host) => host.powerCut()));
  expect(keys).not.toEqual([]);
  return keys;
}
