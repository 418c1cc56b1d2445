/** Handles etcd installation requests one at a time, and cleans up interrupted installations at startup. */
import { join } from 'node:path';
import { type TransientUnits, transientUnits } from '@etcd-agent/platform';
import { type BinaryChunk, type EtcdInstallation, Fault, type InstallResult } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { receiveUploadChunk, type UploadMetadata } from '../../host/file-upload.js';
import { Mutex } from '../../host/mutex.js';
import { SingleTask } from '../../host/single-task.js';
import { currentEtcdLink, etcdVersionsDirectory, inspectActiveBinary } from '../binary/etcd-binary.js';
import { effectiveSpec } from '../config/effective-spec.js';
import { classifyDataDir } from '../data/data-dir.js';
import { ensureAccount } from './account.js';
import { findInstalledEtcd, installEtcdFile, installedEtcdFile } from './install-file.js';
import { PackageInstaller } from './install-package.js';
import { beginEtcdUpload, incomingDirectory } from './upload-etcd.js';

/** If `forLater` is true, the new etcd version is installed but not activated. */
interface ForLater {
  readonly forLater?: true | undefined;
}

export class Installer {
  private readonly packages: PackageInstaller;
  private readonly task = new SingleTask();
  /** Queues the chunks that the coordinator sends ahead. */
  private readonly pieces = new Mutex();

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
    const [etcd, blocker, choice, installed, unfinished] = await Promise.all([
      inspectActiveBinary(this.host),
      installBlocker(this.host),
      this.packages.choice(),
      installedEtcdFile(files, this.versionsDir),
      this.packages.unfinished(),
    ]);
    const takesFiles = config.etcdBinary === 'auto';
    return {
      etcd,
      installed: takesFiles ? (installed ?? null) : null,
      directory: takesFiles ? this.versionsDir : null,
      architecture: process.arch,
      installPackage: choice,
      held: blocker ?? null,
      unfinished,
    };
  }

  async beginUpload({ forLater, ...installFile }: UploadMetadata & ForLater): Promise<{ received: number }> {
    const { etcdBinary } = this.host.config;
    if (etcdBinary !== 'auto') {
      throw new Fault(
        'refused',
        `agent.yaml sets etcdBinary to ${etcdBinary}, so the uploaded etcd would never be used`,
        'remove etcdBinary from agent.yaml on that host and restart etcd-agent',
      );
    }
    if (forLater !== true) await this.refuseIfBlocked();
    else if ((await findInstalledEtcd(this.host.files, this.versionsDir, installFile.sha256)) !== undefined)
      return { received: installFile.bytes };
    return this.task.run('receiving a file', async () => ({
      received: await beginEtcdUpload(this.host.files, this.versionsDir, installFile),
    }));
  }

  receivePiece(piece: BinaryChunk): Promise<{ received: number }> {
    return this.pieces.run(() =>
      this.task.run('receiving a file', async () => ({
        received: await receiveUploadChunk(this.host.files, incomingDirectory(this.versionsDir), piece),
      })),
    );
  }

  /** Installs etcd from an uploaded file without changing the active version. Safe to call while etcd is running. */
  async fileForLater(sha256: string): Promise<InstallResult> {
    const { versionsDir } = this;
    const { files, log } = this.host;
    const before = await findInstalledEtcd(files, versionsDir, sha256);
    if (before !== undefined)
      return { version: before.version, path: join(versionsDir, before.name, 'etcd'), changed: false };
    return this.task.run('installing a file', async () => {
      await installEtcdFile({ host: this.host, files, log, etcds: versionsDir, sha256, whenFree: undefined });
      const { version, name } = (await findInstalledEtcd(files, versionsDir, sha256))!;
      log.info({ version, sha256 }, 'etcd staged for an upgrade');
      return { version, path: join(versionsDir, name, 'etcd'), changed: true };
    });
  }

  async file(sha256: string): Promise<InstallResult> {
    const { host, versionsDir } = this;
    const path = join(currentEtcdLink(host), 'etcd');
    const before = await installedEtcdFile(host.files, versionsDir);
    if (before?.sha256 === sha256) return { version: before.version, path, changed: false };
    await this.refuseIfBlocked();
    return this.task.run('installing a file', async () => {
      const whenFree = (change: () => Promise<void>) =>
        this.mutex.run(async () => {
          await this.refuseIfBlocked();
          await change();
        });
      // Create the etcd account first, because the installation counts as complete as soon as the `current` symlink is
      // switched.
      await ensureAccount(host, this.transient);
      const { version } = await installEtcdFile({
        host,
        files: host.files,
        log: host.log,
        etcds: versionsDir,
        sha256,
        whenFree,
      });
      host.log.info({ version, sha256, path }, 'etcd installed from a file');
      return { version, path, changed: true };
    });
  }

  async package(): Promise<InstallResult> {
    const { host } = this;
    const before = await inspectActiveBinary(host);
    if (before.kind === 'broken')
      throw new Fault(
        'refused',
        before.why,
        `check ${before.path}; the agent does not replace an existing etcd binary`,
      );
    const unfinished = await this.packages.unfinished();
    if (before.kind === 'missing' || unfinished) {
      await this.refuseIfBlocked();
      await this.task.run('installing a package', () => this.packages.install());
    }
    await ensureAccount(host, this.transient);
    const after = await inspectActiveBinary(host);
    if (after.kind !== 'found') throw new Fault('failed', `${after.path} is missing or unusable`);
    host.log.info({ version: after.version, path: after.path }, 'etcd installed from a package');
    return { version: after.version, path: after.path, changed: before.kind === 'missing' };
  }

  private get versionsDir(): string {
    return etcdVersionsDirectory(this.host);
  }

  private async refuseIfBlocked(): Promise<void> {
    const blocker = await installBlocker(this.host);
    if (blocker === undefined) return;
    throw new Fault(
      'refused',
      `cannot replace etcd: ${blocker}`,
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
  // A retired node's data is moved aside before it joins again.
  if ((await store.retirement()) !== undefined) return undefined;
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
