/**
 * Installs etcd by running the distribution's package manager in a transient systemd unit.
 *
 * The package must not start its own etcd, which would use the same ports and unit name as the agent-managed etcd. The
 * Debian package starts etcd immediately, and on other distributions, systemd presets may start it at the next boot.
 * The agent therefore masks the service during installation, then disables and unmasks it. A state file, written
 * beforehand, lets the agent finish these steps after a power failure.
 */

import {
  runProgram,
  type SystemdServiceManager,
  type TransientUnits,
  unitFileHeader,
} from '@etcd-agent/platform';
import { type EtcdPackageChoice, Fault } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../host/agent-host.js';
import { readOptionalText } from '../../host/read-optional-text.js';
import { StateFile } from '../../host/state/state-file.js';
import { inspectActiveBinary } from '../binary/etcd-binary.js';
import {
  aptConfigureEtcd,
  explainPackageFailure,
  type PackageManager,
  type PackageStep,
  packageChoice,
  packageEnvironment,
  packageManagerPaths,
  packageSteps,
} from './plan/packages.js';

/** Path of a locally defined etcd unit file. `systemctl mask` creates its symlink at the same path. */
const ownUnitFile = '/etc/systemd/system/etcd.service';
const queryMsMax = 10_000;

const recordSchema = z.strictObject({
  manager: z.enum(['apt', 'dnf', 'yum']),
  /** Whether the agent masked etcd.service and must therefore unmask it. */
  masked: z.boolean(),
  /**
   * True once the agent has disabled etcd.service. A resumed installation must not disable the service again, because
   * it may have been deliberately re-enabled in the meantime.
   */
  disabled: z.boolean(),
});
type InstallRecord = z.infer<typeof recordSchema>;

export class PackageInstaller {
  constructor(
    private readonly host: AgentHost,
    private readonly transient: TransientUnits,
    /** Returns the dpkg status of the package, such as `installed` or `half-configured`. */
    private readonly packageStatus: () => Promise<string> = debianStatus,
  ) {}

  async choice(): Promise<EtcdPackageChoice> {
    const { files, services } = this.host;
    const present = await Promise.all(packageManagerPaths.map((path) => files.exists(path)));
    const choice = packageChoice({
      osRelease: (await readOptionalText(files, '/etc/os-release')) ?? '',
      programs: packageManagerPaths.filter((_path, index) => present[index]),
      systemd: services.kind === 'systemd',
    });
    // A custom unit file prevents the service from being masked, so installing the package would start etcd, either
    // immediately or at the next boot.
    if (choice.kind === 'available' && (await this.ownUnit()) === 'foreign') {
      const why = `${ownUnitFile} already exists and prevents masking the unit, so installing the package would start etcd before it is configured`;
      return { kind: 'unavailable', why };
    }
    return choice;
  }

  /** Whether an installation was started but not completed. */
  async unfinished(): Promise<boolean> {
    return (await this.recordFile.read()) !== undefined;
  }

  /** Installs the etcd package. On failure, throws a Fault with the last lines of the package manager's output. */
  async install(): Promise<void> {
    const choice = await this.choice();
    if (choice.kind === 'unavailable')
      throw new Fault(
        'refused',
        choice.why,
        'add etcd: { install: { from: release, version: VERSION } } to the topology',
      );
    const previous = await this.recordFile.read();
    const masked = await this.isMaskedByAgent(previous);
    await this.recordFile.save({ manager: choice.manager, masked, disabled: false });
    if (masked)
      await this.services.mask().catch(async (error: unknown) => {
        if (previous === undefined) await this.recordFile.save(undefined);
        throw error;
      });
    for (const step of packageSteps(choice.manager, previous !== undefined))
      await this.run(step, choice.manager);
    await this.unmaskService();
    const etcd = await inspectActiveBinary(this.host);
    if (etcd.kind !== 'found')
      throw new Fault(
        'failed',
        `the package manager succeeded, but ${etcd.path} ${etcd.kind === 'missing' ? 'does not exist' : `is not usable: ${etcd.why}`}`,
      );
  }

  /**
   * Cleans up an interrupted installation at agent startup, without installing anything new. If the package is only
   * partially installed, the service stays masked until the operator retries the installation.
   */
  async finishInterrupted(): Promise<void> {
    const record = await this.recordFile.read();
    if (record === undefined) return;
    if (record.disabled) return this.unmaskService();
    // Wait for any running package manager commands to finish, but do not start new ones.
    for (const { name } of packageSteps(record.manager, true)) await this.transient.waitForEnd(name);
    if (record.manager === 'apt') await this.transient.run(this.unit(aptConfigureEtcd));
    await this.unmaskWhereComplete(record.manager);
  }

