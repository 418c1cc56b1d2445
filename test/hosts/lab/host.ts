/**
 * One host: a real systemd as PID 1 in its own namespaces, on a copy-on-write layer of the root file system. Like a
 * disk, the layer survives a power cycle.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ForeignFiles } from '../../support/foreign-files.js';
import { cgroupOf, whileFrozen } from './cgroups.js';
import {
  type CommandOptions,
  type CommandOutput,
  cleanEnvironment,
  describeCommandOutput,
  pollUntil,
  runCommand,
} from './commands.js';
import { OverlayDisk } from './disk.js';
import type { LayerName } from './layers.js';
import {
  checkoutDir,
  checkoutInHost,
  type HostName,
  hostAddresses,
  networkNamespaceOf,
  nodeInHost,
  runDir,
} from './paths.js';
import type { DebianRelease } from './root-file-system.js';

/** A boot takes a second on an idle machine. */
const bootMsMax = 180_000;
/** A rolling reboot reaches the last host only after the others are back. */
const shutDownMsMax = 480_000;
/** With `--keep-unit`, systemd-nspawn exits with this code when the host reboots. */
const rebootExitCode = 133;

/** These units cost CPU time at every boot, and do not affect etcd or the agent. */
const maskedUnits = ['console-getty', 'e2scrub_reap', 'ldconfig', 'systemd-journal-catalog-update'];
/** These generators run at every `daemon-reload`, and have nothing to generate in a container. */
const maskedGenerators = [
  'cryptsetup',
  'debug',
  'getty',
  'gpt-auto',
  'hibernate-resume',
  'integritysetup',
  'rc-local',
  'run',
  'system-update',
  'veritysetup',
];

/** The software that a host has at first boot, in addition to the distribution. */
export interface HostSoftware {
  /** Layers over the distribution, lowest first. */
  readonly layers: readonly LayerName[];
  /**
   * How the host sees this checkout. `program`: it is the host's etcd-agent, and this machine's Node.js is `node`.
   * `aside`: it is mounted, so that tests can run parts of it. `no`: nothing from this machine is mounted.
   */
  readonly checkout: 'program' | 'aside' | 'no';
  /** Defaults to the lab's release. */
  readonly release?: DebianRelease;
  /** A root file system that replaces the Debian release. */
  readonly root?: string;
  /** Defaults to `v2`. */
  readonly cgroups?: 'v1' | 'v2';
  /** Changes a fresh disk after the suite has prepared it. */
  readonly customize?: (host: LabHost) => void;
}

/** Runs the agent from this checkout, so changes take effect without building a package. */
export const agentFromCheckout: HostSoftware = { layers: [], checkout: 'program' };

/** Runs the packaged agent, as users do. */
export const agentFromPackage: HostSoftware = { layers: ['agent'], checkout: 'no' };

/** Has only the distribution. */
export const distributionOnly: HostSoftware = { layers: [], checkout: 'no' };

interface Running {
  readonly nspawn: ChildProcess;
  readonly ended: Promise<void>;
  /** The host's PID 1, in this machine's PID namespace. */
  readonly firstPid: number;
}

/** This machine's Node.js may need libatomic. The images omit it, to prove that the packages use their own. */
function nodeLibraries(): string[] {
  const loaded = /\/\S+\/libatomic\.so\S*/.exec(readFileSync('/proc/self/maps', 'utf8'));
  return loaded === null ? [] : [loaded[0]];
}

export class LabHost {
  address: string;
  /** Whether the units in dependents.ts were started, and the test has done nothing since that would stop them. */
  expectsDependents = false;
  readonly foreignFiles = new ForeignFiles((path) => (this.isRunning ? this.runPath(path) : this.path(path)));
  private readonly home: string;
  private readonly disk: OverlayDisk;
  private running: Running | undefined;

  /** `lower` lists the root file systems, uppermost first. `prepare` sets up a fresh disk before the first boot. */
  private constructor(
    readonly name: HostName,
    lower: string,
    private readonly software: HostSoftware,
    private readonly prepare: (host: LabHost) => void,
  ) {
    this.address = hostAddresses[name];
    this.home = join(runDir, name);
    this.disk = new OverlayDisk(this.home, lower);
  }

  /** Creates a host that has never booted and has no agent configuration. */
  static async create(
    name: HostName,
    lower: string,
    software: HostSoftware,
    prepare: (host: LabHost) => void,
  ): Promise<LabHost> {
    const host = new LabHost(name, lower, software, prepare);
    await host.reinstall();
    return host;
  }

  /** Creates a host with its own address from a disk copy. */
  static async clone(name: HostName, lower: string, software: HostSoftware, copy: string): Promise<LabHost> {
    const host = new LabHost(name, lower, software, () => {});
    await host.disk.restoreFrom(copy);
    return host;
  }

