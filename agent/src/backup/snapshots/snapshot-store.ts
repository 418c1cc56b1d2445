/**
 * Stores this host's snapshots in one directory:
 *
 *     NAME.snapshot.db      the snapshot as sent by etcd, mode 0600
 *     NAME.snapshot.json    metadata, written before the snapshot is renamed into place
 *     NAME.defect.json      the mark of a wrong or damaged snapshot
 *     tested.json           the etcd version of each snapshot's last test restore
 *     log/                  the log archive
 *     .etcd-agent-work/
 *       incoming/           a snapshot being uploaded or taken
 *       trial/              a test restore or a replay in progress
 *
 * A directory that the topology names has a different layout; see layout/shared-layout.ts.
 * A file without valid metadata may not be the agent's, so it is never used, and is deleted only if it has the name
 * of a working copy.
 */
import { join } from 'node:path';
import type { SnapshotDigestResult } from '@etcd-agent/etcd';
import { SnapshotDigest } from '@etcd-agent/etcd';
import {
  FileError,
  type Files,
  ignoreErrors,
  isOnLocalDisk,
  readChunks,
  systemClock,
} from '@etcd-agent/platform';
import {
  Fault,
  type SnapshotContent,
  type StoredSnapshot,
  snapshotNameSchema,
  storedSnapshotSchema,
  storedSnapshotsMax,
} from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../host/agent-host.js';
import { StateFile } from '../../host/state/state-file.js';
import { type DirectoryLayout, PrivateLayout } from './layout/directory-layout.js';
import type { Ownership } from './plan/backup-owner.js';
import { type FoundDefect, type SnapshotMark, SnapshotMarks } from './retention/snapshot-marks.js';

const testedVersionsSchema = z.record(z.string(), z.string());

/** Captures the start of the SHA-256. In a shared directory, the node's ID follows it. */
const workingCopyName =
  /^(?:received|database|aside|edited|partial|log)-([0-9a-f]{12})(?:\.[0-9a-f]{12})?\.snapshot\.db$/;

export type DefectiveSnapshot = StoredSnapshot & { readonly mark: SnapshotMark };

export interface SnapshotEntry {
  readonly snapshot: StoredSnapshot;
  readonly mark: SnapshotMark | undefined;
  readonly ownership: Ownership;
}

export type TestedContent = SnapshotContent & { readonly etcdVersion: string };

type Pause = () => Promise<void>;

export class SnapshotStore {
  constructor(
    private readonly files: Files,
    readonly directory: string,
    readonly marks: SnapshotMarks = new SnapshotMarks(files, systemClock),
    readonly layout: DirectoryLayout = new PrivateLayout(files, directory),
  ) {}

  get uploadDir(): string {
    return join(this.layout.workDir, 'incoming');
  }

  get logDir(): string {
    return join(this.layout.homeDir, 'log');
  }

  get testRestoreDir(): string {
    return join(this.layout.workDir, 'trial');
  }

  /** Creates the missing directories. Call this before writing to any of them. */
  async prepare(): Promise<void> {
    await this.layout.prepare();
    await this.files.makeDirectory(this.uploadDir, { mode: 0o700 });
  }

  /** Returns this node's snapshots, oldest first. A wrong or damaged one is never verified. */
  async list(): Promise<StoredSnapshot[]> {
    return (await this.listWithMarks()).map(({ snapshot }) => snapshot);
  }

  async listWithMarks(): Promise<SnapshotEntry[]> {
    return (await this.listRestorable()).filter(isOwn).slice(-storedSnapshotsMax);
  }

  /**
   * Also returns the scheduled snapshots of the cluster's other nodes, and those whose owner is uncertain. The latter are
   * never verified, so they are used only if the operator names them.
   */
  async listRestorable(): Promise<SnapshotEntry[]> {
    const { files, directory, marks } = this;
    if (!(await files.exists(directory))) return [];
    const names = await files.list(directory);
    const paths = new Set(names.map((name) => this.pathOf({ name })));
    const reads = names
      .filter((name) => snapshotNameSchema.safeParse(name).success)
      .map(async (name) => {
        const ownership = await this.ownershipOf({ name });
        if (ownership.kind === 'foreign') return [];
        const snapshot = await this.metadataFile(name).read();
        // Copied metadata still names the original file, which may have another owner.
        if (snapshot?.name !== name) return [];
        if (ownership.kind === 'cluster' && snapshot.origin === 'received') return [];
        const mark = marks.mayExist(this.pathOf({ name }), paths) ? await this.markOf({ name }) : undefined;
        const isBackup = mark === undefined && ownership.kind !== 'uncertain';
        return [{ snapshot: isBackup ? snapshot : { ...snapshot, verified: null }, mark, ownership }];
      });
    return (await Promise.all(reads)).flat().sort((a, b) => (a.snapshot.at < b.snapshot.at ? -1 : 1));
  }

