/**
 * Parses the output of the script that inspects a host over ssh. Ignores anything printed by the remote user's shell
 * startup files.
 */

/** Whether and how the ssh account can run commands as root. */
type RootAccess =
  | { readonly kind: 'root' }
  | { readonly kind: 'sudo' }
  /** The account has no root access. `said` is sudo's error message, or empty if sudo is not installed. */
  | { readonly kind: 'none'; readonly user: string; readonly said: string };

/** The result of `etcd-agent status` on the host. */
type AgentStatus =
  | { readonly kind: 'absent' }
  | { readonly kind: 'failed'; readonly said: string }
  | {
      readonly kind: 'known';
      readonly identity: { readonly cluster: string; readonly node: string } | undefined;
      readonly joinToken: { readonly node: string; readonly expiresAt: string } | undefined;
      /** Set if the host has the data of a member that the agent manages. */
      readonly hasMember?: true;
    };

export interface HostProbe {
  readonly os: { readonly id: string; readonly like: readonly string[]; readonly name: string };
  /** The output of `uname -m`. */
  readonly machine: string;
  /** The glibc version, or undefined if the host uses a different C library. */
  readonly glibc: string | undefined;
  /** The systemd version, or undefined if PID 1 is not systemd. */
  readonly systemd: number | undefined;
  /** Available package managers. */
  readonly programs: readonly string[];
  readonly root: RootAccess;
  /** The installed etcd-agent version according to each package manager. */
  readonly installed: { readonly deb: string | undefined; readonly rpm: string | undefined };
  readonly unit: { readonly active: boolean; readonly enabled: boolean };
  readonly status: AgentStatus;
  /** Set if etcd is running, under any unit or in a container. */
  readonly runsEtcd?: true;
}

export type HostProbeParseResult =
  | { readonly kind: 'probe'; readonly probe: HostProbe }
  | { readonly kind: 'unreadable'; readonly why: string };

const linePattern = /^probe ([a-z.-]+) ?(.*)$/;

export function parseHostProbe(stdout: string): HostProbeParseResult {
  const values = new Map<string, string>();
  const programs: string[] = [];
  for (const line of stdout.split('\n')) {
    const [, key, value = ''] = linePattern.exec(line.trimEnd()) ?? [];
    if (key === undefined) continue;
    if (key === 'program') programs.push(value);
    else values.set(key, value.trim());
  }
  if (!values.has('begin')) return { kind: 'unreadable', why: 'the host inspection script did not run' };
  if (!values.has('end'))
    return { kind: 'unreadable', why: 'the output of the host inspection script was truncated' };
  const value = (key: string) => (values.get(key) === '' ? undefined : values.get(key));
  return {
    kind: 'probe',
    probe: {
      os: {
        id: value('os.id') ?? 'unknown',
        like: (value('os.like') ?? '').split(' ').filter((word) => word !== ''),
        name: value('os.name') ?? value('os.id') ?? 'an unknown system',
      },
      machine: value('machine') ?? 'unknown',
      glibc: /^glibc (\d+\.\d+)/.exec(value('libc') ?? '')?.[1],
      systemd: value('init') === 'systemd' ? systemdVersion(value('systemd')) : undefined,
      programs,
      root: rootAccess(value('user') ?? 'this account', value('root') ?? 'no'),
      installed: { deb: debVersion(value('deb')), rpm: value('rpm') },
      unit: {
        active: ['active', 'activating', 'reloading'].includes(value('unit.active') ?? ''),
        enabled: value('unit.enabled') === 'enabled',
      },
      status: agentStatus(value('status'), value('status.failed')),
      ...((value('etcd.active') === 'active' || values.has('etcd.running')) && { runsEtcd: true }),
    },
  };
}

function systemdVersion(text: string | undefined): number {
  return Number(/^systemd (\d+)/.exec(text ?? '')?.[1] ?? 0);
}

function rootAccess(user: string, text: string): RootAccess {
  if (text === 'root' || text === 'sudo') return { kind: text };
  return { kind: 'none', user, said: text.replace(/^no ?/, '') };
}

/**
 * Extracts the version from dpkg output such as `0.1.0 install ok installed`. Returns undefined if the package is only
 * partially installed or has been removed.
 */
function debVersion(text: string | undefined): string | undefined {
  return /^(\S+) \S+ ok installed$/.exec(text ?? '')?.[1];
}

function agentStatus(json: string | undefined, failed: string | undefined): AgentStatus {
  if (failed !== undefined) return { kind: 'failed', said: failed };
  if (json === undefined) return { kind: 'absent' };
  const parsed = parseJson(json);
  if (parsed === undefined) return { kind: 'failed', said: 'the output is not valid JSON' };
  const identity = textsOf(parsed.identity, 'cluster', 'node');
  const joinToken = textsOf(parsed.joinToken, 'node', 'expiresAt');
  const hasMember = textsOf(parsed.dataDir, 'state')?.state === 'ours';
  return { kind: 'known', identity, joinToken, ...(hasMember ? { hasMember } : {}) };
}

function parseJson(text: string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}

function textsOf<K extends string>(value: unknown, ...keys: K[]): Record<K, string> | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const entries = keys.map((key) => [key, (value as Record<string, unknown>)[key]] as const);
  if (entries.some(([, text]) => typeof text !== 'string')) return undefined;
  return Object.fromEntries(entries) as Record<K, string>;
}
