/**
 * Detects when another program rewrites or deletes a file that the agent manages. Each file is compared with what the
 * agent last wrote, not with what it would write now. All of the agent's writes pass through `files`, so a new spec, an
 * upgrade or a repair is never mistaken for a foreign change, and a foreign version is noticed before it is overwritten.
 */
import { createHash } from 'node:crypto';
import { dirname } from 'node:path';
import { type Files, fallBackTo } from '@etcd-agent/platform';
import type { AgentHost } from '../../host/agent-host.js';
import { fileChangeTag } from '../../host/cached-files.js';
import { Mutex } from '../../host/mutex.js';
import { confHeader } from '../../member/config/etcd-files.js';
import { changedSettings } from '../../member/service/pending-restart.js';
import { etcdConfDigest, isClusterStateSwitch } from './conf-versions.js';
import { saveForeignCopy } from './foreign-copies.js';
import type { FileChange } from './plan/rewrite-events.js';
import { type WrittenFile, WrittenFilesRecord } from './written-files-record.js';

/** The largest managed file is a revocation list of up to 4 MiB. Only this much of a larger file is compared. */
const readBytesMax = 4 * 1024 * 1024 + 1;
/** The package's removal script (let-etcd-start.sh) adds this line when it edits the drop-in. */
const uninstallNote = '# Disk verification is disabled because the etcd-agent package was removed.';

/** The digest of a file that does not exist. */
const missing = 'missing';

type Host = Pick<AgentHost, 'files' | 'paths' | 'clock' | 'log'>;

/** The service manager's files. The unit file belongs to the host, so the agent reports changes to it but keeps them. */
export interface UnitPaths {
  readonly unit?: string;
  readonly dropIns: readonly string[];
}

export class ManagedFiles {
  /** The file system interface that the rest of the agent must use. */
  readonly files: Files;
  private readonly locks: ReadonlyMap<string, Mutex>;
  /** The change tag of each file when it was last read. An unchanged file costs only a stat call. */
  private readonly tags = new Map<string, string | undefined>();
  private readonly unreported: FileChange[] = [];
  private listener = async (change: FileChange) => void this.unreported.push(change);

  private constructor(
    private readonly host: Host,
    readonly unitPaths: UnitPaths,
    private readonly record: WrittenFilesRecord,
    private readonly written: Map<string, WrittenFile>,
  ) {
    const { etcdConf, etcdCa, etcdCert, etcdKey, etcdCrl, peerCa, peerCert, peerKey, peerCrl } = host.paths;
    const all = [etcdConf, etcdCa, etcdCert, etcdKey, etcdCrl, peerCa, peerCert, peerKey, peerCrl];
    const { unit, dropIns } = unitPaths;
    this.locks = new Map(
      [...all, ...dropIns, ...(unit === undefined ? [] : [unit])].map((path) => [path, new Mutex()]),
    );
    this.files = {
      ...host.files,
      writeAtomic: (path, data, options) => {
        const write = () => host.files.writeAtomic(path, data, options);
        return this.locks.get(path)?.run(() => this.writeOwn(path, Buffer.from(data), write)) ?? write();
      },
      remove: (path, options) => this.changeOwn(path, () => host.files.remove(path, options)),
      move: (from, to) => this.changeOwn(from, () => this.changeOwn(to, () => host.files.move(from, to))),
    };
  }

  static async open(host: Host, unitPaths: UnitPaths, run: number): Promise<ManagedFiles> {
    const record = new WrittenFilesRecord(host.files, host.paths.writtenFiles, run);
    const managed = new ManagedFiles(host, unitPaths, record, await record.load());
    for (const path of managed.written.keys()) if (!managed.locks.has(path)) managed.written.delete(path);
    for (const path of unitPaths.dropIns)
      if (
        (await host.files.readText(path).catch(fallBackTo('', host.log, 'cannot read a drop-in'))).includes(
          uninstallNote,
        )
      )
        managed.written.delete(path);
    return managed;
  }

  /** Sets the listener, and passes it the changes that were found before the event log was open. */
  async onChange(listener: (change: FileChange) => Promise<void>): Promise<void> {
    this.listener = async (change) => void (await listener(change));
    await Promise.all(this.unreported.splice(0).map(listener));
  }

  /** Returns what the agent last wrote to the file, or undefined if that is unknown. */
  lastWritten(path: string): WrittenFile | undefined {
    return this.written.get(path);
  }

  /** Returns the files that currently have foreign content that the agent must replace. */
  unrestored(): string[] {
    return [...this.written].filter(([, { foreign }]) => foreign?.harmless === false).map(([path]) => path);
  }

  /** Reports each change since the last check. */
  async check(): Promise<void> {
    await Promise.all([...this.locks].map(([path, lock]) => lock.run(() => this.inspect(path))));
  }

  save(): Promise<void> {
    return this.record.save(this.written);
  }

  /**
   * Accepts the current content of the untracked files as the agent's own. This is needed if the record is missing, for
   * example after an upgrade from a release without it.
   */
  async trackExisting(except: readonly string[]): Promise<void> {
    for (const [path, lock] of this.locks)
      if (!this.written.has(path) && !except.includes(path))
        await lock.run(async () => (this.written.has(path) ? undefined : this.track(path)));
  }

  /** Stops tracking all files, because the agent no longer manages a member. */
  async release(): Promise<void> {
    for (const [path, lock] of this.locks)
      await lock.run(async () => {
        this.written.delete(path);
        this.tags.delete(path);
      });
  }

