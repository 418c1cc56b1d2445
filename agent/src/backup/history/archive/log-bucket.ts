/** The S3 implementation of `LogBucket`. The worker loads it only if it uploads. */

import { buffer } from 'node:stream/consumers';
import { claimOwnership, encrypt, foreignOwnerProblem, logPrefix } from '@etcd-agent/offsite';
import type { UploadWorkerConfig } from '../../uploads/credentials.js';
import { openBucket } from '../../uploads/open-bucket.js';
import type { LogBucket } from './archive-host.js';

const limits = { connectMs: 5_000, idleMs: 10_000, attempts: 1 } as const;

export function openLogBucket(config: UploadWorkerConfig, cluster: string): LogBucket {
  const bucket = openBucket(config, limits);
  return {
    async claim() {
      if ((await claimOwnership(bucket, cluster, config.owner)) === 'foreign')
        throw new Error(foreignOwnerProblem(bucket.destination, cluster).message);
    },
    async put(key, data) {
      const encrypted = await buffer(encrypt([data], config.recipients));
      await bucket.put(`${logPrefix(bucket.destination, cluster)}${key}`, encrypted);
    },
  };
}