  /** Returns the names of the snapshots that the other lists omit because their metadata is damaged or missing. */
  async listWithoutMetadata(): Promise<string[]> {
    const { files, directory } = this;
    if (!(await files.exists(directory))) return [];
    const found: string[] = [];
    for (const name of await files.list(directory)) {
      if (!snapshotNameSchema.safeParse(name).success) continue;
      if ((await this.ownershipOf({ name })).kind === 'foreign') continue;
      if ((await this.metadataFile(name).read())?.name === name) continue;
      // The snapshot may have been pruned meanwhile.
      if (await files.exists(this.pathOf({ name }))) found.push(name);
    }
    return found.sort().slice(-storedSnapshotsMax);
  }

  /** Returns this node's working copies whose metadata is damaged or missing. */
  async listOrphans(): Promise<{ name: string; hashPrefix: string }[]> {
    const { files, directory } = this;
    const found = [];
    for (const name of (await files.exists(directory)) ? await files.list(directory) : []) {
      const hashPrefix = workingCopyName.exec(name)?.[1];
      if (hashPrefix !== undefined && (await this.isOrphan(name))) found.push({ name, hashPrefix });
    }
    return found;
  }

  /** Does nothing if a new copy has replaced the file meanwhile. */
  async removeOrphan(name: string): Promise<void> {
    if (await this.isOrphan(name)) await this.remove({ name });
  }

  /** Returns the paths that are kept because their owner is uncertain. */
  async listUncertain(): Promise<string[]> {
    const entries = (await this.listRestorable()).filter(({ ownership }) => ownership.kind === 'uncertain');
    return [...entries.map(({ snapshot }) => this.pathOf(snapshot)), ...(await this.layout.leftovers())];
  }

  async owns(snapshot: Pick<StoredSnapshot, 'name'>): Promise<boolean> {
    return (await this.ownershipOf(snapshot)).kind === 'own';
  }

  async listDefective(): Promise<DefectiveSnapshot[]> {
    // The schedule polls this, so the usual case reads no metadata.
    if (!(await this.marks.existIn(this.directory))) return [];
    return (await this.listWithMarks()).flatMap(({ snapshot, mark }) =>
      mark ? [{ ...snapshot, mark }] : [],
    );
  }

  async listUnmarked(): Promise<StoredSnapshot[]> {
    return (await this.listWithMarks()).flatMap(({ snapshot, mark }) => (mark ? [] : [snapshot]));
  }

  /** Prefers a copy without a mark, and then this node's. */
  async find(sha256: string): Promise<StoredSnapshot | undefined> {
    const copies = (await this.listRestorable())
      .filter(({ snapshot }) => snapshot.sha256 === sha256)
      .sort((a, b) => Number(isOwn(b)) - Number(isOwn(a)));
    return (copies.find(({ mark }) => mark === undefined) ?? copies[0])?.snapshot;
  }

  async require(sha256: string): Promise<StoredSnapshot> {
    const snapshot = await this.find(sha256);
    if (snapshot !== undefined) return snapshot;
    throw new Fault(
      'refused',
      `no snapshot with SHA-256 ${sha256} found in ${this.directory}`,
      'coordinator snapshot list',
    );
  }

  pathOf({ name }: Pick<StoredSnapshot, 'name'>): string {
    return join(this.directory, name);
  }

