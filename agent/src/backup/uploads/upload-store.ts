/**
 * The uploader's files: `keys/s3.json` has the destination and the credentials, and `uploads.json` has the progress. A
 * damaged file counts as missing, because `apply` resends the credentials and the next snapshot rewrites the progress.
 */
import { join } from 'node:path';
import { type UploadConfig, uploadConfigSchema, uploadStatusSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../host/agent-host.js';
import { StateFile } from '../../host/state/state-file.js';
import { queuedSnapshotSchema } from './job.js';

const progressSchema = z.strictObject({
  /** This agent's newest verified snapshot. An older one that was never uploaded is skipped. */
  latest: queuedSnapshotSchema.nullable(),
  /** The destination that the remaining fields refer to. */
  destination: z.string(),
  newest: uploadStatusSchema.shape.newest,
  failure: uploadStatusSchema.shape.failure,
});
export type UploadProgress = z.infer<typeof progressSchema>;

export type UploadHost = Pick<AgentHost, 'config' | 'files' | 'paths' | 'store' | 'clock' | 'log'>;

export class UploadStore {
  private readonly configFile: StateFile<UploadConfig>;
  private readonly progressFile: StateFile<UploadProgress>;

  constructor({ files, paths }: Pick<UploadHost, 'files' | 'paths'>) {
    this.configFile = new StateFile(files, join(paths.keysDir, 's3.json'), {
      schema: uploadConfigSchema,
      onDamage: 'absent',
    });
    this.progressFile = new StateFile(files, join(paths.stateDir, 'uploads.json'), {
      schema: progressSchema,
      onDamage: 'absent',
    });
  }

  config(): Promise<UploadConfig | undefined> {
    return this.configFile.read();
  }

  saveConfig(config: UploadConfig | undefined): Promise<void> {
    return this.configFile.save(config);
  }

  async progress(): Promise<UploadProgress> {
    return (await this.progressFile.read()) ?? { latest: null, destination: '', newest: null, failure: null };
  }

  saveProgress(progress: UploadProgress): Promise<void> {
    return this.progressFile.save(progress);
  }
}

/** Identifies the location that upload progress refers to. */
export function uploadDestination({ settings }: UploadConfig): string {
  return [settings.endpoint, settings.bucket, settings.prefix].join(' ');
}
