/** A real S3 server: SeaweedFS on loopback. Start one per test file, and create a bucket per test. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Bucket, type Credentials, type S3Destination } from '@etcd-agent/offsite';
import { AwsClient } from 'aws4fetch';
import { type S3Tool, s3Packages, s3ToolBinary } from '../worlds/s3/binaries.js';
import { freePorts } from './ports.js';
import { waitFor } from './wait.js';

export const s3ToolsMissing = Object.keys(s3Packages).some(
  (name) => !existsSync(s3ToolBinary(name as S3Tool)),
);

export const ageBinary = () => s3ToolBinary('age');
export const rcloneBinary = () => s3ToolBinary('rclone');

/** SeaweedFS's `Write` includes deleting, so each bucket has a policy that denies it to the restricted identities. */
const allowedActions = {
  // The only identity whose write to a missing bucket creates the bucket.
  admin: ['Admin'],
  full: ['Read', 'Write', 'List'],
  writeOnly: ['Write'],
  noDelete: ['Read', 'Write', 'List'],
};

type Identity = keyof typeof allowedActions;

export interface S3Server {
  readonly endpoint: string;
  readonly pid: number;
  readonly credentials: Readonly<Record<Identity, Credentials>>;
  /** Creates an empty bucket. The destination has the prefix `backups`. */
  createBucket(): Promise<S3Destination>;
  stop(): Promise<void>;
}

/** Buckets are also served as `BUCKET.s3.test`, a name that only `startConnectProxy` resolves. */
export const virtualHostDomain = 's3.test';

export async function startS3Server(): Promise<S3Server> {
  const dir = mkdtempSync(join(tmpdir(), 'etcd-agent-s3-'));
  const identity = (name: Identity) => ({
    accessKeyId: `AKIA${name.toUpperCase()}`,
    secretAccessKey: randomUUID(),
  });
  const credentials = {
    admin: identity('admin'),
    full: identity('full'),
    writeOnly: identity('writeOnly'),
    noDelete: identity('noDelete'),
  };
  writeFileSync(join(dir, 's3.json'), JSON.stringify(accessConfig(credentials)));
  const portNames = ['s3', 'filer', 'master', 'volume'].flatMap((name) => [
    `${name}.port`,
    `${name}.port.grpc`,
  ]);
  const ports = await freePorts(portNames.length);
  const endpoint = `http://127.0.0.1:${ports[0]}`;
  const options = [
    ...['server', '-s3', '-ip=127.0.0.1', '-ip.bind=127.0.0.1', `-dir=${dir}`, '-master.telemetry=false'],
    ...portNames.map((name, index) => `-${name}=${ports[index]}`),
    ...['-s3.port.iceberg=0', `-s3.config=${dir}/s3.json`, `-s3.domainName=${virtualHostDomain}`],
    ...[`-s3.localSocket=${dir}/s3.sock`, `-filer.localSocket=${dir}/filer.sock`],
    ...['-master.peers=none', '-master.volumeSizeLimitMB=4096', '-volume.max=1000', '-volume.minFreeSpace=0'],
  ];
  // The server must not outlive a test process that is killed.
  const child = spawn(
    'setpriv',
    ['--pdeathsig', 'KILL', s3ToolBinary('weed'), `-logdir=${dir}`, ...options],
    {
      cwd: dir,
      env: { PATH: process.env.PATH, HOME: dir, TMPDIR: dir, WEED_MASTER_VOLUME_GROWTH_COPY_1: '1' },
      stdio: ['ignore', 'ignore', 'pipe'],
    },
  );
  let log = '';
  child.stderr.on('data', (chunk) => {
    log = `${log}${chunk}`.slice(-4_000);
  });
  const closed = once(child, 'close').catch(() => {});
  let bucketCount = 0;
  const server: S3Server = {
    endpoint,
    pid: child.pid as number,
    credentials,
    async createBucket() {
      bucketCount += 1;
      const bucket = `bucket-${bucketCount}`;
      await createBucket(endpoint, bucket, credentials.admin);
      return { endpoint, bucket, prefix: 'backups', region: 'us-east-1' };
    },
    async stop() {
      child.kill('SIGKILL');
      await closed;
      rmSync(dir, { recursive: true, force: true });
      // SeaweedFS has no option for the location of these sockets.
      for (const [index, name] of portNames.entries())
        rmSync(`/tmp/seaweedfs-${name.split('.')[0]}-grpc-${ports[index]}.sock`, { force: true });
    },
  };
  const isWritable = async () => {
    if (child.exitCode !== null) throw new Error(`exit code ${child.exitCode}`);
    const write = async () =>
      new Bucket(await server.createBucket(), credentials.full, { attempts: 1 }).put(
        'ready',
        Buffer.alloc(8_192),
      );
    const isListening = await fetch(`${endpoint}/status`).then(
      ({ ok }) => ok,
      () => false,
    );
    return (
      isListening &&
      write().then(
        () => true,
        () => false,
      )
    );
  };
  await waitFor('SeaweedFS accepts writes', isWritable, 120_000, 100).catch(async (error) => {
    await server.stop();
    throw new Error(`SeaweedFS did not start: ${error.message}\n${log}`);
  });
  return server;
}

