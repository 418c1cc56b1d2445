/** The S3 client and the encryption, against SeaweedFS and the age and rclone programs. */
import { createHash, randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { inspect } from 'node:util';
import * as offsite from '@etcd-agent/offsite';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../support/ports.js';
import { describeOutcome, runProgram } from '../support/programs.js';
import { startConnectProxy, startS3FaultProxy } from '../support/s3-fault-proxy.js';
import {
  ageBinary,
  rcloneBinary,
  rcloneEnvironment,
  type S3Server,
  startS3Server,
  virtualHostDomain,
} from '../support/s3-server.js';
import { needs } from '../tools/needs.js';

const { Bucket, downloadSnapshot, listSnapshots, probeBucket, snapshotObjectKeys, uploadSnapshot } = offsite;
const small = Buffer.from('content');
const multipartBytes = 9 * 2 ** 20;

describe.runIf(needs('s3'))('the S3 client', () => {
  let s3: S3Server;
  let dir: string;
  let key: { identity: string; recipient: string };
  let revision = 0;

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 's3-client-'));
    [s3, key] = await Promise.all([startS3Server(), offsite.generateAgeIdentity()]);
  });
  afterAll(async () => {
    rmSync(dir, { recursive: true, force: true });
    await s3?.stop();
  });

  /** Creates a bucket behind a fault-injecting proxy. */
  async function setUp(options: offsite.BucketOptions & { tls?: boolean } = {}) {
    const front = await startS3FaultProxy(s3.endpoint, options);
    onTestFinished(() => front.stop());
    const direct = await s3.createBucket();
    const destination = { ...direct, endpoint: front.endpoint, ca: front.ca };
    return { front, direct, destination, bucket: new Bucket(destination, s3.credentials.full, options) };
  }

  function snapshotOf(sizeBytes: number) {
    revision += 1;
    const data = randomBytes(sizeBytes);
    const file = join(dir, `${revision}.db`);
    writeFileSync(file, data);
    const description = {
      ...{
        cluster: 'test',
        node: 'etcd0',
        takenAt: new Date().toISOString(),
        revision,
        etcdVersion: '3.5.0',
      },
      ...{ sizeBytes, sha256: createHash('sha256').update(data).digest('hex'), recipients: [key.recipient] },
      testRestore: 'passed' as const,
    };
    return { data, file, description };
  }

  async function must(program: string, args: string[], env = {}): Promise<void> {
    const outcome = await runProgram(program, args, { env });
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
  }

  test('a multipart snapshot survives failed requests, and rclone and age alone can read it', async () => {
    const { front, bucket, direct } = await setUp({ tls: true });
    const snapshot = snapshotOf(33 * 2 ** 20);
    const isFirst = (line: string) => front.requests.filter((each) => each === line).length === 1;
    front.fault = ({ method, url }) => (isFirst(`${method} ${url}`) ? 'unavailable' : 'none');
    const { name, description } = await uploadSnapshot(bucket, snapshot);
    expect(new Set(front.requests.filter((line) => line.includes('partNumber'))).size).toBe(5);
    expect(await listSnapshots(bucket, 'test')).toMatchObject([
      { name, complete: true, encryptedBytes: description.encryptedBytes },
    ]);

    front.fault = ({ method, headers }) => (method === 'GET' && !headers.range ? 'cut' : 'none');
    const restored = join(dir, 'restored.db');
    expect(await downloadSnapshot(bucket, 'test', name, [key.identity], restored)).toEqual(description);
    expect(readFileSync(restored).equals(snapshot.data)).toBe(true);
    expect(statSync(restored).mode & 0o777).toBe(0o600);

    const recoveryFile = join(dir, 'recovery');
    const encrypted = join(dir, 'copy.age');
    const recovery = { ...key, passphrase: 'words', cluster: 'test', destination: bucket.destination };
    writeFileSync(recoveryFile, offsite.formatRecoveryFile(recovery));
    const object = `s3:${direct.bucket}/${snapshotObjectKeys(direct, 'test', name).data}`;
    await must(rcloneBinary(), ['copyto', object, encrypted], rcloneEnvironment(s3));
    await must(ageBinary(), [
      '--decrypt',
      '--identity',
      recoveryFile,
      '--output',
      `${restored}.2`,
      encrypted,
    ]);
    expect(readFileSync(`${restored}.2`).equals(snapshot.data)).toBe(true);

    front.fault = 'none';
    await offsite.deleteSnapshot(bucket, 'test', name);
    expect(await bucket.list('')).toEqual([]);
  });

  test('a file from the age program can be decrypted', async () => {
    const { file, data } = snapshotOf(200_000);
    await must(ageBinary(), ['--recipient', key.recipient, '--output', `${file}.age`, file]);
    const plain = await buffer(offsite.decrypt([readFileSync(`${file}.age`)], [key.identity]));
    expect(plain.equals(data)).toBe(true);
  });

  test('a download leaves no file if the object is truncated, altered or replaced, or if the decryption key is wrong', async () => {
    const { bucket, destination } = await setUp();
    const { name } = await uploadSnapshot(bucket, snapshotOf(200_000));
    const keys = snapshotObjectKeys(destination, 'test', name);
    const original = await bucket.get(keys.data, 300_000);
    const file = join(dir, 'rejected.db');
    const expectFailure = async (kind: string, identity = key.identity) => {
      await expect(downloadSnapshot(bucket, 'test', name, [identity], file)).rejects.toMatchObject({ kind });
      expect(existsSync(file)).toBe(false);
    };
    await expectFailure('wrongKey', (await offsite.generateAgeIdentity()).identity);
    for (const content of [
      original.subarray(0, 150_000),
      Buffer.from(original).fill(0, 100_000, 100_016),
      await buffer(offsite.encrypt([randomBytes(200_000)], [key.recipient])),
    ]) {
      await bucket.put(keys.data, content);
      await expectFailure('damagedObject');
    }
    await bucket.delete(keys.data);
    await expectFailure('notFound');
    expect(await listSnapshots(bucket, 'test')).toMatchObject([{ name, complete: false }]);
    await bucket.put(keys.description, Buffer.from('{"format":'));
    await expectFailure('damagedObject');
  });

  test('an upload that fails on a full bucket, a damaged local file or a cancellation leaves no objects or multipart parts', async () => {
    const { front, bucket, destination } = await setUp();
    const snapshot = snapshotOf(2 * multipartBytes);
    const isSecondPart = (url = '') => url.includes('partNumber=2');
    front.fault = ({ url }) => (isSecondPart(url) ? 'full' : 'none');
    await expect(uploadSnapshot(bucket, snapshot)).rejects.toMatchObject({ kind: 'bucketFull' });

    const cancel = new AbortController();
    front.fault = ({ url }) => {
      if (isSecondPart(url)) cancel.abort(new Error('cancelled'));
      return 'none';
    };
    const cancellable = new Bucket(destination, s3.credentials.full, { signal: cancel.signal });
    await expect(uploadSnapshot(cancellable, snapshot)).rejects.toThrow('cancelled');

    writeFileSync(snapshot.file, snapshot.data.fill(0, 0, 16));
    await expect(uploadSnapshot(bucket, snapshot)).rejects.toMatchObject({ kind: 'invalidFile' });
    expect(front.requests.filter((line) => /^DELETE .*uploadId/.test(line))).toHaveLength(3);
    expect(await listSnapshots(bucket, 'test')).toEqual([]);
  });

  test('the parts of an upload that could not be aborted are removed later', async () => {
    const { front, bucket } = await setUp({ attempts: 1 });
    front.fault = ({ url }) => (url?.includes('uploadId') ? 'unavailable' : 'none');
    await expect(uploadSnapshot(bucket, snapshotOf(multipartBytes))).rejects.toMatchObject({
      kind: 'serverError',
    });
    front.fault = 'none';
    expect(await bucket.abortStaleUploads('backups/test/', 3_600_000)).toBe(0);
    expect(await bucket.abortStaleUploads('backups/other/', 0)).toBe(0);
    expect(await bucket.abortStaleUploads('backups/test/', 0)).toBe(1);
    expect(await bucket.abortStaleUploads('backups/test/', 0)).toBe(0);
  });

  test('a listing returns more than 1,000 objects, and keys with special characters', async () => {
    const bucket = new Bucket(await s3.createBucket(), s3.credentials.full);
    const keys = [...Array.from({ length: 1_004 }, (_, index) => `a/${index}`), `a/é +&<'%41?#=(*)`];
    for (let first = 0; first < keys.length; first += 8)
      await Promise.all(keys.slice(first, first + 8).map((each) => bucket.put(each, Buffer.alloc(0))));
    await bucket.put('b/0', small);
    expect((await bucket.list('a/')).map((object) => object.key).sort()).toEqual(keys.sort());
  });

  test('write-only credentials can upload, and the permission probe reports missing read, list and delete access', async () => {
    const destination = await s3.createBucket();
    const bucketOf = (name: keyof S3Server['credentials']) => new Bucket(destination, s3.credentials[name]);
    const probe = (name: keyof S3Server['credentials']) => probeBucket(bucketOf(name), 'test', name);
    expect(await probe('full')).toEqual({ read: true, list: true, delete: true });
    expect(await bucketOf('full').list('')).toEqual([]);
    expect(await probe('noDelete')).toEqual({ read: true, list: true, delete: false });
    expect(await probe('writeOnly')).toEqual({ read: false, list: false, delete: false });
    const { name } = await uploadSnapshot(bucketOf('writeOnly'), snapshotOf(multipartBytes));
    await expect(offsite.deleteSnapshot(bucketOf('noDelete'), 'test', name)).rejects.toMatchObject({
      kind: 'accessDenied',
    });
    expect(await listSnapshots(bucketOf('full'), 'test')).toMatchObject([{ name, complete: true }]);
  });

  test('a virtual-hosted bucket is reachable through a proxy with a password, and a custom CA', async () => {
    const { destination } = await setUp({ tls: true });
    const proxyAuth = 'user:p@ss:word';
    const proxy = await startConnectProxy({ auth: proxyAuth });
    onTestFinished(() => proxy.stop());
    const host = `${virtualHostDomain}:${new URL(destination.endpoint).port}`;
    const virtual = {
      ...destination,
      endpoint: `https://${host}`,
      addressing: 'virtual',
      proxy: proxy.url,
    } as const;
    const bucket = new Bucket(virtual, { ...s3.credentials.full, proxyAuth });
    expect(await probeBucket(bucket, 'test', 'me')).toEqual({ read: true, list: true, delete: true });
    expect(new Set(proxy.requests)).toEqual(new Set([`${destination.bucket}.${host}`]));
    const otherName = new Bucket({ ...virtual, addressing: 'path' }, { ...s3.credentials.full, proxyAuth });
    await expect(otherName.put('key', small)).rejects.toMatchObject({ kind: 'untrustedCertificate' });
  });

  test('each misconfiguration and fault has its own kind of error, without secrets', async () => {
    const { front, destination } = await setUp({ tls: true });
    const proxy = await startConnectProxy({ auth: 'user:other' });
    onTestFinished(() => proxy.stop());
    const closed = `http://127.0.0.1:${(await freePorts(1))[0]}`;
    const kindOf = async (change: Partial<offsite.S3Destination>, keys = {}, options = {}) => {
      const credentials = { ...s3.credentials.full, proxyAuth: 'user:proxy-password', ...keys };
      const bucket = new Bucket({ ...destination, ...change }, credentials, { attempts: 1, ...options });
      const error = await probeBucket(bucket, 'test', 'me').catch((caught) => caught);
      for (const secret of [credentials.secretAccessKey, 'proxy-password'])
        expect(inspect(error)).not.toContain(secret);
      return error.kind;
    };
    expect(await kindOf({}, { secretAccessKey: 'mistyped' })).toBe('wrongCredentials');
    expect(await kindOf({}, { accessKeyId: 'UNKNOWN' })).toBe('wrongCredentials');
    expect(await kindOf({ bucket: 'missing' })).toBe('missingBucket');
    expect(await kindOf({ ca: undefined })).toBe('untrustedCertificate');
    expect(await kindOf({ endpoint: s3.endpoint.replace('http:', 'https:') })).toBe('badResponse');
    expect(await kindOf({ endpoint: closed })).toBe('unreachable');
    expect(await kindOf({ proxy: closed })).toBe('proxyFailed');
    expect(await kindOf({ proxy: proxy.url })).toBe('proxyFailed');
    front.fault = 'skew';
    expect(await kindOf({})).toBe('clockSkew');
    front.fault = 'hang';
    expect(await kindOf({}, {}, { idleMs: 200 })).toBe('timeout');
  });

  test('a frozen server causes a timeout during the TLS handshake and during an upload', async () => {
    const destination = await s3.createBucket();
    const options = { connectMs: 200, idleMs: 200, attempts: 2 };
    process.kill(s3.pid, 'SIGSTOP');
    onTestFinished(() => void process.kill(s3.pid, 'SIGCONT'));
    for (const endpoint of [s3.endpoint, s3.endpoint.replace('http:', 'https:')]) {
      const bucket = new Bucket({ ...destination, endpoint }, s3.credentials.full, options);
      await expect(bucket.put('key', Buffer.alloc(multipartBytes))).rejects.toMatchObject({
        kind: 'timeout',
      });
    }
  });
});
