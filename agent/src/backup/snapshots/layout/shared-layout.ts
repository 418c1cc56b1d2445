/**
 * The layout of a directory that the topology names, which other programs, nodes and clusters may also use:
 *
 *     NAME.owner.json         the node and history that wrote a snapshot
 *     .etcd-agent-NODE-ID/    that node's log archive and working files
 *
 * The owner is not in the metadata, because an agent ignores a snapshot with an unknown field there.
 */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { BoltError, readBackend } from '@etcd-agent/etcd';
import { FileError, type Files, ignoreErrors } from '@etcd-agent/platform';
import { Fault, historyIdOf, type MemberSpec, type StoredSnapshot } from '@etcd-agent/protocol';
import * as z from 'zod';
import { StateFile } from '../../../host/state/state-file.js';
import {
  type BackupOwner,
  hasOwnMembers,
  type Ownership,
  ownershipOf,
  type SnapshotAuthor,
} from '../plan/backup-owner.js';
import {
  type DirectoryLayout,
  listIfReadable,
  listOldFormatWork,
  namesOtherCluster,
} from './directory-layout.js';

const authorSchema = z.object({ node: z.string(), history: z.string() });
const homePattern = /^\.etcd-agent-(.+)-[0-9a-f]{12}$/;

export class SharedLayout implements DirectoryLayout {
  readonly workDir: string;
  readonly homeDir: string;
  /** Stays the same during a restore. */
  private readonly id: string;
  private readonly oldFormatLogDir: string;
  /** The results of `isOldFormatOfCluster`, by SHA-256. */
  private readonly examined = new Map<string, boolean>();

  constructor(
    private readonly files: Files,
    private readonly directory: string,
    private readonly spec: MemberSpec,
    private readonly owner: BackupOwner,
  ) {
    this.id = createHash('sha256').update(`${owner.node} ${owner.served[0]}`).digest('hex').slice(0, 12);
    this.homeDir = join(directory, `.etcd-agent-${owner.node}-${this.id}`);
    this.workDir = this.homeDir;
    this.oldFormatLogDir = join(directory, 'log');
  }

  async prepare(): Promise<void> {
    await this.createHome();
    await this.inherit();
  }

  /** Formats 10 to 12 kept one log for all nodes. The first node to rename it continues it. */
  async inherit(): Promise<void> {
    const { files, owner } = this;
    const logDir = join(this.homeDir, 'log');
    for (const source of await this.otherLogDirs(owner.node)) {
      const histories = source === this.oldFormatLogDir ? owner.histories : owner.served;
      for (const history of await listIfReadable(files, source)) {
        if (!histories.includes(history) || (await files.exists(join(logDir, history)))) continue;
        await this.createHome();
        await files.makeDirectory(logDir, { mode: 0o700 });
        // A log that cannot be moved is still read where it is.
        await files.move(join(source, history), join(logDir, history)).catch(ignoreErrors(FileError));
      }
    }
  }

  async ownershipOf(
    name: string,
    readMetadata: () => Promise<StoredSnapshot | undefined>,
  ): Promise<Ownership> {
    try {
      const file = this.authorFile(name);
      const author = await file.read();
      if (author !== undefined) return ownershipOf(author, this.owner);
      const snapshot = await readMetadata();
      if (snapshot === undefined) return { kind: 'foreign' };
      // An adoption can rename the cluster. A foreign snapshot would lose its archived log.
      if (namesOtherCluster(name, this.spec.cluster.name))
        return { kind: (await this.isOldFormatOfCluster(snapshot)) ? 'uncertain' : 'foreign' };
      const isAuthorDamaged = await this.files.exists(file.path);
      return { kind: !isAuthorDamaged && (await this.isOldFormatOfCluster(snapshot)) ? 'own' : 'uncertain' };
    } catch (error) {
      if (error instanceof FileError && ['EACCES', 'EISDIR'].includes(error.code)) return { kind: 'foreign' };
      throw error;
    }
  }