export function credentialsText({
  accessKeyId,
  secretAccessKey,
  sessionToken,
  proxyAuth,
}: Credentials): string {
  return [
    '[default]',
    `aws_access_key_id = ${accessKeyId}`,
    `aws_secret_access_key = ${secretAccessKey}`,
    ...(sessionToken ? [`aws_session_token = ${sessionToken}`] : []),
    ...(proxyAuth ? [`proxy_auth = ${proxyAuth}`] : []),
    '',
  ].join('\n');
}

/** Defines the rclone remote `s3:` for this server, without a configuration file. */
export function rcloneEnvironment({ endpoint, credentials }: S3Server): Record<string, string> {
  return {
    RCLONE_CONFIG: '/dev/null',
    RCLONE_CONFIG_S3_TYPE: 's3',
    RCLONE_CONFIG_S3_PROVIDER: 'SeaweedFS',
    RCLONE_CONFIG_S3_ENDPOINT: endpoint,
    RCLONE_CONFIG_S3_ACCESS_KEY_ID: credentials.full.accessKeyId,
    RCLONE_CONFIG_S3_SECRET_ACCESS_KEY: credentials.full.secretAccessKey,
    RCLONE_CONFIG_S3_NO_CHECK_BUCKET: 'true',
  };
}

function accessConfig(credentials: S3Server['credentials']): object {
  return {
    identities: Object.entries(credentials).map(([name, { accessKeyId, secretAccessKey }]) => ({
      name,
      credentials: [{ accessKey: accessKeyId, secretKey: secretAccessKey }],
      actions: allowedActions[name as Identity],
    })),
  };
}

async function createBucket(endpoint: string, bucket: string, admin: Credentials): Promise<void> {
  const { accessKeyId, secretAccessKey } = admin;
  const client = new AwsClient({ accessKeyId, secretAccessKey, service: 's3', retries: 0 });
  const Statement = ['writeOnly', 'noDelete'].map((name) => ({
    Effect: 'Deny',
    Principal: `arn:aws:iam::*:user/${name}`,
    Action: ['s3:DeleteObject'],
    Resource: [`arn:aws:s3:::${bucket}/*`],
  }));
  const policy = JSON.stringify({ Version: '2012-10-17', Statement });
  for (const [query, body] of Object.entries({ '': '', '?policy': policy })) {
    const response = await client.fetch(`${endpoint}/${bucket}${query}`, { method: 'PUT', body });
    const text = await response.text();
    if (!response.ok) throw new Error(`cannot create ${bucket}: ${text}`);
  }
}
