/** The operating system calls that a takeover needs in addition to `AgentHost`. Tests supply their own. */
import { open } from 'node:fs/promises';
import {
  type FileOwner,
  processIdentity,
  reloadSystemd,
  type ServiceManager,
  systemdServices,
  withSymlinkSafeTarget,
} from '@etcd-agent/platform';
import type { AgentHost } from '../host/agent-host.js';

/** The unit that the agent manages. */
export const managedUnitName = 'etcd.service';

export interface AdoptionSystem {
  /** The directory of local systemd units, or undefined if systemd does not manage etcd. */
  readonly unitDirectory: string | undefined;
  unit(name: string): Pick<ServiceManager, 'start' | 'stop'>;
  reload(): Promise<void>;
  isRunning(pid: number): Promise<boolean>;
  /** Changes the owner of a file or directory, and syncs the change to disk. */
  chown(path: string, owner: FileOwner): Promise<void>;
}

export function linuxAdoptionSystem({ services }: Pick<AgentHost, 'services'>): AdoptionSystem {
  const isSystemd = services.kind === 'systemd';
  return {
    unitDirectory: isSystemd ? '/etc/systemd/system' : undefined,
    unit: (name) => (name === managedUnitName ? services : systemdServices({ name })),
    reload: isSystemd ? reloadSystemd : async () => {},
    isRunning: async (pid) => (await processIdentity(pid)).kind === 'running',
    async chown(path, { uid, gid }) {
      const handle = await withSymlinkSafeTarget(path, (target) => open(target, 'r'));
      try {
        await handle.chown(uid, gid);
        await handle.sync();
      } finally {
        await handle.close();
      }
    },
  };
}
