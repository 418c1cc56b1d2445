/**
 * Owns the databases that commands send to this host or build on it. A copy belongs to the commands whose calls have
 * created it, and is deleted when the last of them ends. If a command is killed, its copies become leftovers,
 * which give way to any other need for disk space.
 */
import { join } from 'node:path';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import { type KeptCopy, keptCopySchema, type WorkingCopyUse } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../../host/agent-host.js';
import type { SingleTask } from '../../../host/single-task.js';
import { StateFile } from '../../../host/state/state-file.js';
import { deviceOf, fileBytes } from '../../../member/data/file-systems.js';
import type { SnapshotStore } from '../snapshot-store.js';
import { copyUse, type KeptCopies, keptReason } from './plan/copy-use.js';

export interface WorkingCopy {
  readonly path: string;
  readonly bytes: number;
  /** Undefined for a file that a task is building, and only a prefix for one without metadata. */
  readonly sha256: string | undefined;
  readonly use: WorkingCopyUse;
  /** The time since a command last used it, by the monotonic clock, so that a clock step deletes nothing. */
  readonly idleMs: number;
  remove(): Promise<void>;
}

export interface Connection {
  onClose(listener: () => void): void;
}

interface Command {
  /** The copies that it uses. */
  readonly hashes: Set<string>;
  /** The copies that end with it. One that it only reads may be the operator's last copy of that data. */
  readonly owned: Set<string>;
  /** The open connections and the running calls. */
  users: number;
  lastUsedMs: number;
  isEnded: boolean;
}

const keptSchema = z.object({ operation: z.uuid(), generation: z.int(), copies: z.array(keptCopySchema) });
/** A forgotten command's copies count as idle since the agent started. */
const commandsMax = 200;

export class WorkingCopies {
  /** Called when an ended command has disconnected, so that its running work can stop. */
  onAbandoned: () => void = () => {};
  private readonly commands = new Map<string | Connection, Command>();
  private readonly ofConnection = new WeakMap<Connection, Command>();
  private readonly startedMs: number;
  private calls = 0;
  private kept: KeptCopies | undefined;

  constructor(
    private readonly host: Pick<AgentHost, 'files' | 'clock' | 'store' | 'paths' | 'log'>,
    private readonly stores: () => Promise<readonly SnapshotStore[]>,
    private readonly task: Pick<SingleTask, 'current'>,
  ) {
    this.startedMs = host.clock.monotonicMs();
  }

  /** A connection that names no command counts as one that never ends. */
  begin(connection: Connection, id: string | Connection = connection): Command {
    const command = this.commands.get(id) ?? {
      hashes: new Set(),
      owned: new Set(),
      users: 0,
      lastUsedMs: 0,
      isEnded: false,
    };
    this.commands.delete(id);
    this.commands.set(id, command);
    for (const [key, { users }] of this.commands)
      if (this.commands.size > commandsMax && users === 0 && key !== id) this.commands.delete(key);
    this.ofConnection.set(connection, command);
    command.users += 1;
    connection.onClose(() => {
      void this.leave(command);
      if (command.isEnded) this.onAbandoned();
    });
    return command;
  }

  /** Runs a call that names these copies. `hashesOf` returns the copies that the call has created. */
  async use<T>(
    connection: Connection,
    { read, created }: { readonly read: readonly string[]; readonly created: readonly string[] },
    call: () => Promise<T>,
    hashesOf: (result: T) => readonly string[],
  ): Promise<T> {
    const command = this.ofConnection.get(connection) ?? this.begin(connection);
    const own = (sha256: string) => {
      command.hashes.add(sha256);
      command.owned.add(sha256);
    };
    for (const sha256 of read) command.hashes.add(sha256);
    created.forEach(own);
    command.users += 1;
    this.calls += 1;
    try {
      const result = await call();
      hashesOf(result).forEach(own);
      return result;
    } finally {
      this.calls -= 1;
      await this.leave(command);
    }
  }

  async end(id: string): Promise<void> {
    const command = this.commands.get(id);
    if (command === undefined) return;
    command.isEnded = true;
    this.onAbandoned();
    await this.removeCopiesOf(command);
  }

  /** A full or read-only state directory must not stop a recovery, so the list may last only until the agent exits. */
  async keep(operation: string, copies: readonly KeptCopy[]): Promise<void> {
    const generation = (await this.host.store.spec())?.generation ?? 0;
    await this.saveKept(copies.length === 0 ? undefined : { operation, generation, copies });
  }

  /** Call this after a kept copy has been deleted on request. */
  async forget(sha256: string): Promise<void> {
    const kept = await this.readKept();
    if (!kept?.copies.some((copy) => copy.sha256 === sha256)) return;
    const copies = kept.copies.filter((copy) => copy.sha256 !== sha256);
    await this.saveKept(copies.length === 0 ? undefined : { ...kept, copies });
  }