  /**
   * Verifies a snapshot file and moves it into the store. The file must be fully written, synced to disk and on the
   * same file system as the store. If the contents do not match `sha256` or the embedded checksum, throws a Fault and
   * leaves the file in place. The stored name can differ from the requested one.
   * @param digest the file's digest, if the caller computed it while writing. A file on a share is read again anyway
   */
  async add(
    from: string,
    about: Pick<StoredSnapshot, 'name' | 'at' | 'origin'>,
    sha256?: string,
    digest?: SnapshotDigestResult,
  ): Promise<StoredSnapshot> {
    const isTrusted = digest !== undefined && (await isOnLocalDisk(from));
    const sum = isTrusted ? requireDigest(from, digest, sha256) : await this.verify(from, sha256);
    const name = await this.layout.claim(about);
    const snapshot: StoredSnapshot = { ...about, ...sum, name, verified: null };
    const existing = await this.metadataFile(name).read();
    if (
      existing !== undefined &&
      existing.sha256 !== sum.sha256 &&
      (await this.files.exists(this.pathOf(snapshot)))
    )
      throw new Fault('failed', `${this.pathOf(snapshot)} already exists with other contents`);
    if (await this.isOrphan(name)) await this.files.remove(this.pathOf(snapshot));
    await this.writeMetadata(snapshot);
    await this.files.move(from, this.pathOf(snapshot));
    await this.marks.remove(this.pathOf(snapshot));
    return snapshot;
  }

  /**
   * Reads the whole file and throws a Fault on a checksum mismatch.
   * @param pause is awaited after each chunk
   */
  async verify(
    path: string,
    sha256?: string,
    pause?: Pause,
  ): Promise<Pick<StoredSnapshot, 'sha256' | 'bytes' | 'seal'>> {
    const digest = new SnapshotDigest();
    await readChunks(path, (chunk) => digest.update(chunk), pause);
    return requireDigest(path, digest.sum(), sha256);
  }

  /** Like `verify`, and marks an altered snapshot. A received copy is deleted instead, so that the next attempt replaces it. */
  async verifyStored(snapshot: StoredSnapshot, pause?: Pause): Promise<void> {
    const path = this.pathOf(snapshot);
    try {
      await this.verify(path, snapshot.sha256, pause);
    } catch (error) {
      if (!(error instanceof Fault || (error instanceof FileError && error.damaged))) throw error;
      if (snapshot.origin === 'received' && (await this.owns(snapshot))) {
        await this.remove(snapshot);
        throw damagedCopyFault(error);
      }
      const reason = error instanceof Fault ? 'the file does not match its checksum' : error.message;
      await this.markDefective(snapshot, { kind: 'altered', reason });
      throw new Fault(
        'refused',
        error.message,
        'if you specified another copy of this snapshot, run the same command again; otherwise choose one: coordinator snapshot list',
      );
    }
  }

  async isIntact(snapshot: StoredSnapshot, pause?: Pause): Promise<boolean> {
    return (await this.verifyStored(snapshot, pause).then(() => true, ignoreErrors(Fault))) ?? false;
  }

  async hasIntact(sha256: string): Promise<boolean> {
    const snapshot = await this.find(sha256);
    return snapshot !== undefined && this.isIntact(snapshot);
  }

  /** Checks the database in a snapshot once, and returns the snapshot's mark, if any. An unknown verdict marks nothing. */
  async check(snapshot: StoredSnapshot, database: AgentHost['database']): Promise<SnapshotMark | undefined> {
    const path = this.pathOf(snapshot);
    const known = await this.markOf(snapshot);
    // The operator may have put back an intact copy, or a read error may have passed.
    if (known?.kind === 'altered' && (await this.isIntact(snapshot))) await this.marks.remove(path);
    else if (known !== undefined || this.marks.checked.has(path)) return known;
    const verdict = await database.check(path);
    if (verdict.kind === 'sound') this.marks.checked.set(path, verdict.warnings);
    if (verdict.kind === 'sound' && verdict.zeroed !== undefined) {
      this.marks.zeroed.set(path, verdict.zeroed.records);
      if (snapshot.origin === 'scheduled' && (await this.owns(snapshot)))
        await this.marks.onZeroed(verdict.zeroed.records, snapshot.at);
    }
    // Damage to this file alone must not discredit the copy in the bucket.
    if (verdict.kind === 'damaged' && (await this.isIntact(snapshot)) && !verdict.hasBadBlock)
      await this.markDefective(snapshot, verdict);
    return this.markOf(snapshot);
  }

  markOf(snapshot: Pick<StoredSnapshot, 'name'>): Promise<SnapshotMark | undefined> {
    return this.marks.read(this.pathOf(snapshot));
  }

