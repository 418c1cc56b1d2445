/** Selects how this host runs etcd and its tools for anything other than the member. */
import { type LauncherConfig, nobodyUser, type ProcessPriority } from '@etcd-agent/platform';
import { type AgentHost, etcdAccount } from './agent-host.js';

export interface LauncherHost extends Pick<AgentHost, 'config' | 'paths' | 'accounts'> {
  readonly services: Pick<AgentHost['services'], 'kind'>;
}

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
    user: account.kind === 'missing' ? nobodyUser : { name: account.name, owner: account.owner },
  };
}
