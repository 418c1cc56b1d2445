/** Reads and writes the agent's JSON state files. Reads are validated, and writes are atomic and durable. */
import type { Files } from '@etcd-agent/platform';
import type * as z from 'zod';
import { readOptionalText } from '../read-optional-text.js';

/** Thrown if a state file exists but is invalid. */
export class StateError extends Error {
  override readonly name = 'StateError';
  /** Never suggests a backup, because an outdated copy could revive a replaced member ID or a finished repair. */
  readonly next: string;

  /** @param afterward what the operator must do or know once the file is gone */
  constructor(
    readonly path: string,
    why: string,
    afterward?: string,
    options?: ErrorOptions,
  ) {
    super(`${path} ${why}`, options);
    const moveAside = `mv ${path} ${path}.damaged && systemctl restart etcd-agent`;
    this.next = afterward === undefined ? moveAside : `${moveAside}   # ${afterward}`;
  }
}

/** Keeps the damaged content as `PATH.damaged`. It is copied, so that a power cut cannot leave `path` missing. */
export async function replaceDamagedFile(
  files: Files,
  path: string,
  content: string | Uint8Array,
): Promise<void> {
  const status = await files.stat(path);
  if (status.kind === 'file' && status.size > 0)
    await files.writeAtomic(`${path}.damaged`, await files.readRange(path, 0, status.size), { mode: 0o600 });
  await files.writeAtomic(path, content, { mode: 0o600 });
}

const layouts = {
  indented: (value: unknown) => `${JSON.stringify(value, null, 2)}\n`,
  line: (value: unknown) => `${JSON.stringify(value)}\n`,
  compact: (value: unknown) => JSON.stringify(value),
};

export interface StateFormat<T> {
  readonly schema: z.ZodType<T>;
  /**
   * The outcome of reading a file that is not JSON or does not match the schema:
   * - `fail` throws a StateError.
   * - `absent` treats the file as missing. Nothing is logged, because the parser's message could quote a secret.
   */
  readonly onDamage: 'fail' | 'absent';
  /** Replaces the diagnosis in the StateError. */
  readonly damageText?: string;
  /** Completes the StateError's advice to move the file aside. */
  readonly afterLoss?: string;
  /** By default, an I/O error is thrown. */
  readonly onReadError?: 'absent';
  /** Defaults to `indented`. */
  readonly layout?: keyof typeof layouts;
  /** Defaults to 0600. */
  readonly mode?: number;
}

export class StateFile<T> {
  constructor(
    private readonly files: Files,
    readonly path: string,
    private readonly format: StateFormat<T>,
  ) {}

  /** Returns undefined if the file is missing. */
  async read(): Promise<T | undefined> {
    const { schema, onDamage, damageText, afterLoss, onReadError } = this.format;
    const text = await readOptionalText(this.files, this.path).catch((error: unknown) => {
      if (onReadError === 'absent') return undefined;
      throw error;
    });
    if (text === undefined) return undefined;
    try {
      return schema.parse(JSON.parse(text));
    } catch (cause) {
      if (onDamage === 'absent') return undefined;
      const why = cause instanceof SyntaxError ? 'is not JSON' : 'does not match the expected schema';
      throw new StateError(this.path, damageText ?? why, afterLoss, { cause });
    }
  }

  /** Deletes the file if `value` is undefined. */
  save(value: T | undefined): Promise<void> {
    const { layout = 'indented', mode = 0o600 } = this.format;
    return value === undefined
      ? this.files.remove(this.path)
      : this.files.writeAtomic(this.path, layouts[layout](value), { mode });
  }
}

/**
 * A state file with a write-through cache, for state that the agent reads every second. The cache cannot go stale,
 * because the lock on the state directory makes this process the only writer.
 */
export class CachedStateFile<T> extends StateFile<T> {
  private cache: { readonly value: T | undefined } | undefined;

  override async read(): Promise<T | undefined> {
    if (this.cache === undefined) {
      const value = await super.read();
      // A save that finished during the read has cached a newer value.
      this.cache ??= { value };
    }
    return this.cache.value;
  }

  override async save(value: T | undefined): Promise<void> {
    await super.save(value);
    this.cache = { value };
  }

  dropCache(): void {
    this.cache = undefined;
  }
}
