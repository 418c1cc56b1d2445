/**
 * The uploader's files: `keys/s3.json` has the destination and the credentials, and `uploads.json` has the progress. A
 * damaged file counts as missing, because `apply` resends the credentials and the next snapshot rewrites the progress.
 */
import { join } from 'node:path';
import { type UploadConfig, uploadConfigSchema, uploadStatusSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../host/agent-host.js';
import { optionalText } from '../host/optional-text.js';
import { queuedSnapshotSchema } from './job.js';

const progressSchema = z.strictObject({
  /** This agent's newest verified snapshot. An older one that was never uploaded is skipped. */
  latest: queuedSnapshotSchema.nullable(),
  /** The destination that the remaining fields refer to. */
  destination: z.string(),
  newest: uploadStatusSchema.shape.newest,
  failure: uploadStatusSchema.shape.failure,
});
export type Progress = z.infer<typeof progressSchema>;

export type UploadHost = Pick<AgentHost, 'files' | 'paths' | 'store' | 'clock' | 'log'>;

export class UploadStore {
  private readonly configPath: string;
  private readonly progressPath: string;

  constructor(private readonly host: Pick<UploadHost, 'files' | 'paths'>) {
    this.configPath = join(host.paths.keysDir, 's3.json');
    this.progressPath = join(host.paths.stateDir, 'uploads.json');
  }

  config(): Promise<UploadConfig | undefined> {
    return this.read(this.configPath, uploadConfigSchema);
  }

  saveConfig(config: UploadConfig | undefined): Promise<void> {
    return config === undefined
      ? this.host.files.remove(this.configPath)
      : this.write(this.configPath, config);
  }

  async progress(): Promise<Progress> {
    const stored = await this.read(this.progressPath, progressSchema);
    return stored ?? { latest: null, destination: '', newest: null, failure: null };
  }

  saveProgress(progress: Progress): Promise<void> {
    return this.write(this.progressPath, progress);
  }

  private async read<T>(path: string, schema: z.ZodType<T>): Promise<T | undefined> {
    const text = await optionalText(this.host.files, path);
    try {
      return text === undefined ? undefined : schema.parse(JSON.parse(text));
    } catch {
      // The parser's message could quote a secret, so it is not logged.
      return undefined;
    }
  }

  private write(path: string, value: unknown): Promise<void> {
    return this.host.files.writeAtomic(path, `${JSON.stringify(value, null, 2)}\n`, { mode: 0o600 });
  }
}
