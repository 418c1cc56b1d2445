/** Selects the layout of the snapshot directory, and maintains `backup-owner.json`. It reads only the agent's state. */
import { join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { FileError, type Files, ignoreErrors } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../../host/agent-host.js';
import { Mutex } from '../../../host/mutex.js';
import { StateFile } from '../../../host/state/state-file.js';
import { type BackupOwner, updateOwner } from '../plan/backup-owner.js';
import { type DirectoryLayout, PrivateLayout } from './directory-layout.js';
import { SharedLayout } from './shared-layout.js';

const ownerSchema = z.object({
  node: z.string(),
  tokenId: z.string(),
  served: z.array(z.string()),
  histories: z.array(z.string()),
  memberIds: z.array(z.string()),
});

export class Layouts {
  private readonly updates = new Mutex();
  private current:
    | { readonly spec: MemberSpec; readonly owner: BackupOwner; readonly layout: SharedLayout }
    | undefined;
  private saved: BackupOwner | undefined;

  constructor(private readonly host: Pick<AgentHost, 'files' | 'paths' | 'store' | 'heal'>) {}

  async of(spec: MemberSpec | undefined, files: Files): Promise<DirectoryLayout> {
    const { snapshotsDir } = this.host.paths;
    const directory = spec?.snapshots?.dir ?? snapshotsDir;
    if (spec === undefined || resolve(directory) === resolve(snapshotsDir))
      return new PrivateLayout(files, snapshotsDir, spec?.cluster.name);
    return this.updates.run(async () => {
      if (this.current?.spec !== spec) {
        const owner = await this.ownerFor(spec);
        this.current = { spec, owner, layout: new SharedLayout(files, directory, spec, owner) };
      }
      // A full state disk must not stop snapshots to another disk. The next call tries again.
      await this.save(this.current.owner).catch(ignoreErrors(FileError));
      return this.current.layout;
    });
  }

  /** For reading a directory other than the one in the spec. */
  async at(directory: string, spec: MemberSpec): Promise<DirectoryLayout> {
    const { files, paths } = this.host;
    if (resolve(directory) === resolve(paths.snapshotsDir))
      return new PrivateLayout(files, directory, spec.cluster.name);
    return new SharedLayout(files, directory, spec, await this.ownerFor(spec));
  }

  private async ownerFor(spec: MemberSpec): Promise<BackupOwner> {
    const { store, heal } = this.host;
    this.saved ??= await this.file().read();
    const [identity, { history }] = await Promise.all([store.identity(), heal.read()]);
    const repairedIds = history.flatMap(({ oldMemberId, newMemberId }) => [oldMemberId, newMemberId]);
    return updateOwner(this.current?.owner ?? this.saved, spec, identity?.tokenId ?? '', repairedIds);
  }

  private async save(owner: BackupOwner): Promise<void> {
    if (!isDeepStrictEqual(owner, this.saved)) await this.file().save(owner);
    this.saved = owner;
  }

  private file(): StateFile<BackupOwner> {
    const { files, paths } = this.host;
    const format = { schema: ownerSchema, onDamage: 'absent' } as const;
    return new StateFile<BackupOwner>(files, join(paths.stateDir, 'backup-owner.json'), format);
  }
}
