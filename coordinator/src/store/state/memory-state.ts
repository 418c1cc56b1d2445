/** A copy of a state directory that exists only in memory, for planning without writing its keys to disk. */
import { auditFile } from './audit-files.js';
import { StateDir } from './state-dir.js';
import type { StateFiles } from './state-encryption.js';

export class MemoryStateDir extends StateDir {
  private readonly files: Map<string, string>;

  /** `path` appears in messages, and need not exist. */
  constructor(path: string, files: StateFiles) {
    super(path);
    this.files = new Map(Object.entries(files));
  }

  override async text(...parts: string[]): Promise<string | undefined> {
    return this.files.get(parts.join('/'));
  }

  override async names(...parts: string[]): Promise<readonly string[]> {
    const prefix = parts.map((part) => `${part}/`).join('');
    const inside = [...this.files.keys()].filter((path) => path.startsWith(prefix));
    return [...new Set(inside.map((path) => path.slice(prefix.length).split('/')[0]!))];
  }

  override async write(text: string, ...parts: string[]): Promise<void> {
    this.files.set(parts.join('/'), text);
  }

  override async append(line: string, ...parts: string[]): Promise<void> {
    await this.write(`${(await this.text(...parts)) ?? ''}${line}`, ...parts);
  }

  override async auditText(): Promise<string> {
    return this.files.get(auditFile) ?? '';
  }

  override async remove(...parts: string[]): Promise<void> {
    this.files.delete(parts.join('/'));
  }

  override async makeDirectory(): Promise<void> {}

  override move(): Promise<never> {
    return Promise.reject(new Error('files cannot be moved in an in-memory state'));
  }

  override lock(): Promise<never> {
    return Promise.reject(new Error('an in-memory state cannot be locked'));
  }
}
