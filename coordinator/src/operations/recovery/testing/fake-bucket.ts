/** An in-memory S3 bucket and a quick key derivation. Both last until the test finishes. */
import crypto from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { Bucket } from '@etcd-agent/offsite';
import { OffsiteError } from '@etcd-agent/offsite/formats';
import { onTestFinished } from 'vitest';
import type { FakeCluster } from './fake-cluster.js';
import { replaceDuringTest, temporaryDirectory } from './test-state.js';

export interface FakeBucket {
  readonly objects: Map<string, Buffer>;
  /** The upload time of each key. The default is the time of the listing. */
  readonly uploadedMs: Map<string, number>;
  readonly credentialsFile: string;
  /** A path for the recovery file, which does not exist yet. */
  readonly recoveryFile: string;
  isReadOnly: boolean;
}

/** Also adds the bucket to the topology. */
export async function addBucket(fake: FakeCluster): Promise<FakeBucket> {
  const directory = temporaryDirectory();
  const credentialsFile = join(directory, 'credentials');
  writeFileSync(credentialsFile, '[default]\naws_access_key_id = test\naws_secret_access_key = test\n');
  const s3 = { endpoint: 'https://s3.invalid', bucket: 'backups', region: 'test', credentialsFile };
  await fake.extendTopology(`snapshots: ${JSON.stringify({ every: '1h', s3 })}`);
  const objects = new Map<string, Buffer>();
  const uploadedMs = new Map<string, number>();
  const bucket = {
    objects,
    uploadedMs,
    credentialsFile,
    recoveryFile: join(directory, 'recovery'),
    isReadOnly: false,
  };
  const put = async (key: string, bytes: Uint8Array) => {
    if (bucket.isReadOnly) throw new OffsiteError('accessDenied', 'access denied', '');
    objects.set(key, Buffer.from(bytes));
  };
  const list = async (prefix: string, bounds?: { readonly startAfter?: string | undefined }) =>
    [...objects]
      .filter(([key]) => key.startsWith(prefix) && key > (bounds?.startAfter ?? ''))
      .map(([key, { length }]) => ({
        key,
        sizeBytes: length,
        modifiedAt: new Date(uploadedMs.get(key) ?? Date.now()).toISOString(),
      }));
  replaceDuringTest(Bucket.prototype, {
    put,
    putMultipart: put,
    list,
    async *pages(prefix) {
      yield await list(prefix);
    },
    async upload(key, source) {
      const bytes = await buffer(source as AsyncIterable<Uint8Array>);
      await put(key, bytes);
      return bytes.length;
    },
    async *download(key) {
      const bytes = objects.get(key);
      if (bytes === undefined) throw new OffsiteError('notFound', 'not found', '');
      yield bytes;
    },
    async delete(key) {
      objects.delete(key);
    },
  });
  useQuickKeyDerivation();
  return bucket;
}

/** The real parameters cost half a second for each key. */
export function useQuickKeyDerivation(): void {
  const { scrypt } = crypto;
  const quick = (password: string, salt: Buffer, length: number, _options: unknown, done: () => void) =>
    scrypt(password, salt, length, { N: 2 }, done);
  const install = (replacement: unknown) => {
    Object.assign(crypto, { scrypt: replacement });
    syncBuiltinESMExports();
  };
  install(quick);
  onTestFinished(() => install(scrypt));
}