  async claim(snapshot: Pick<StoredSnapshot, 'name' | 'origin'>): Promise<string> {
    const { files, owner } = this;
    // Every node receives the same file for a restore, and deletes its copy independently.
    const suffix = snapshot.origin === 'received' ? `.${this.id}` : '';
    const name = snapshot.name.replace(/\.snapshot\.db$/, `${suffix}.snapshot.db`);
    const file = this.authorFile(name);
    const author = await file.read();
    if (author !== undefined && ownershipOf(author, owner).kind === 'own') return name;
    const path = join(this.directory, name);
    if (author !== undefined || (await files.exists(path)))
      throw new Fault('failed', `${path} already exists, and belongs to another node or cluster`);
    const draft = this.authorFile(name, this.workDir);
    await draft.save({ node: owner.node, history: historyIdOf(this.spec.cluster) });
    // Unlike a write, a move fails if another node has claimed the name meanwhile.
    await files.move(draft.path, file.path).finally(() => draft.save(undefined));
    return name;
  }

  release(name: string): Promise<void> {
    return this.authorFile(name).save(undefined);
  }

  /** @param node omits the archives of all other nodes */
  async otherLogDirs(node?: string): Promise<string[]> {
    const logDirs = [this.oldFormatLogDir];
    for (const name of await listIfReadable(this.files, this.directory)) {
      const home = join(this.directory, name);
      const match = homePattern.exec(name);
      if (match === null || home === this.homeDir) continue;
      if (node === undefined || match[1] === node) logDirs.push(join(home, 'log'));
    }
    return logDirs;
  }

  async leftovers(): Promise<string[]> {
    const logs = (await listIfReadable(this.files, this.oldFormatLogDir))
      .filter((name) => /^[0-9a-f-]{36}-[0-9a-f]{16}$/.test(name))
      .map((name) => join(this.oldFormatLogDir, name));
    return [...logs, ...(await listOldFormatWork(this.files, this.directory))];
  }

  private async createHome(): Promise<void> {
    const { files, directory, homeDir } = this;
    const { dataDir, walDir } = this.spec.etcd;
    const isAboveData = [dataDir, walDir].some((path) => path?.startsWith(join(directory, '/')));
    await files.makeDirectory(directory, { mode: isAboveData ? 0o755 : 0o700 });
    await files.makeDirectory(homeDir, { mode: 0o700 });
    if (await this.ownsHome()) return;
    throw new Fault(
      'failed',
      `${homeDir} is a symbolic link or belongs to another user`,
      `move it out of ${directory}`,
    );
  }

  /** In a world-writable directory, another user could create the home first. */
  private async ownsHome(): Promise<boolean> {
    const { files, homeDir } = this;
    const home = await files.stat(homeDir);
    if (home.kind !== 'directory' || home.link) return false;
    if (home.uid === process.getuid?.()) return true;
    // NFS can map root to another user, which a new file reveals.
    const path = join(homeDir, 'owner-probe');
    await files.writeAtomic(path, '', { mode: 0o600, volatile: true });
    const probe = await files.stat(path);
    return probe.kind === 'file' && probe.uid === home.uid;
  }

  /** Examines a snapshot from before format 13, which recorded no owner. */
  private async isOldFormatOfCluster({ name, sha256 }: StoredSnapshot): Promise<boolean> {
    const known = this.examined.get(sha256);
    if (known !== undefined) return known;
    const backend = await readBackend((offset, length) =>
      this.files.readRange(join(this.directory, name), offset, length),
    ).catch(ignoreErrors(BoltError, FileError));
    const isOurs = hasOwnMembers(backend?.members ?? [], this.owner) || (await this.isLogBase(sha256));
    if (isOurs || backend !== undefined) this.examined.set(sha256, isOurs);
    return isOurs;
  }

  private async isLogBase(sha256: string): Promise<boolean> {
    for (const logDir of [this.oldFormatLogDir, join(this.homeDir, 'log')])
      for (const history of this.owner.histories) {
        const markers = await listIfReadable(this.files, join(logDir, history, 'bases'));
        if (markers.some((marker) => marker.endsWith(sha256))) return true;
      }
    return false;
  }

  private authorFile(name: string, directory = this.directory): StateFile<SnapshotAuthor> {
    const path = join(directory, name.replace(/\.snapshot\.db$/, '.owner.json'));
    return new StateFile(this.files, path, { schema: authorSchema, onDamage: 'absent' });
  }
}
