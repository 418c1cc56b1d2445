/** Enables the symlink guard in the agent, and passes it on to the agent's workers. */
import { linuxAccounts, minimalEnvironment, setSymlinkGuard } from '@etcd-agent/platform';

interface GuardSettings {
  readonly etcdUser: string;
  readonly trustedDirectories: readonly string[];
}

const variable = 'WORKER_SYMLINK_GUARD';
let current: GuardSettings | undefined;

/** The guard is needed only if the agent has privileges that etcd lacks. */
export function guardSymlinks(settings: GuardSettings): void {
  const { etcdUser, trustedDirectories } = settings;
  current = settings;
  if (process.platform !== 'linux' || process.getuid?.() !== 0 || etcdUser === '') return;
  setSymlinkGuard({
    trustedDirectories,
    async etcdUid() {
      const account = await linuxAccounts.lookupAccount(etcdUser);
      return account.kind === 'missing' ? undefined : account.uid;
    },
  });
}

export function workerEnvironment(): Readonly<Record<string, string>> {
  return { ...minimalEnvironment, ...(current && { [variable]: JSON.stringify(current) }) };
}

/** The worker's side of `workerEnvironment`. */
export function inheritSymlinkGuard(): void {
  const settings = process.env[variable];
  if (settings !== undefined) guardSymlinks(JSON.parse(settings) as GuardSettings);
}
