/** Ownership and permissions for files in /etc/etcd. */
import type { WriteOptions } from '@etcd-agent/platform';
import { Fault } from '@etcd-agent/protocol';
import { type AgentHost, etcdAccount } from '../../host/agent-host.js';

/**
 * Returns the owners and modes for etcd's configuration files: 0750 for a new directory and 0640 for private keys, with
 * group etcd. If etcd and the agent run as the same user, the modes are 0700 and 0600.
 */
export async function etcdFilePermissions(
  host: AgentHost,
): Promise<{ directory: WriteOptions; public: WriteOptions; secret: WriteOptions }> {
  const account = await etcdAccount(host);
  switch (account.kind) {
    case 'missing':
      throw new Fault(
        'failed',
        `account ${account.name} does not exist on this host`,
        'Install the etcd package.',
      );
    case 'own':
      return { directory: { mode: 0o700 }, public: { mode: 0o644 }, secret: { mode: 0o600 } };
    case 'account': {
      const owner = { uid: 0, gid: account.owner.gid };
      return {
        directory: { mode: 0o750, owner },
        public: { mode: 0o644, owner },
        secret: { mode: 0o640, owner },
      };
    }
  }
}
