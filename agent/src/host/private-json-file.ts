/** Stores data that may contain secrets, such as a configuration that the coordinator sends separately from the spec. */
import type { Files } from '@etcd-agent/platform';
import type * as z from 'zod';
import { optionalText } from './optional-text.js';

/** A JSON file that only the agent can read. A damaged file counts as missing. */
export class PrivateJsonFile<T> {
  constructor(
    private readonly files: Files,
    private readonly path: string,
    private readonly schema: z.ZodType<T>,
  ) {}

  async read(): Promise<T | undefined> {
    const text = await optionalText(this.files, this.path);
    try {
      return text === undefined ? undefined : this.schema.parse(JSON.parse(text));
    } catch {
      // The parser's message could quote a secret, so it is not logged.
      return undefined;
    }
  }

  /** Deletes the file if `value` is undefined. */
  save(value: T | undefined): Promise<void> {
    return value === undefined
      ? this.files.remove(this.path)
      : this.files.writeAtomic(this.path, `${JSON.stringify(value, null, 2)}\n`, { mode: 0o600 });
  }
}