  /** Omits a directory that cannot be read. */
  async list(stores?: readonly SnapshotStore[]): Promise<WorkingCopy[]> {
    const found = [];
    for (const store of stores ?? (await this.stores()))
      found.push(...((await this.filesIn(store).catch(ignoreErrors(FileError))) ?? []));
    if (found.length === 0) return [];
    const [spec, kept] = await Promise.all([this.host.store.spec(), this.readKept()]);
    return found.map((file) => {
      const idleMs = this.idleMsOf(file.sha256);
      return { ...file, use: copyUse(keptReason(file.sha256, spec, kept), idleMs), idleMs: idleMs ?? 0 };
    });
  }

  /** Returns the space that `evict` would free on the file system of `path`. */
  async evictableBytes(path: string): Promise<number> {
    return this.bytesOn(path, (await this.list()).filter(isEvictable));
  }

  async bytesOn(path: string, copies: readonly WorkingCopy[]): Promise<number> {
    const { files } = this.host;
    let bytes = 0;
    for (const copy of copies)
      if ((await deviceOf(files, copy.path)) === (await deviceOf(files, path))) bytes += copy.bytes;
    return bytes;
  }

  /** Deletes the copies of the disconnected commands, for a command that lacks space. Returns false if there were none. */
  async evict(): Promise<boolean> {
    const copies = (await this.list()).filter(isEvictable);
    for (const copy of copies) await this.remove(copy, 'another command needs its disk space');
    return copies.length > 0;
  }

  private async leave(command: Command): Promise<void> {
    command.users -= 1;
    command.lastUsedMs = this.host.clock.monotonicMs();
    // A call that outlives its command may have created another copy.
    if (command.isEnded) await this.removeCopiesOf(command);
  }

  /** Never rejects. A copy that cannot be deleted becomes a leftover. */
  private async removeCopiesOf({ owned }: Command): Promise<void> {
    if (owned.size === 0) return;
    try {
      for (const copy of await this.list())
        if (owned.has(copy.sha256 ?? '') && isEvictable(copy))
          await this.remove(copy, 'its command has ended');
    } catch (error) {
      this.host.log.warn({ err: error }, 'cannot list the working copies');
    }
  }

  private async remove({ path, remove }: WorkingCopy, reason: string): Promise<void> {
    const { log } = this.host;
    await remove().then(
      () => log.info({ path, reason }, 'deleted a working copy'),
      (error: unknown) => log.warn({ err: error, path }, 'cannot delete a working copy'),
    );
  }

  private idleMsOf(sha256: string | undefined): number | undefined {
    if (sha256 === undefined && (this.calls > 0 || this.task.current !== undefined)) return undefined;
    const owners = [...this.commands.values()].filter(({ hashes }) => hashes.has(sha256 ?? ''));
    if (owners.some(({ users, isEnded }) => users > 0 && !isEnded)) return undefined;
    const lastUsedMs = Math.max(this.startedMs, ...owners.map((owner) => owner.lastUsedMs));
    return this.host.clock.monotonicMs() - lastUsedMs;
  }

  private async filesIn(store: SnapshotStore) {
    const { files } = this.host;
    const found: Pick<WorkingCopy, 'path' | 'bytes' | 'sha256' | 'remove'>[] = [];
    for (const snapshot of await store.list()) {
      const { bytes, sha256, origin } = snapshot;
      if (origin !== 'received') continue;
      found.push({ path: store.pathOf(snapshot), bytes, sha256, remove: () => store.remove(snapshot) });
    }
    for (const { name, hashPrefix } of await store.listOrphans()) {
      const path = store.pathOf({ name });
      const bytes = await fileBytes(files, path);
      found.push({ path, bytes, sha256: hashPrefix, remove: () => store.removeOrphan(name) });
    }
    for (const name of (await files.exists(store.uploadDir)) ? await files.list(store.uploadDir) : []) {
      if (!name.endsWith('.part')) continue;
      const path = join(store.uploadDir, name);
      const sha256 = /^([0-9a-f]{64})\.part$/.exec(name)?.[1];
      found.push({ path, bytes: await fileBytes(files, path), sha256, remove: () => files.remove(path) });
    }
    return found;
  }

  private async readKept(): Promise<KeptCopies | undefined> {
    return this.kept ?? this.keptFile().read();
  }

  private async saveKept(kept: KeptCopies | undefined): Promise<void> {
    this.kept = kept;
    await this.keptFile()
      .save(kept && { ...kept, copies: [...kept.copies] })
      .catch((error: unknown) => this.host.log.warn({ err: error }, 'cannot record the kept copies'));
  }

  private keptFile(): StateFile<z.infer<typeof keptSchema>> {
    const { files, paths } = this.host;
    return new StateFile(files, paths.keptCopies, { schema: keptSchema, onDamage: 'absent' });
  }
}

function isEvictable({ use }: WorkingCopy): boolean {
  return use === 'disconnected' || use === 'leftover';
}
