/** Selects how this host runs etcd and its tools for anything other than the member. */
import type { LauncherConfig, ProcessPriority } from '@etcd-agent/platform';
import { type AgentHost, etcdAccount } from './agent-host.js';

export interface LauncherHost extends Pick<AgentHost, 'config' | 'paths' | 'accounts'> {
  readonly services: Pick<AgentHost['services'], 'kind'>;
}

/** Replaces etcd's account until that exists, so that a missing account never means root. */
const nobody: NonNullable<LauncherConfig['user']> = { name: 'nobody', owner: { uid: 65_534, gid: 65_534 } };

export async function createLauncher(
  host: LauncherHost,
  priority: ProcessPriority = 'normal',
): Promise<LauncherConfig> {
  const launcher: LauncherConfig = {
    serviceManager: host.services.kind,
    runDir: host.paths.runDir,
    priority,
  };
  const account = await etcdAccount(host);
  if (account.kind === 'own' || process.getuid?.() !== 0) return launcher;
  return {
    ...launcher,
    user: account.kind === 'missing' ? nobody : { name: account.name, owner: account.owner },
  };
}