  /** Gives the host a fresh disk. The host must be off. */
  async reinstall(): Promise<void> {
    await this.disk.makeFresh();
    // Without a machine ID, systemd would detect a first boot and enable the release's default units.
    this.write('/etc/machine-id', `${randomBytes(16).toString('hex')}\n`);
    this.write('/etc/hostname', `${this.name}\n`);
    this.write('/etc/hosts', `127.0.0.1 localhost\n${this.address} ${this.name}\n`);
    for (const unit of maskedUnits) this.mask(`/etc/systemd/system/${unit}.service`);
    for (const name of maskedGenerators)
      this.mask(`/etc/systemd/system-generators/systemd-${name}-generator`);
    // The hosts are offline, and reading the package lists would take apt several seconds.
    rmSync(this.path('/var/lib/apt/lists'), { recursive: true, force: true });
    // The default key exchange takes most of the CPU time of a connection.
    this.write(
      '/etc/ssh/sshd_config.d/lab.conf',
      'KexAlgorithms curve25519-sha256\nCiphers aes128-gcm@openssh.com\nMaxStartups 100\n',
    );
    if (this.software.checkout === 'program')
      symlinkSync(`${checkoutInHost}/agent/bin/etcd-agent.js`, this.path('/usr/bin/etcd-agent'));
    this.prepare(this);
    this.software.customize?.(this);
  }

  /** A container image may have masked the file already. */
  private mask(inHost: string): void {
    const path = this.path(inHost);
    mkdirSync(dirname(path), { recursive: true });
    rmSync(path, { force: true });
    symlinkSync('/dev/null', path);
  }

  plantForeignFiles(): void {
    this.foreignFiles.plantAroundMember('/var/lib/etcd-agent', '/etc/etcd');
  }

  /** Takes a point-in-time copy of the disk, for `restoreDisk` or a clone. */
  async copyDisk(to: string): Promise<void> {
    const copy = () => this.disk.copyTo(to);
    await (this.isRunning ? whileFrozen(this.name, copy) : copy());
  }

  /** Replaces the disk with a copy. The host must be off. */
  restoreDisk(copy: string): Promise<void> {
    return this.disk.restoreFrom(copy);
  }

  /** Translates a path on the host to a path on this machine. */
  path(inHost: string): string {
    return join(this.disk.root, inHost);
  }

  /** Like `path`, for files that do not survive a reboot, such as those in /run. The host must be running. */
  runPath(inHost: string): string {
    return join('/proc', String(this.mustRun().firstPid), 'root', inHost);
  }

  write(inHost: string, text: string): void {
    mkdirSync(dirname(this.path(inHost)), { recursive: true });
    writeFileSync(this.path(inHost), text);
  }

  /** Resolves when the boot has finished, or waits only for etcd, which may need other hosts. */
  async boot(): Promise<void> {
    this.expectsDependents = false;
    const console = openSync(join(this.home, 'console.log'), 'a');
    // If this process dies without closing the lab, SIGTERM makes systemd-nspawn shut the host down.
    const enterOwnCgroup = 'echo $$ > "$0/cgroup.procs" && exec setpriv --pdeathsig TERM systemd-nspawn "$@"';
    const nspawn = spawn('sh', ['-c', enterOwnCgroup, cgroupOf(this.name), ...this.nspawnArguments()], {
      stdio: ['ignore', console, console],
      env: {
        ...cleanEnvironment,
        SYSTEMD_NSPAWN_UNIFIED_HIERARCHY: this.software.cgroups === 'v1' ? '0' : '1',
      },
      // Ctrl-C must reach only the test, which then powers its hosts off.
      detached: true,
    });
    closeSync(console);
    const exited = new Promise<void>((resolve) => {
      nspawn.once('error', () => resolve());
      nspawn.once('close', () => resolve());
    });
    const firstPid = await pollUntil(`${this.name} boots`, bootMsMax, async () => {
      if (nspawn.pid === undefined || nspawn.exitCode !== null || nspawn.signalCode !== null) {
        throw new Error(`${this.name} failed to boot: systemd-nspawn exited\n${this.console()}`);
      }
      const pid = firstProcessUnder(nspawn.pid);
      return pid === undefined ? { notYet: this.console() } : { value: pid };
    });
    this.running = { nspawn, ended: exited, firstPid };
    await pollUntil(`${this.name} reaches its target`, bootMsMax, async () => {
      const { stdout, stderr } = await this.run('systemctl', 'is-system-running');
      const state = stdout.trim();
      // `degraded` means that a distribution unit failed in the container. The tests check our units themselves.
      const hasBooted =
        ['running', 'degraded'].includes(state) || (state === 'starting' && (await this.waitsOnlyForEtcd()));
      return hasBooted ? { value: state } : { notYet: `${state} ${stderr}` };
    });
  }

