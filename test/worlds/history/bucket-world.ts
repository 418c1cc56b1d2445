/** A cluster that uploads to SeaweedFS through a front that injects faults. */
import { writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parseSegmentName, type SegmentName } from '@etcd-agent/etcd';
import { Bucket, logPrefix } from '@etcd-agent/offsite';
import { startS3FaultProxy } from '../../support/s3-fault-proxy.js';
import { credentialsText, startS3Server } from '../../support/s3-server.js';
import { testCluster } from '../../support/test-cluster.js';
import { waitFor } from '../../support/wait.js';
import { putKey, waitForRecoveryWindows, waitMs } from './archived-cluster.js';

export type BucketWorld = Awaited<ReturnType<typeof bucketWorld>>;

/** Starts the S3 server. `bootstrap` starts the cluster. */
export async function bucketWorld(options?: Parameters<typeof testCluster>[0]) {
  const [s3, cluster] = await Promise.all([startS3Server(), testCluster(options)]);
  const [front, destination] = await Promise.all([
    startS3FaultProxy(s3.endpoint, { tls: true }),
    s3.createBucket(),
  ]);
  const bucket = new Bucket(destination, s3.credentials.full);
  const recoveryFile = join(cluster.dir, 'recovery.txt');
  const settings = {
    endpoint: front.endpoint,
    bucket: destination.bucket,
    prefix: destination.prefix,
    caFile: join(cluster.dir, 's3-ca.pem'),
    credentialsFile: join(cluster.dir, 's3.ini'),
    stateCredentialsFile: join(cluster.dir, 'state.ini'),
    keep: 2,
  };
  writeFileSync(settings.caFile, front.ca);
  writeFileSync(settings.credentialsFile, credentialsText(s3.credentials.full), { mode: 0o600 });
  writeFileSync(settings.stateCredentialsFile, credentialsText(s3.credentials.admin), { mode: 0o600 });
  const writeTopology = (continuous: boolean, dir?: string) => {
    const snapshots = { every: '6h', minFreeBytes: 0, continuous, dir, s3: settings };
    cluster.writeTopology(`${cluster.topologyText()}snapshots: ${JSON.stringify(snapshots)}\n`);
  };
  return {
    cluster,
    front,
    bucket,
    recoveryFile,
    agentKeyId: s3.credentials.full.accessKeyId,
    /** Changes take effect with the next `writeTopology`. */
    settings,
    writeTopology,
    async bootstrap({ continuous, dir }: { continuous: boolean; dir?: string }): Promise<void> {
      writeTopology(continuous, dir);
      await cluster.prepare();
      await cluster.must(['backup', 'init', '--recovery-file', recoveryFile]);
      await cluster.must(['bootstrap', '--yes']);
    },
    /** The segments in the bucket, in log order within each history. */
    async segments(): Promise<(SegmentName & { readonly key: string })[]> {
      return (await bucket.list(logPrefix(destination, cluster.name))).flatMap(({ key }) => {
        const name = parseSegmentName(basename(key), '.age');
        return name === undefined ? [] : [{ ...name, key }];
      });
    },
    /** Waits until the bucket has a snapshot of the current history. */
    async waitForBase(): Promise<void> {
      const hasBase = async () =>
        (await waitForRecoveryWindows(cluster)).some(({ where, current }) => where === 's3' && current);
      await waitFor('a snapshot in the bucket', hasBase, waitMs, 3_000);
    },
    async waitForUpload(revision: number): Promise<number> {
      const isUploaded = async () => (await this.segments()).some((each) => each.revision >= revision);
      await waitFor(`revision ${revision} in the bucket`, isUploaded, waitMs, 1_000);
      return revision;
    },
    /** Writes `/key`, and returns the revision once it is in the bucket. */
    async putAndUpload(value: string): Promise<number> {
      return this.waitForUpload(await putKey(cluster, '/key', value));
    },
    uploadCount: () => front.requests.filter((line) => /^PUT .*\/log\/.*\.age/.test(line)).length,
    close: () => Promise.all([cluster.close(), front.stop(), s3.stop()]),
  };
}
