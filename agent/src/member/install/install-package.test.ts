/**
 * Tests package installation with a power failure at every step. A reboot must never start an unmanaged etcd, the
 * agent's mask must eventually be removed, and an operator's mask must be preserved.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Files, linuxFiles, type TransientUnit } from '@etcd-agent/platform';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import { PackageInstaller } from './install-package.js';
import { packageSteps } from './plan/packages.js';

class PowerCut extends Error {}

/** A fake host. The power fails just before side effect number `cutAt`. */
class Machine {
  masked = false;
  enabled = false;
  installed = false;
  attempted: string[] = [];
  /** For example, etcd was installed from a file after an interrupted package installation. */
  hasMember = false;
  outcome: 'works' | 'fails' | 'doesNotEnd' = 'works';
  /** An administrator's unit file at the path that the mask would use. */
  ownUnit: string | undefined;
  cutAt = Number.POSITIVE_INFINITY;
  effects = 0;

  constructor(
    readonly home: string,
    readonly manager: 'apt' | 'dnf' = 'apt',
  ) {}

  /** Whether a reboot would start etcd. */
  get selfStarts(): boolean {
    return this.installed && this.enabled && !this.masked;
  }

  effect(change: () => void): void {
    this.effects += 1;
    if (this.effects >= this.cutAt) throw new PowerCut();
    change();
    // The package enables its service, but the mask prevents it from starting.
    if (!this.hasMember) expect(this.selfStarts).toBe(false);
  }

  installer(): PackageInstaller {
    const act = async (change: () => void) => this.effect(change);
    const services = {
      kind: 'systemd',
      readUnit: async () =>
        this.masked
          ? { kind: 'masked' }
          : this.installed
            ? { kind: 'loaded', fragmentPath: '/lib/x' }
            : { kind: 'missing' },
      mask: () => act(() => (this.masked = true)),
      unmask: () => act(() => (this.masked = false)),
      disable: () =>
        act(() => {
          if (!this.installed && !this.masked) throw new Error('Unit file etcd.service does not exist.');
          this.enabled = false;
        }),
    };
    const files: Files = {
      ...linuxFiles,
      exists: async (path) =>
        path.startsWith('/usr/') ? path === programs[this.manager].path : linuxFiles.exists(path),
      readText: async (path) => {
        if (path === '/etc/os-release') return `ID=${programs[this.manager].os}\n`;
        if (path === '/etc/systemd/system/etcd.service' && this.ownUnit !== undefined) return this.ownUnit;
        return linuxFiles.readText(path);
      },
      writeAtomic: async (path, data, options) => {
        this.effect(() => {});
        await linuxFiles.writeAtomic(path, data, options);
      },
      remove: async (path) => {
        this.effect(() => {});
        await linuxFiles.remove(path);
      },
    };
    const log = { info: () => {}, warn: () => {}, error: () => {} };
    const paths = {
      packageInstall: join(this.home, 'package-install.json'),
      packageOutput: join(this.home, 'log'),
    };
    const config = { etcdBinary: process.execPath };
    const store = { spec: async () => (this.hasMember ? {} : undefined) };
    const ports = { services, files, log, paths, config, store } as unknown as AgentHost;
    return new PackageInstaller(
      ports,
      { run: async (unit) => this.transient(unit), waitForEnd: async () => {} },
      async () => (this.installed ? 'installed' : 'not-installed'),
    );
  }

  private transient({ name }: TransientUnit) {
    this.attempted.push(name);
    if (name !== `etcd-agent-${this.manager}-install`) return { kind: 'succeeded' } as const;
    if (this.outcome === 'fails') return { ...failed, tail: programs[this.manager].noEtcd, mayRun: false };
    if (this.outcome === 'doesNotEnd') return { ...failed, tail: '', mayRun: true };
    this.effect(() => {
      this.installed = true;
      this.enabled = true;
    });
    return { kind: 'succeeded' } as const;
  }
}