  private async waitsOnlyForEtcd(): Promise<boolean> {
    const { stdout } = await this.run('systemctl', 'list-jobs', '--no-legend');
    const running = stdout.split('\n').filter((line) => /\brunning\s*$/.test(line));
    const hasOtherJob = /etcd-agent\.service|network/.test(stdout) || running.length !== 1;
    return !hasOtherJob && running[0]!.includes(' etcd.service ');
  }

  /** Kills all of the host's processes at once, without warning. */
  async powerCut(): Promise<void> {
    const { firstPid, ended } = this.mustRun();
    process.kill(firstPid, 'SIGKILL');
    await ended;
    this.running = undefined;
  }

  /** Shuts the host down cleanly. */
  async shutDown(): Promise<void> {
    await this.run('systemctl', 'poweroff', '--no-block');
    await this.waitForPowerOff();
  }

  private async waitForPowerOff(): Promise<void> {
    const { ended } = this.mustRun();
    const timer = new Promise((_, reject) => {
      setTimeout(() => reject(new Error(`${this.name} did not shut down`)), shutDownMsMax).unref();
    });
    await Promise.race([ended, timer]);
    this.running = undefined;
  }

  /** Boots the host again after it has started a reboot, which makes systemd-nspawn exit. */
  async completeReboot(offMs = 0): Promise<void> {
    const { nspawn } = this.mustRun();
    await this.waitForPowerOff();
    // After a failed test, the lab cuts the power while this still waits.
    if (nspawn.exitCode !== rebootExitCode) throw new Error(`${this.name} stopped without a reboot`);
    await new Promise((resolve) => setTimeout(resolve, offMs));
    await this.boot();
  }

  get isRunning(): boolean {
    return this.running !== undefined;
  }

  /** Runs a program on the host, and accepts any exit code. */
  run(program: string, ...args: string[]): Promise<CommandOutput> {
    return this.runWith({}, program, ...args);
  }

  runWith(options: CommandOptions, program: string, ...args: string[]): Promise<CommandOutput> {
    const { firstPid } = this.mustRun();
    if (mayStopDependents([program, ...args].join(' '))) this.expectsDependents = false;
    return runCommand('nsenter', ['--target', String(firstPid), '--all', '--', program, ...args], options);
  }

  /** Runs a program on the host that must succeed. Returns its stdout without the trailing newline. */
  async must(program: string, ...args: string[]): Promise<string> {
    const output = await this.run(program, ...args);
    if (output.code !== 0)
      throw new Error(`on ${this.name}: ${describeCommandOutput([program, ...args], output)}`);
    return output.stdout.trimEnd();
  }

  /** Runs a shell script on the host that must succeed. */
  sh(script: string): Promise<string> {
    return this.must('sh', '-ec', script);
  }

  /** Returns the last lines of the host's console log. */
  console(): string {
    return readFileSync(join(this.home, 'console.log'), 'utf8').split('\n').slice(-20).join('\n');
  }

  private nspawnArguments(): string[] {
    const machine = networkNamespaceOf(this.name);
    return [
      '--quiet',
      '--boot',
      `--directory=${this.disk.root}`,
      `--machine=${machine}`,
      `--hostname=${this.name}`,
      // Does not register with this machine's systemd, because there may be none.
      '--register=no',
      '--keep-unit',
      `--network-namespace-path=/run/netns/${machine}`,
      ...(this.software.checkout === 'program' ? [`--bind-ro=${process.execPath}:/usr/bin/node`] : []),
      ...(this.software.checkout === 'no'
        ? []
        : [
            `--bind-ro=${process.execPath}:${nodeInHost}`,
            ...nodeLibraries().map((path) => `--bind-ro=${path}:/usr/lib/libatomic.so.1`),
            `--bind-ro=${checkoutDir}:${checkoutInHost}:norbind`,
          ]),
      '--resolv-conf=off',
      // The default would create /var/log/journal on the host.
      '--link-journal=no',
      '--console=pipe',
    ];
  }

  private mustRun(): Running {
    if (this.running === undefined) throw new Error(`${this.name} is powered off`);
    return this.running;
  }
}

/** Whether a test's own command may stop the units in dependents.ts, or keep the agent from seeing that they stop. */
function mayStopDependents(command: string): boolean {
  return /systemctl[^;&|\n]* (stop|restart|try-restart|disable|mask)\b|\b(dpkg|apt|apt-get|dnf|rpm) /.test(
    command,
  );
}

/** systemd-nspawn has one child, which is the host's PID 1 once it has executed systemd. */
function firstProcessUnder(nspawn: number): number | undefined {
  try {
    const [pid] = readFileSync(`/proc/${nspawn}/task/${nspawn}/children`, 'utf8').trim().split(' ');
    if (pid === undefined || pid === '') return undefined;
    return readFileSync(`/proc/${pid}/comm`, 'utf8').trim() === 'systemd' ? Number(pid) : undefined;
  } catch {
    return undefined;
  }
}
