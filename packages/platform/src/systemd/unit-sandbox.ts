/**
 * Renders the sandbox settings for etcd.service. systemd applies drop-ins in file name order. These settings go in a
 * drop-in that is applied first, so that operators can override them. The main drop-in (unit-file.ts) is applied last,
 * so that its start conditions always take effect.
 */
import { isWithinDirectory } from '../files/mounts.js';
import type { EtcdUnit } from '../services/service-manager.js';

export const sandboxFileName = '00-etcd-agent-sandbox.conf';

const head = [
  '# Written by etcd-agent, which replaces it. What you set in a drop-in of your own (systemctl edit etcd) wins over this.',
  '[Service]',
  "# Clear the variables set by the distribution's unit. This file is loaded first, so variables in your drop-ins are kept.",
  'Environment=',
];

/**
 * The OOM killer chooses etcd only if it uses most of the memory. -1000 would exempt even an etcd that exhausts the host.
 * systemd skips the setting in a container that does not permit it.
 */
const oomScore = 'OOMScoreAdjust=-900';

/** Hides the same files as PrivateTmp=, and needs no disk space. */
const emptyTemporaryDirectories = 'TemporaryFileSystem=/tmp:mode=1777 /var/tmp:mode=1777';

/** Settings that apply regardless of where the data directory is. */
export const baseSandboxSettings: readonly string[] = [
  'NoNewPrivileges=yes',
  'CapabilityBoundingSet=',
  '# Protect data and keys: make new files private and disable core dumps.',
  'UMask=0077',
  'LimitCORE=0',
  '# PrivateDevices= and PrivateTmp= are not used, because they fail the start if /tmp is full.',
  'DevicePolicy=closed',
  'ProtectClock=yes',
  'ProtectControlGroups=yes',
  'ProtectHostname=yes',
  'ProtectKernelLogs=yes',
  'ProtectKernelModules=yes',
  'ProtectKernelTunables=yes',
  '# ProcSubset=pid is omitted because etcd reads /proc/sys/net/core/somaxconn and, for metrics, /proc/stat.',
  'ProtectProc=invisible',
  'RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK',
  'RestrictNamespaces=yes',
  'RestrictRealtime=yes',
  'RestrictSUIDSGID=yes',
  'LockPersonality=yes',
  'MemoryDenyWriteExecute=yes',
  'KeyringMode=private',
  'SystemCallArchitectures=native',
  'SystemCallErrorNumber=EPERM',
  '# Use a deny list: older systemd versions ignore unknown system call groups, which would break an allow list.',
  'SystemCallFilter=~@clock @cpu-emulation @debug @module @mount @obsolete @privileged @raw-io @reboot @resources @swap',
];

/**
 * Sandbox settings and the directories that they restrict. A setting is omitted if it would block access to etcd's
 * data.
 */
const protections = [
  { setting: 'ProtectSystem=full', directories: ['/usr', '/boot', '/efi', '/etc'] },
  // ProtectHome= would block the start while /home is a hung network mount.
  { setting: 'InaccessiblePaths=-/root', directories: ['/root'] },
  { setting: emptyTemporaryDirectories, directories: ['/tmp', '/var/tmp'] },
] as const;

/**
 * Renders the sandbox drop-in. ProtectSystem=strict is not used because it would need an exception for the data
 * directory, and that path may be a mount point, a symlink or missing. It would also add little, because the etcd user
 * can write almost nowhere else.
 *
 * @param earlierTexts the unit files that systemd applies before this one. Their OOM score is kept.
 */
export function renderSandbox(
  { dataDir, walDir, walDisks = [] }: Pick<EtcdUnit, 'dataDir' | 'walDir' | 'walDisks'>,
  earlierTexts: readonly string[] = [],
): string {
  const data = [dataDir, walDir ?? dataDir, ...walDisks];
  const closed = protections.map(({ setting, directories }) => {
    const directory = directories.find((each) => data.some((path) => isWithinDirectory(path, each)));
    return directory === undefined
      ? setting
      : `# ${setting} is omitted because etcd stores its data in ${directory}.`;
  });
  const hasOwnScore = earlierTexts.some((text) => /^\s*OOMScoreAdjust\s*=/m.test(text));
  const score = hasOwnScore ? `# ${oomScore} is omitted because the unit has its own value.` : oomScore;
  return [...head, score, ...closed, ...baseSandboxSettings, ''].join('\n');
}
