/** A host in a temporary directory, with a model of systemd and the kubelet, that can lose power at any change. */
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import {
  type FileOwner,
  type Files,
  linuxFiles,
  silentLogger,
  systemClock,
  type WriteOptions,
} from '@etcd-agent/platform';
import { healingPolicySchema, type MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { agentPaths, configSchema } from '../../host/config.js';
import { HealStore } from '../../host/state/heal-store.js';
import { AgentStore } from '../../host/state/store.js';
import type { PreviousLauncher } from '../journal.js';
import { type AdoptionSystem, managedUnitName } from '../system.js';
import { blockingDropInPath, managedDropInPath } from '../unit-files.js';

/** The start of a WAL segment of member fedcba9876543210 in cluster 0123456789abcdef. */
const walHead =
  '040000000000008408041000000000001f00000000000081080110bda18ec1081a150890e4d0b287d3aeeefe0110ef9bafcdf8acd19101000d00000000000083';
export const walSegmentName = '0000000000000000-0000000000000000.wal';
export const etcdUser = { uid: 990, gid: 990 };
const root = { uid: 0, gid: 0 };

export interface FakeHostLayout {
  /** A unit name, or `pod`. */
  readonly launcher: string;
  /** Files and their contents, relative to the host's root. A value that starts with `->` is a symlink. */
  readonly files: Readonly<Record<string, string>>;
  readonly walDir?: string;
}

export class FakeHost {
  readonly root = fs.mkdtempSync(join(tmpdir(), 'takeover-'));
  readonly units = this.path('etc/systemd/system');
  readonly dataDir = this.path('data');
  readonly walDir: string;
  readonly launcher: PreviousLauncher;
  /** The number of changes that succeed before the power fails. */
  changesLeft = Number.POSITIVE_INFINITY;
  running: 'previous' | 'agent' | undefined = 'previous';
  /** Runs after each change, which is every point at which the power can fail. */
  onChange = () => {};
  /** Owners are modeled, so that the tests do not need root. */
  private readonly owners = new Map<string, FileOwner>();

  constructor({ launcher, files, walDir = 'data/member/wal' }: FakeHostLayout) {
    this.walDir = this.path(walDir);
    this.launcher =
      launcher === 'pod'
        ? { kind: 'staticPod', manifest: this.path('etc/manifests/etcd.yaml') }
        : { kind: 'unit', name: launcher };
    const data = {
      'data/member/snap/db': 'keys',
      [join(walDir, walSegmentName)]: Buffer.from(walHead, 'hex'),
    };
    for (const directory of [
      'etc/systemd/system/multi-user.target.wants',
      'agent/certificates',
      'agent/keys',
    ])
      fs.mkdirSync(this.path(directory), { recursive: true });
    for (const [name, content] of Object.entries({ ...files, ...data })) {
      fs.mkdirSync(dirname(this.path(name)), { recursive: true });
      if (typeof content === 'string' && content.startsWith('->'))
        fs.symlinkSync(content.slice(2), this.path(name));
      else fs.writeFileSync(this.path(name), content, { mode: 0o604 });
    }
  }

  path(name: string): string {
    return join(this.root, name);
  }

  /** Describes every path outside the agent's own directories: type, mode, owner and content. */
  footprint(only: (path: string) => boolean = () => true): Record<string, string> {
    const names = fs.readdirSync(this.root, { recursive: true, encoding: 'utf8' });
    const paths = names.filter((name) => !/^(agent|run)\b/.test(name)).map((name) => this.path(name));
    return Object.fromEntries(
      paths.filter(only).map((path) => {
        const status = fs.lstatSync(path);
        if (status.isSymbolicLink()) return [path, fs.readlinkSync(path)];
        const content = status.isFile() ? fs.readFileSync(path, 'latin1') : '';
        return [path, JSON.stringify([status.mode, this.owners.get(path) ?? root, content])];
      }),
    );
  }

  /** Restores power. Returns whether the previous launcher starts etcd before the agent runs. */
  boot(): boolean {
    this.changesLeft = Number.POSITIVE_INFINITY;
    fs.rmSync(this.path('run'), { recursive: true, force: true });
    const { launcher } = this;
    const isEnabled = launcher.kind === 'staticPod' || this.isEnabled(launcher.name);
    this.running = isEnabled && this.mayPreviousStart() ? 'previous' : undefined;
    return this.running !== undefined;
  }

  isEnabled(unit: string): boolean {
    return fs.readdirSync(join(this.units, 'multi-user.target.wants')).includes(unit);
  }

  /** Returns the host and system ports for a newly started agent process. */
  agent(): { host: AgentHost; system: AdoptionSystem } {
    const config = configSchema.parse({
      stateDir: this.path('agent'),
      runDir: this.path('run'),
      etcdConfigDir: this.path('etc/etcd'),
    });
    const paths = agentPaths(config);
    const files = this.files();
    const hasDropIn = () => fs.existsSync(managedDropInPath(this.units));
    const start = (startedBy: 'previous' | 'agent') =>
      this.change(async () => {
        if (this.running !== undefined && this.running !== startedBy)
          throw new RangeError('two etcds share the data');
        if (startedBy === 'agent' || this.mayPreviousStart()) this.running = startedBy;
      });
    const stop = (startedBy: 'previous' | 'agent') =>
      this.change(async () => {
        if (this.running === startedBy) this.running = undefined;
      });
    const isOwnUnit = this.launcher.kind === 'unit' && this.launcher.name === managedUnitName;
    const services = {
      kind: 'systemd',
      describe: () => ({ logCommand: 'journalctl -u etcd' }),
      observe: async () => ({ kind: this.running === 'agent' ? 'active' : 'inactive' }),
      install: async () => {
        const base = join(this.units, managedUnitName);
        if (!isOwnUnit && !(await files.exists(base))) await files.writeAtomic(base, 'base', { mode: 0o644 });
        if (!(await files.exists(`${base}.d`))) await files.makeDirectory(`${base}.d`, { mode: 0o755 });
        for (const path of [managedDropInPath(this.units), `${base}.d/00-etcd-agent-sandbox.conf`])
          await files.writeAtomic(path, 'agent', { mode: 0o644 });
        return { changed: false };
      },
      enable: async () => {
        if (!this.isEnabled(managedUnitName))
          await files.writeLink(
            join(this.units, 'multi-user.target.wants', managedUnitName),
            `/lib/${managedUnitName}`,
          );
      },
      start: () => start(hasDropIn() ? 'agent' : 'previous'),
      stop: () => stop(isOwnUnit && this.running === 'previous' ? 'previous' : 'agent'),
    };
    const host = {
      ...{ config, paths, files, services, clock: systemClock, log: silentLogger },
      accounts: { lookupAccount: async () => ({ kind: 'account', ...etcdUser }) },
      machine: { bootId: async () => 'boot', fileSystemOf: async () => ({ id: 'root', mountPoint: '/' }) },
      store: new AgentStore(files, paths),
      heal: new HealStore(files, paths),
      installedEtcd: async () => '3.5.16',
    } as unknown as AgentHost;
    const system: AdoptionSystem = {
      unitDirectory: this.units,
      unit: (name) =>
        name === managedUnitName
          ? services
          : { start: () => start('previous'), stop: () => stop('previous') },
      reload: () => this.change(async () => {}),
      isRunning: async () => this.running === 'previous',
      chown: (path, owner) => this.change(async () => void this.owners.set(path, owner)),
    };
    return { host, system };
  }

  spec(): MemberSpec {
    const peerURLs = ['https://127.0.0.1:2380'];
    const clientURLs = ['https://127.0.0.1:2379'];
    const memberId = 'fedcba9876543210';
    return {
      ...{ generation: 1, node: 'etcd0', memberId, healing: healingPolicySchema.parse({}), unwanted: [] },
      cluster: { name: 'c', bootstrapId: randomUUID(), token: 'c-01234567', clusterId: '0123456789abcdef' },
      etcd: {
        ...{ version: '3.5.16', dataDir: this.dataDir, heartbeatInterval: 100, electionTimeout: 1000 },
        ...{ listenPeerURLs: peerURLs, initialAdvertisePeerURLs: peerURLs },
        ...{ listenClientURLs: clientURLs, advertiseClientURLs: clientURLs },
      },
      initialCluster: [{ name: 'etcd0', memberId, peerURLs }],
      agents: [
        { name: 'etcd0', address: '127.0.0.1', port: 2400, certificateSha256: 'a'.repeat(64), clientURLs },
      ],
    };
  }

  mayPreviousStart(): boolean {
    const { launcher, units } = this;
    if (launcher.kind === 'staticPod') return fs.existsSync(launcher.manifest);
    return !fs.existsSync(
      launcher.name === managedUnitName ? managedDropInPath(units) : blockingDropInPath(units, launcher.name),
    );
  }

  private async change<T>(act: () => Promise<T>): Promise<T> {
    if (this.changesLeft-- <= 0) throw new Error('power cut');
    const result = await act();
    // The kubelet follows the manifest.
    if (this.launcher.kind === 'staticPod' && this.mayPreviousStart()) {
      if (this.running === 'agent') throw new RangeError('two etcds share the data');
      this.running = 'previous';
    } else if (this.launcher.kind === 'staticPod' && this.running === 'previous') this.running = undefined;
    this.onChange();
    return result;
  }

  /** Changes are atomic, as on a real disk, but are not synced. */
  private files(): Files {
    const own = (path: string, { mode, owner = root }: WriteOptions) => {
      fs.chmodSync(path, mode);
      this.owners.set(path, owner);
    };
    const remove = (path: string) => fs.rmSync(path, { recursive: true, force: true });
    return {
      ...linuxFiles,
      stat: async (path) => {
        const status = await linuxFiles.stat(path);
        return 'uid' in status ? { ...status, ...(this.owners.get(path) ?? root) } : status;
      },
      writeAtomic: (path, data, options) =>
        this.change(async () => {
          remove(path);
          fs.writeFileSync(path, data);
          own(path, options);
        }),
      makeDirectory: (path, options) =>
        this.change(async () => {
          const created = fs.mkdirSync(path, { recursive: true }) !== undefined;
          if (created) own(path, options);
          return { created };
        }),
      setAccess: (path, options) => this.change(async () => own(path, options)),
      removeIfEmpty: (path) => this.change(() => linuxFiles.removeIfEmpty(path)),
      writeLink: (path, target) =>
        this.change(async () => {
          remove(path);
          fs.symlinkSync(target, path);
        }),
      remove: (path) => this.change(async () => remove(path)),
      removeTree: (path) => this.change(() => linuxFiles.removeTree(path)),
    };
  }
}
