/** Handles etcd installation requests one at a time, and cleans up interrupted installations at startup. */
import { join } from 'node:path';
import { type TransientUnits, transientUnits } from '@etcd-agent/platform';
import { type EtcdInstallation, Fault, type InstallResult, type Piece } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { type AnnouncedFile, receivePiece } from '../../host/file-upload.js';
import type { Mutex } from '../../host/mutex.js';
import { SingleTask } from '../../host/single-task.js';
import { currentEtcd, etcdFacts, etcdVersionsDirectory } from '../binary/etcd-program.js';
import { effectiveSpec } from '../config/effective-spec.js';
import { classifyDataDir } from '../data/data-dir.js';
import { ensureAccount } from './account.js';
import { findInstalled, installedFile, installFile } from './install-file.js';
import { PackageInstaller } from './install-package.js';
import { beginEtcdUpload, incomingDirectory } from './upload-etcd.js';

/** If `forLater` is true, the new etcd version is installed but not activated. */
interface ForLater {
  readonly forLater?: true | undefined;
}

export class Installer {
  private readonly packages: PackageInstaller;
  private readonly task = new SingleTask();

  constructor(
    private readonly host: AgentHost,
    /** The agent-wide mutex. It blocks the agent's background loops during the final installation step. */
    private readonly mutex: Mutex,
    private readonly transient: TransientUnits = transientUnits(),
  ) {
    this.packages = new PackageInstaller(host, transient);
  }

  /** Cleans up an interrupted installation. Never rejects. */
  async finishInterrupted(): Promise<void> {
    const { log } = this.host;
    if (this.host.services.kind !== 'systemd') return;
    await this.task
      .run('finishing an installation', () => this.packages.finishInterrupted())
      .catch((error: unknown) =>
        log.error({ err: error }, 'cannot clean up an interrupted etcd installation'),
      );
  }

  async observe(): Promise<EtcdInstallation> {
    const { files, config } = this.host;
    const [etcd, held, choice, installed, unfinished] = await Promise.all([
      etcdFacts(this.host),
      installBlocker(this.host),
      this.packages.choice(),
      installedFile(files, this.etcds),
      this.packages.unfinished(),
    ]);
    const takesFiles = config.etcdBinary === 'auto';
    return {
      etcd,
      installed: takesFiles ? (installed ?? null) : null,
      directory: takesFiles ? this.etcds : null,
      architecture: process.arch,
      installPackage: choice,
      held: held ?? null,
      unfinished,
    };
  }

  async beginUpload({ forLater, ...installFile }: AnnouncedFile & ForLater): Promise<{ received: number }> {
    const { etcdBinary } = this.host.config;
    if (etcdBinary !== 'auto') {
      throw new Fault(
        'refused',
        `agent.yaml sets etcdBinary to ${etcdBinary}, so the uploaded etcd would never be used`,
        'remove etcdBinary from agent.yaml on that host and restart etcd-agent',
      );
    }
    if (forLater !== true) await this.refuseWhereBlocked();
    else if ((await findInstalled(this.host.files, this.etcds, installFile.sha256)) !== undefined)
      return { received: installFile.bytes };
    return this.task.run('receiving a file', async () => ({
      received: await beginEtcdUpload(this.host.files, this.etcds, installFile),
    }));
  }

  receivePiece(piece: Piece) {
    return this.task.run('receiving a file', async () => ({
      received: await receivePiece(this.host.files, incomingDirectory(this.etcds), piece),
    }));
  }

  /** Installs etcd from an uploaded file without changing the active version. Safe to call while etcd is running. */
  async fileForLater(sha256: string): Promise<InstallResult> {
    const { etcds } = this;
    const { files, log } = this.host;
    const before = await findInstalled(files, etcds, sha256);
    if (before !== undefined)
      return { version: before.version, path: join(etcds, before.name, 'etcd'), changed: false };
    return this.task.run('installing a file', async () => {
      await installFile({ host: this.host, files, log, etcds, sha256, whenFree: undefined });
      const { version, name } = (await findInstalled(files, etcds, sha256))!;
      log.info({ version, sha256 }, 'etcd staged for an upgrade');
      return { version, path: join(etcds, name, 'etcd'), changed: true };
    });
  }

  async file(sha256: string): Promise<InstallResult> {
    const { host, etcds } = this;
    const path = join(currentEtcd(host), 'etcd');
    const before = await installedFile(host.files, etcds);
    if (before?.sha256 === sha256) return { version: before.version, path, changed: false };
    await this.refuseWhereBlocked();
    return this.task.run('installing a file', async () => {
      const whenFree = (change: () => Promise<void>) =>
        this.mutex.run(async () => {
          await this.refuseWhereBlocked();
          await change();
        });
      // Create the etcd account first, because the installation counts as complete as soon as the `current` symlink is
      // switched.
      await ensureAccount(host, this.transient);
      const { version } = await installFile({
        host,
        files: host.files,
        log: host.log,
        etcds,
        sha256,
        whenFree,
      });
      host.log.info({ version, sha256, path }, 'etcd installed from a file');
      return { version, path, changed: true };
    });
  }

  async package(): Promise<InstallResult> {
    const { host } = this;
    const before = await etcdFacts(host);
    if (before.kind === 'broken')
      throw new Fault(
        'refused',
        before.why,
        `check ${before.path}; the agent does not replace an existing etcd binary`,
      );
    const unfinished = await this.packages.unfinished();
    if (before.kind === 'missing' || unfinished) {
      await this.refuseWhereBlocked();
      await this.task.run('installing a package', () => this.packages.install());
    }
    await ensureAccount(host, this.transient);
    const after = await etcdFacts(host);
    if (after.kind !== 'found') throw new Fault('failed', `${after.path} is missing or unusable`);
    host.log.info({ version: after.version, path: after.path }, 'etcd installed from a package');
    return { version: after.version, path: after.path, changed: before.kind === 'missing' };
  }

  private get etcds(): string {
    return etcdVersionsDirectory(this.host);
  }

  private async refuseWhereBlocked(): Promise<void> {
    const held = await installBlocker(this.host);
    if (held === undefined) return;
    throw new Fault(
      'refused',
      `cannot replace etcd: ${held}`,
      'this command cannot change the etcd version of a running member; to upgrade, see /usr/share/doc/etcd-agent/guides/upgrade.md',
    );
  }
}

/**
 * Returns the reason etcd cannot be installed, or undefined if it can. Installation is refused if etcd is running or
 * the node has etcd data, because changing an existing member's binary requires a snapshot and a rolling upgrade.
 */
async function installBlocker(host: AgentHost): Promise<string | undefined> {
  const { services, store, files, heal } = host;
  const { kind } = await services.observe();
  if (kind === 'active' || kind === 'activating' || kind === 'deactivating' || kind === 'restarting')
    return 'etcd is running on this host';
  if ((await heal.journal()) !== undefined) return 'the member on this host is being repaired';
  const [record, spec] = await Promise.all([store.dataDirRecord(), effectiveSpec(host)]);
  if (record?.stage === 'begun') return `${record.path} is a member's data directory`;
  if (spec === undefined) return undefined;
  if (spec.hold !== undefined) return `operation ${spec.hold.id} is in progress (${spec.hold.command})`;
  const view = await classifyDataDir(files, spec.etcd, { record, spec });
  return view.kind === 'ours' && view.wal.kind !== 'none'
    ? `${spec.etcd.dataDir} contains member data`
    : undefined;
}