  /** Accepts a foreign version that turned out to be exactly what the agent would write. */
  async accept(path: string): Promise<void> {
    await this.locks.get(path)?.run(async () => {
      const sha256 = this.written.get(path)?.foreign?.sha256;
      if (sha256 !== undefined) await this.settle(path, { sha256 });
    });
  }

  /** Accepts the current state of the file as the agent's own. */
  private async track(path: string): Promise<void> {
    const bytes = await this.read(path);
    if (bytes === undefined) {
      if (path === this.unitPaths.unit) this.written.set(path, { sha256: missing });
    } else if (path !== this.host.paths.etcdConf || bytes.toString().startsWith(confHeader))
      this.written.set(path, this.describe(path, bytes));
  }

  /** Runs the agent's own removal or rename of a file. */
  private changeOwn(path: string, change: () => Promise<void>): Promise<void> {
    const tracked = async () => {
      await change();
      this.written.delete(path);
      this.tags.delete(path);
      await this.track(path).catch((error: unknown) => this.warn(path, error));
    };
    const lock = this.locks.get(path);
    return (
      lock?.run(() => this.record.invalidateDuring(tracked, (error) => this.warn(path, error))) ?? change()
    );
  }

  private async writeOwn(path: string, data: Buffer, write: () => Promise<void>): Promise<void> {
    this.tags.delete(path);
    const found = await this.inspect(path);
    await this.record.invalidateDuring(
      async () => {
        try {
          await write();
        } catch (error) {
          // The write can fail after the rename, when it syncs the directory.
          if ((await this.read(path).catch(() => undefined))?.equals(data))
            await this.noteWrite(path, data, found);
          throw error;
        }
        await this.noteWrite(path, data, found);
      },
      (error) => this.warn(path, error),
    );
  }

  private async noteWrite(path: string, data: Buffer, found: Buffer | undefined): Promise<void> {
    this.tags.delete(path);
    const own = this.written.get(path);
    // `flipConf` does not make a foreign etcd.conf the agent's.
    if (path === this.host.paths.etcdConf && own?.foreign !== undefined && found !== undefined)
      if (isClusterStateSwitch(found.toString(), data.toString()))
        return void this.written.set(path, { ...own, foreign: { ...own.foreign, sha256: digest(data) } });
    await this.settle(path, this.describe(path, data));
  }

  /** Records that the file has the agent's content. */
  private async settle(path: string, own: WrittenFile): Promise<void> {
    const wasForeign = this.written.get(path)?.foreign !== undefined;
    this.written.set(path, own);
    // The `restoreFiles` rule logs the restoration of the other files.
    if (wasForeign && this.unitPaths.dropIns.includes(path))
      await this.listener({ kind: 'restored', path, changedMs: this.host.clock.now().getTime() });
  }

  /** Reports a foreign version once, and returns the content if it was read. Never rejects. */
  private async inspect(path: string): Promise<Buffer | undefined> {
    const { files, clock } = this.host;
    const known = this.written.get(path);
    if (known === undefined) return undefined;
    try {
      const tag = fileChangeTag(await files.stat(path), clock);
      if (tag !== undefined && tag === this.tags.get(path)) return undefined;
      const bytes = await this.read(path);
      const sha256 = bytes === undefined ? missing : digest(bytes);
      const { foreign, ...own } = known;
      if (sha256 === own.sha256) await this.settle(path, own);
      else if (sha256 !== foreign?.sha256) await this.report(path, own, bytes, sha256);
      this.tags.set(path, tag);
      return bytes;
    } catch (error) {
      this.warn(path, error);
      return undefined;
    }
  }

  private async report(
    path: string,
    own: WrittenFile,
    bytes: Buffer | undefined,
    sha256: string,
  ): Promise<void> {
    const { files, clock, paths } = this.host;
    const at = clock.now();
    const status = await files.stat(bytes === undefined ? dirname(path) : path);
    const changedMs = ('changedMs' in status ? status.changedMs : undefined) ?? at.getTime();
    const text = path === paths.etcdConf ? bytes?.toString() : undefined;
    const conf =
      text === undefined
        ? undefined
        : { settings: changedSettings(own.text ?? '', text), digest: etcdConfDigest(text) };
    const copy =
      bytes &&
      (await saveForeignCopy(files, paths.rewrittenDir, { path, bytes, sha256, at }).catch((error: unknown) =>
        this.warn(path, error),
      ));
    const response = path === this.unitPaths.unit ? 'override' : 'restore';
    const foreign = { sha256, harmless: conf?.settings.length === 0 };
    this.written.set(path, response === 'override' ? { sha256 } : { ...own, foreign });
    await this.listener({
      ...{ kind: bytes === undefined ? 'deleted' : 'rewritten', path, changedMs, response },
      ...conf,
      ...(copy === undefined ? {} : { copy }),
    });
  }

  /** Returns undefined unless the path is a regular file. Reading a FIFO, for example, would block. */
  private async read(path: string): Promise<Buffer | undefined> {
    const { files } = this.host;
    const status = await files.stat(path);
    if (status.kind === 'denied') throw new Error(`cannot read ${path}: ${status.code}`);
    if (status.kind !== 'file') return undefined;
    return Buffer.from(await files.readRange(path, 0, Math.min(status.size + 1, readBytesMax)));
  }

  private describe(path: string, bytes: Buffer): WrittenFile {
    const { etcdConf, etcdCa, peerCa } = this.host.paths;
    const keepsText = [etcdConf, etcdCa, peerCa].includes(path);
    return { sha256: digest(bytes), ...(keepsText ? { text: bytes.toString() } : {}) };
  }

  private warn(path: string, error: unknown): undefined {
    this.host.log.warn({ err: error, path }, 'cannot track changes to a managed file');
  }
}

function digest(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('hex');
}