  /**
   * Records that a snapshot no longer counts as a backup, and returns it as unverified. The agent then reports and
   * replaces it. Only an `altered` mark can be overwritten or cleared.
   */
  async markDefective(snapshot: StoredSnapshot, defect: FoundDefect): Promise<StoredSnapshot> {
    const unverified = { ...snapshot, verified: null };
    const path = this.pathOf(snapshot);
    const known = await this.markOf(snapshot);
    const isNew = known === undefined || (known.kind === 'altered' && defect.kind !== 'altered');
    if (!isNew || !(await this.files.exists(path))) return unverified;
    await this.marks.add(path, defect, known?.wasVerified ?? snapshot.verified !== null);
    // Earlier releases read only the metadata. They notice an altered file themselves, and it may yet be put back.
    if (defect.kind !== 'altered' && (await this.owns(snapshot)))
      await this.writeMetadata(unverified).catch(ignoreErrors(FileError));
    return unverified;
  }

  /** For a wrong or damaged snapshot, or another node's, the result is returned but not stored. */
  async markVerified(snapshot: StoredSnapshot, content: TestedContent, at: string): Promise<StoredSnapshot> {
    const verified = asVerified(snapshot, content, at);
    if ((await this.markOf(snapshot)) !== undefined || !(await this.owns(snapshot))) return verified;
    await this.writeMetadata(verified);
    const stored = new Set((await this.list()).map(({ sha256 }) => sha256));
    const versions = Object.entries((await this.testedFile().read()) ?? {}).filter(([sha256]) =>
      stored.has(sha256),
    );
    await this.testedFile().save({ ...Object.fromEntries(versions), [snapshot.sha256]: content.etcdVersion });
    return verified;
  }

  async isTestedWith({ sha256, verified }: StoredSnapshot, etcdVersion: string): Promise<boolean> {
    return verified !== null && (await this.testedFile().read())?.[sha256] === etcdVersion;
  }

  /**
   * Deletes a snapshot and its metadata. The snapshot is deleted first, so an interruption leaves only a harmless
   * metadata file behind. Does nothing unless this node owns the snapshot.
   */
  async remove(snapshot: Pick<StoredSnapshot, 'name'>): Promise<void> {
    if (!(await this.owns(snapshot))) return;
    await this.files.remove(this.pathOf(snapshot));
    await this.metadataFile(snapshot.name).save(undefined);
    await this.marks.remove(this.pathOf(snapshot));
    await this.layout.release(snapshot.name);
  }

  private async isOrphan(name: string): Promise<boolean> {
    if (!workingCopyName.test(name) || !(await this.owns({ name }))) return false;
    return (await this.metadataFile(name).read()) === undefined && this.files.exists(this.pathOf({ name }));
  }

  private ownershipOf({ name }: Pick<StoredSnapshot, 'name'>): Promise<Ownership> {
    return this.layout.ownershipOf(name, () => this.metadataFile(name).read());
  }

  /** The versions are not in the metadata, because earlier releases ignore a snapshot with an unknown field there. */
  private testedFile(): StateFile<Record<string, string>> {
    const path = join(this.layout.homeDir, 'tested.json');
    return new StateFile(this.files, path, { schema: testedVersionsSchema, onDamage: 'absent' });
  }

  private metadataFile(name: string): StateFile<StoredSnapshot> {
    const path = join(this.directory, name.replace(/\.db$/, '.json'));
    return new StateFile(this.files, path, { schema: storedSnapshotSchema, onDamage: 'absent' });
  }

  private writeMetadata(snapshot: StoredSnapshot): Promise<void> {
    return this.metadataFile(snapshot.name).save(storedSnapshotSchema.parse(snapshot));
  }
}

export function asVerified(
  snapshot: StoredSnapshot,
  { etcdVersion: _, ...content }: TestedContent,
  at: string,
): StoredSnapshot {
  return { ...snapshot, verified: { at, content } };
}

function isOwn({ ownership }: SnapshotEntry): boolean {
  return ownership.kind === 'own';
}

const damaged = 'use a different snapshot of this cluster, or another copy of this file';

export function damagedCopyFault({ message }: Error): Fault {
  return new Fault(
    'refused',
    `${message}; the damaged copy was deleted`,
    "run the same command again; if it fails again, check this host's disk",
  );
}

function requireDigest(
  path: string,
  { seal, ...sum }: SnapshotDigestResult,
  sha256: string | undefined,
): Pick<StoredSnapshot, 'sha256' | 'bytes' | 'seal'> {
  if (sha256 !== undefined && sum.sha256 !== sha256)
    throw new Fault('refused', `${path} has SHA-256 ${sum.sha256}, expected ${sha256}`, damaged);
  if (seal === 'wrong')
    throw new Fault(
      'refused',
      `${path} is damaged or truncated: its embedded SHA-256 checksum does not match`,
      damaged,
    );
  return { ...sum, seal };
}
