/** The log in a bucket, unencrypted. A request can fail before or after the object is stored. */
import type { LogBucket } from '@etcd-agent/agent';
import type { Bucket } from '@etcd-agent/offsite';
import type { Clock } from '@etcd-agent/platform';
import type { UploadConfig } from '@etcd-agent/protocol';
import type { SimChance } from '../simulated/chance.js';

export const uploadConfig: UploadConfig = {
  settings: {
    endpoint: 'memory:',
    bucket: 'sim',
    prefix: '',
    region: 'none',
    credentialsFile: '/credentials',
    recipients: [],
    keep: 100,
  },
  credentials: { accessKeyId: 'id', secretAccessKey: 'secret' },
  recipients: ['recipient'],
  owner: '0'.repeat(64),
};

export class MemoryBucket {
  readonly objects = new Map<string, Uint8Array>();
  failingShare = 0;

  constructor(
    private readonly chance: SimChance,
    private readonly note: (event: string, detail: string) => void,
  ) {}

  forWorker(clock: Clock, cluster: string, isReachable: () => boolean): LogBucket {
    const travel = async (key: string) => {
      await clock.sleep(this.chance.int(10, 400));
      if (isReachable() && !this.chance.happens(this.failingShare)) return;
      this.note('failed upload', key);
      throw new Error('the connection was reset');
    };
    return {
      claim: () => travel('owner.json'),
      put: async (key, data) => {
        await travel(key);
        this.objects.set(`${cluster}/log/${key}`, data);
        this.note('upload', key);
        await travel(key);
      },
    };
  }

  /** Supports listings only. */
  forCoordinator(): Bucket {
    const list: Bucket['list'] = async (prefix, { startAfter = '' } = {}) =>
      [...this.objects.keys()]
        .filter((key) => key.startsWith(prefix) && key > startAfter)
        .sort()
        .map((key) => ({ key, sizeBytes: 1, modifiedAt: '' }));
    return { destination: { prefix: '' }, list } as Bucket;
  }
}