  private async unmaskWhereComplete(manager: PackageManager): Promise<void> {
    const { log } = this.host;
    if (manager === 'apt') {
      const status = await this.packageStatus();
      if (status !== 'installed' && status !== 'not-installed' && status !== 'config-files') {
        log.warn(
          { status },
          'an etcd installation was interrupted; run coordinator etcd install to complete it',
        );
        return;
      }
    }
    await this.unmaskService();
    log.info({ manager }, 'cleaned up an interrupted etcd installation');
  }

  /**
   * Whether the agent is responsible for masking etcd.service. False if something else already prevents the service
   * from starting.
   */
  private async isMaskedByAgent(previous: InstallRecord | undefined): Promise<boolean> {
    if (previous?.masked === true) return true;
    const unit = await this.services.readUnit();
    // If an operator has already masked the service, leave that mask in place.
    if (unit.kind === 'masked') return false;
    // If the agent created etcd.service, masking is unnecessary. The agent's drop-in already prevents etcd from
    // starting with an empty data directory.
    return (await this.ownUnit()) === 'none';
  }

  /**
   * Determines whether the etcd unit file was written by the agent. Reads the file directly, because systemd may be
   * unable to load it. Returns 'none' if the file is missing or empty, or if the unit is masked.
   */
  private async ownUnit(): Promise<'none' | 'ours' | 'foreign'> {
    if (this.host.services.kind !== 'systemd') return 'none';
    const text = (await readOptionalText(this.host.files, ownUnitFile)) ?? '';
    if (text === '') return 'none';
    return text.startsWith(unitFileHeader) ? 'ours' : 'foreign';
  }

  private async run(step: PackageStep, manager: PackageManager): Promise<void> {
    const { log } = this.host;
    log.info({ argv: step.argv }, 'package manager');
    const end = await this.transient.run(this.unit(step));
    if (end.kind === 'succeeded') return;
    log.warn({ argv: step.argv, why: end.why, tail: end.tail }, 'package manager');
    if (step.mayFail) return;
    if (end.mayRun)
      throw new Fault(
        'failed',
        `${manager} may still be running: ${end.why}`,
        'run the same command again to complete the installation',
      );
    const { cause, next } = explainPackageFailure(end.tail);
    // After some failures, such as "package not found", nothing has been installed, so it is safe to unmask
    // etcd.service. Leave the service masked only if the package is partially installed.
    await this.unmaskWhereComplete(manager).catch((error: unknown) =>
      log.error({ err: error }, 'cannot clean up the failed installation'),
    );
    const output = end.tail.split('\n').slice(-12).join('\n');
    throw new Fault(
      'failed',
      `${manager} did not install etcd (${end.why}): ${cause}\n${output}`.trim(),
      next,
    );
  }

  private unit(step: PackageStep) {
    const { name, argv, timeoutMs } = step;
    return {
      name,
      argv,
      timeoutMs,
      environment: packageEnvironment,
      outputFile: this.host.paths.packageOutput,
    };
  }

  /**
   * Disables etcd.service and then unmasks it. This order ensures that etcd does not start if the host reboots between
   * the two steps. If the host has joined a cluster since the installation began, the service is left enabled. That is
   * safe because the agent's drop-in prevents etcd from starting with an empty data directory.
   */
  private async unmaskService(): Promise<void> {
    const record = await this.recordFile.read();
    if (record === undefined) return;
    if (record.masked && !record.disabled) {
      const isMembers = (await this.host.store.spec()) !== undefined;
      // The unit may not exist if the host lost power before the agent masked the service or installed the package.
      const unitExists = (await this.services.readUnit()).kind !== 'missing';
      if (unitExists && !isMembers) await this.services.disable();
      await this.recordFile.save({ ...record, disabled: true });
    }
    if (record.masked) await this.services.unmask();
    await this.recordFile.save(undefined);
  }

  private get recordFile(): StateFile<InstallRecord> {
    return packageInstallFile(this.host);
  }

  /** The systemd service manager. The cast is safe because package installation is available only under systemd. */
  private get services(): SystemdServiceManager {
    return this.host.services as SystemdServiceManager;
  }
}

async function debianStatus(): Promise<string> {
  const result = await runProgram('dpkg-query', ['--status', 'etcd-server'], { timeoutMs: queryMsMax });
  if (result.kind !== 'exited') return 'unknown';
  // Parse a line such as "Status: install ok installed". There is no such line if the package was never installed.
  return /^Status: \S+ \S+ (\S+)$/m.exec(result.stdout)?.[1] ?? 'not-installed';
}

export function packageInstallFile({
  files,
  paths,
}: Pick<AgentHost, 'files' | 'paths'>): StateFile<InstallRecord> {
  return new StateFile(files, paths.packageInstall, {
    schema: recordSchema,
    onDamage: 'fail',
    afterLoss:
      'then repeat the installation of etcd; if etcd.service stays masked, run systemctl unmask etcd',
    layout: 'line',
  });
}
