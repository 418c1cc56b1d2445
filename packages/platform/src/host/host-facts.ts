/**
 * Collects information about the host. Values that rarely change are cached, unless they are cheap to read.
 *
 * The systeminformation package is used only for memory statistics. Avoid its osInfo function: it runs `hostname -f`,
 * which blocks for many seconds if DNS is down (for example, after a power outage).
 */
import { readFile } from 'node:fs/promises';
import { availableParallelism, hostname, networkInterfaces, release, totalmem } from 'node:os';
import { parseEnv } from 'node:util';
import { currentBootId } from '../process/processes.js';

export interface HostFacts {
  readonly hostname: string;
  readonly os: {
    readonly platform: string;
    /** The distribution name, such as `Debian GNU/Linux`. */
    readonly distro: string;
    /** The distribution version, such as `12`. */
    readonly release: string;
    readonly kernel: string;
    /** The CPU architecture as reported by Node.js, such as `x64` or `arm64`. */
    readonly arch: string;
  };
  readonly memoryBytes: number;
  /** The number of CPUs that this process may use. */
  readonly cpus: number;
  readonly bootId: string;
  /**
   * Whether the host is a virtual machine, based on the CPU's hypervisor flag. The value is `unknown` on architectures
   * that have no such flag.
   */
  readonly virtual: 'yes' | 'no' | 'unknown';
}

export interface MemoryFacts {
  readonly totalBytes: number;
  /** Memory available to programs without swapping. */
  readonly availableBytes: number;
  readonly swapUsedBytes: number;
}

export interface LocalAddress {
  /** The IP address, without a scope ID or prefix length. */
  readonly address: string;
  readonly family: 'IPv4' | 'IPv6';
  readonly interface: string;
  /** True for loopback addresses. */
  readonly internal: boolean;
}

let cached: Promise<HostFacts> | undefined;

/** Returns information about the host, cached for the life of the process. A failed read is retried on the next call. */
export function hostFacts(): Promise<HostFacts> {
  cached ??= readFacts().catch((error: unknown) => {
    cached = undefined;
    throw error;
  });
  return cached;
}

/** Returns the IP addresses of all network interfaces that are up. */
export function localAddresses(): readonly LocalAddress[] {
  return Object.entries(networkInterfaces()).flatMap(([name, addresses]) =>
    (addresses ?? []).map(({ address, family, internal }) => ({
      address,
      family,
      interface: name,
      internal,
    })),
  );
}

/** Reads current memory usage without caching. */
export async function memoryFacts(): Promise<MemoryFacts> {
  const { mem } = await import('systeminformation/mem');
  const { total, available, swapused } = await mem();
  return { totalBytes: total, availableBytes: available, swapUsedBytes: swapused };
}

async function readFacts(): Promise<HostFacts> {
  const [distribution, bootId, virtual] = await Promise.all([readOsRelease(), currentBootId(), isVirtual()]);
  return {
    hostname: hostname(),
    os: { platform: process.platform, ...distribution, kernel: release(), arch: process.arch },
    memoryBytes: totalmem(),
    cpus: availableParallelism(),
    bootId,
    virtual,
  };
}

type Distribution = Pick<HostFacts['os'], 'distro' | 'release'>;

async function readOsRelease(): Promise<Distribution> {
  const text = await readFile('/etc/os-release', 'utf8')
    .catch(() => readFile('/usr/lib/os-release', 'utf8'))
    .catch(() => '');
  return parseOsRelease(text);
}

/**
 * Parses os-release(5). Missing values default to `unknown`. Rolling releases have no version number, so the codename
 * is used if there is one.
 */
export function parseOsRelease(text: string): Distribution {
  const { NAME, VERSION_ID, VERSION_CODENAME } = parseEnv(text);
  return { distro: NAME || 'unknown', release: VERSION_ID || VERSION_CODENAME || 'unknown' };
}

async function isVirtual(): Promise<HostFacts['virtual']> {
  const text = await readFile('/proc/cpuinfo', 'utf8').catch(() => '');
  const flags = /^flags\s*:(.*)$/m.exec(text)?.[1];
  if (flags === undefined) {
    return 'unknown';
  }
  return flags.split(' ').includes('hypervisor') ? 'yes' : 'no';
}
