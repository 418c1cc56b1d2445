/** Destroys a loaded cluster, and measures the command that brings it back. */
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { LinkSpeed } from '../../support/coordinator-link.js';
import { waitFor } from '../../support/index.js';
import { mockSsh } from '../../support/mock-ssh.js';
import { killAndWait } from '../../support/process-table.js';
import { startS3FaultProxy } from '../../support/s3-fault-proxy.js';
import { credentialsText, startS3Server } from '../../support/s3-server.js';
import { etcdctl, listRecoveryWindows } from '../../worlds/history/archived-cluster.js';
import { type LoadedCluster, operationMsMax } from './loaded-cluster.js';
import { type MeasuredCommand, measureCommand } from './measured-command.js';

/** All members but one lose their data. */
export async function measureRecover(
  { cluster }: LoadedCluster,
  speed: LinkSpeed | undefined,
): Promise<MeasuredCommand> {
  for (const node of cluster.nodes.slice(1)) {
    await node.terminateAgent();
    await Promise.all(node.etcdPids().map(killAndWait));
    await rm(join(node.dataDir, 'member'), { recursive: true });
  }
  await cluster.startAgents();
  return measureCommand(cluster, ['recover', '--yes', '--confirm', cluster.name], { speed });
}

/** All hosts and the state directory are lost. The bucket has a snapshot and a short log, and its traffic counts. */
export async function measureRebuild(
  loaded: LoadedCluster,
  speed: LinkSpeed | undefined,
): Promise<MeasuredCommand> {
  const { cluster } = loaded;
  const server = await startS3Server();
  const front = await startS3FaultProxy(server.endpoint, { tls: true });
  try {
    const { bucket, prefix } = await server.createBucket();
    const recoveryFile = join(cluster.dir, 'recovery.txt');
    const s3 = {
      endpoint: front.endpoint,
      bucket,
      prefix,
      caFile: join(cluster.dir, 's3-ca.pem'),
      credentialsFile: join(cluster.dir, 's3.ini'),
      stateCredentialsFile: join(cluster.dir, 'state.ini'),
    };
    await writeFile(s3.caFile, front.ca);
    await writeFile(s3.credentialsFile, credentialsText(server.credentials.full), { mode: 0o600 });
    await writeFile(s3.stateCredentialsFile, credentialsText(server.credentials.admin), { mode: 0o600 });
    loaded.writeTopology({ snapshots: { every: '24h', keep: 1, continuous: true, s3 } });
    await loaded.run('backup', 'init', '-f', cluster.topologyFile, '--recovery-file', recoveryFile);
    await loaded.apply({});
    await waitForUpload(loaded, 0);
    await waitForUpload(loaded, (await etcdctl(cluster, 'put', '/later', 'in the log')).header.revision);
    await replaceHosts(loaded);
    const files = ['--recovery-file', recoveryFile, '--credentials-file', s3.stateCredentialsFile];
    const hosts = cluster.nodes.flatMap(({ name }) => ['--host', `${name}=${name}`]);
    return await measureCommand(
      cluster,
      ['rebuild', ...files, ...hosts, '--yes', '--confirm', cluster.name],
      {
        speed,
        env: mockSsh(cluster),
        otherPorts: [Number(new URL(front.endpoint).port)],
      },
    );
  } finally {
    await Promise.all([front.stop(), server.stop()]);
  }
}

async function waitForUpload({ cluster }: LoadedCluster, revision: number): Promise<void> {
  const isUploaded = async () =>
    (await listRecoveryWindows(cluster)).some(
      ({ where, current, until }) => where === 's3' && current && Number(until.revision) >= revision,
    );
  await waitFor('the backup in the bucket', isUploaded, 3 * operationMsMax, 3_000);
}

async function replaceHosts({ cluster }: LoadedCluster): Promise<void> {
  await cluster.killEverything();
  await rm(cluster.stateDir, { recursive: true });
  for (const node of cluster.nodes) {
    await rm(node.dir, { recursive: true, maxRetries: 5 });
    await mkdir(node.dir);
    node.configure({ logLevel: 'info' });
  }
  await cluster.startAgents();
}