const programs = {
  apt: { path: '/usr/bin/apt-get', os: 'debian', noEtcd: 'E: Unable to locate package etcd-server' },
  dnf: { path: '/usr/bin/dnf', os: 'rhel', noEtcd: 'Error: Unable to find a match: etcd' },
};
const failed = { kind: 'failed', why: 'it exited with 100' } as const;

let host: Machine;
afterEach(() => rmSync(host.home, { recursive: true }));

/** The result is irrelevant, because this host has no real etcd binary. */
const install = () =>
  host
    .installer()
    .install()
    .catch((error: unknown) => {
      if (error instanceof PowerCut) throw error;
    });

describe.each(['apt', 'dnf'] as const)('package installation with %s', (manager) => {
  beforeEach(() => {
    host = new Machine(mkdtempSync(join(tmpdir(), 'package-')), manager);
  });

  it('masks the unit, installs the package, disables the unit and removes the mask', async () => {
    await install();
    expect(host).toMatchObject({ installed: true, enabled: false, masked: false });
    expect(await host.installer().unfinished()).toBe(false);
    expect(host.attempted).toEqual(packageSteps(manager, false).map(({ name }) => name));
  });

  it("is refused without side effects if an administrator's unit file prevents masking", async () => {
    host.ownUnit = '[Service]\nExecStart=/opt/etcd\n';
    await expect(host.installer().install()).rejects.toMatchObject({
      kind: 'refused',
      message: expect.stringContaining('prevents masking the unit'),
    });
    expect(host).toMatchObject({ effects: 0, attempted: [] });
    expect(await host.installer().unfinished()).toBe(false);
  });

  it('keeps the unit masked while the package manager may still be running', async () => {
    host.outcome = 'doesNotEnd';
    await expect(host.installer().install()).rejects.toMatchObject({
      kind: 'failed',
      message: expect.stringContaining('may still be running'),
    });
    expect(host.masked).toBe(true);
    // The package manager eventually finishes.
    Object.assign(host, { installed: true, enabled: true, outcome: 'works' });
    await host.installer().finishInterrupted();
    expect(host).toMatchObject({ installed: true, enabled: false, masked: false });
  });

  it("preserves an operator's mask", async () => {
    host.masked = true;
    await install();
    expect(host).toMatchObject({ installed: true, masked: true });
  });

  it('leaves the unit unmasked and no unfinished installation if the package is not found', async () => {
    host.outcome = 'fails';
    await expect(host.installer().install()).rejects.toMatchObject({
      kind: 'failed',
      message: expect.stringContaining('have no etcd'),
      hint: expect.stringContaining('from: release'),
    });
    expect(host.masked).toBe(false);
    expect(await host.installer().unfinished()).toBe(false);
  });

  it('after an interruption, does not disable an etcd member that was installed by other means in the meantime', async () => {
    // The power fails right after the record is written.
    host.cutAt = 2;
    await install().catch(() => {});
    Object.assign(host, {
      cutAt: Number.POSITIVE_INFINITY,
      installed: true,
      hasMember: true,
      masked: false,
    });
    host.enabled = true;
    await host.installer().finishInterrupted();
    expect(host).toMatchObject({ enabled: true, masked: false });
    expect(await host.installer().unfinished()).toBe(false);
  });

  // There are seven side effects. The extra cases verify that there are no more.
  it.each(Array.from({ length: 9 }, (_, index) => index + 1))(
    'recovers on reboot from a power failure at step %i',
    async (cutAt) => {
      host.cutAt = cutAt;
      await install().catch(() => {});
      expect(host.selfStarts).toBe(false);
      host.cutAt = Number.POSITIVE_INFINITY;
      await host.installer().finishInterrupted();
      expect(host.masked).toBe(false);
      expect(host.selfStarts).toBe(false);
      expect(await host.installer().unfinished()).toBe(false);
      await install();
      expect(host).toMatchObject({ installed: true, enabled: false, masked: false });
    },
  );
});
