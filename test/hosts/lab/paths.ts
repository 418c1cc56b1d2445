/**
 * All names and paths that a lab uses on the test machine. Anything with one of these names belongs to the lab and may
 * be removed when a run starts; nothing else is touched. The names are machine-wide, so they identify the checkout and
 * the slot.
 */
import { createHash } from 'node:crypto';
import { existsSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** This file runs from its source under vitest, and from test/dist in the SELinux guest test. */
export const checkoutDir = fileURLToPath(import.meta.url).replace(/\/test\/(dist\/)?hosts\/lab\/[^/]+$/, '');

/** Ignored by git. */
export const cacheDir = resolvedIfPresent(join(checkoutDir, '.cache', 'hosts'));

/** The read-only mount point of the checkout on a host. */
export const checkoutInHost = '/opt/etcd-agent';

/** The mount point of this machine's Node.js on a host, for running parts of the checkout. It is not on the PATH. */
export const nodeInHost = '/opt/etcd-agent-node';

/** The resources of one lab. A checkout can run one lab per slot at a time. */
export interface LabSlot {
  /** Starts at 1. */
  readonly number: number;
  /** The prefix of every machine-wide name that the lab creates. */
  readonly prefix: string;
  /** Holds the hosts' layers, the coordinator's state and the console logs. Every run recreates it. */
  readonly runDir: string;
  /** Allows one run at a time. */
  readonly lockFile: string;
}

const slotsMax = 4;
export const labSlots: readonly LabSlot[] = Array.from({ length: slotsMax }, (_, at) => slotOf(at + 1));

/** Makes a child run use its parent's slot. */
export const slotEnvVariable = 'ETCD_AGENT_TEST_SLOT';

/** This process's slot. vitest numbers its workers from 1. */
export const currentSlot: LabSlot =
  labSlots[(Number(process.env[slotEnvVariable] ?? process.env.VITEST_POOL_ID ?? 1) - 1) % slotsMax] ??
  labSlots[0]!;
export const { prefix, runDir } = currentSlot;

/** The network namespace of the bridge; the coordinator runs in it. */
export const labNamespace = networkNamespaceOf('bridge');

/** The name of a host's network namespace, which is also its systemd-nspawn machine name. */
export function networkNamespaceOf(host: string, of = currentSlot): string {
  return `${of.prefix}-${host}`;
}

/** The directory whose files `ip netns exec` mounts over their counterparts in /etc. */
export function namespaceConfig(namespace: string): string {
  return join('/etc/netns', namespace);
}

function slotOf(number: number): LabSlot {
  const digest = createHash('sha256').update(checkoutDir).digest('hex').slice(0, 6);
  return {
    number,
    prefix: `etcd-lab-${digest}-${number}`,
    runDir: join(cacheDir, `run-${number}`),
    lockFile: join(cacheDir, `lock-${number}`),
  };
}

/** The coordinator and the applications have separate addresses. */
export const subnet = { coordinator: '192.168.124.1', application: '192.168.124.2', bits: 24 };

/** The hosts that a lab can have. */
export const hostAddresses = {
  etcd0: '192.168.124.22',
  etcd1: '192.168.124.23',
  etcd2: '192.168.124.24',
  etcd3: '192.168.124.25',
  etcd4: '192.168.124.26',
  etcd5: '192.168.124.27',
} as const;
export type HostName = keyof typeof hostAddresses;
export const allHostNames = Object.keys(hostAddresses) as HostName[];
export const fiveHostNames = allHostNames.slice(0, 5);
/** The runbook's hosts, which most labs have. */
export const hostNames = fiveHostNames.slice(0, 3);

/** The cleanup finds the lab's mounts by their paths, which the kernel lists without symbolic links. */
function resolvedIfPresent(path: string): string {
  return existsSync(path) ? realpathSync(path) : path;
}

/** The options that make etcdctl on a node an administrator. With authentication, the member's own certificate has no user. */
export const agentTlsOptions: readonly string[] = [
  '--cacert=/etc/etcd/etcd-root-ca.pem',
  '--cert=/var/lib/etcd-agent/certificates/etcd-client.pem',
  '--key=/var/lib/etcd-agent/keys/etcd-client-key.pem',
];
