/** Refusals about what `install` finds on hosts: the system, packages, and an agent that does not answer. */
import { runAgain } from '../again.js';
import { coordinator } from '../coordinator.js';
import type { About } from '../row.js';

/** What opens ports in the firewalls that have a command for it. */
const openPorts: Readonly<Record<string, (ports: readonly number[]) => string>> = {
  firewalld: (ports) =>
    `firewall-cmd --permanent --add-port={${ports.join(',')}}/tcp && firewall-cmd --reload`,
  ufw: (ports) => `ufw allow ${ports.join(',')}/tcp`,
};

export const hostRefusals = {
  noSystemd: () => ({ next: 'without systemd the agent is run by hand: etcd-agent run' }),
  hostTooOld: () => ({ next: 'upgrade the host' }),
  noPackageManager: () => ({
    next: 'install the agent by hand: install.md in /usr/share/doc/etcd-coordinator, or in docs of a checkout',
  }),
  noPackages: () => ({
    next: `${coordinator()} install --package FILE.deb --package FILE.rpm, or --repo where the hosts have a repository with etcd-agent`,
  }),
  notPackages: () => ({
    next: '--package with etcd-agent_VERSION_ARCH.deb and etcd-agent-VERSION-RELEASE.ARCH.rpm, named as they were built',
  }),
  noPackageFits: ({ kind, machine }: { kind: string; machine: string }) => ({
    next: `besides the others: --package with a .${kind} for ${machine}`,
  }),
  packageOlder: () => ({
    next: 'give the newer package: an older agent may not read what a newer one has written',
  }),
  packageNotThere: ({ node }: About) => ({
    next: `on ${node}: look at the log of apt or dnf, and at: etcd-agent --version`,
  }),
  agentConfigWrong: () => ({ next: 'mend what it names (/etc/etcd-agent/agent.yaml, probably)' }),
  otherNodeThere: () => ({
    next: 'is it the right host? If it changes its place for good: stop etcd and etcd-agent there and move /var/lib/etcd-agent aside',
  }),
  identityLost: ({ node }: About) => ({
    next: `${coordinator()} token ${node} --replace > /dev/null, then this again: it takes that token there`,
  }),
  agentFails: ({ node }: About) => ({
    next: `on ${node}: journalctl -u etcd-agent -n 50; then ${runAgain}`,
  }),
  agentListensElsewhere: ({ node, port }: { node: string; port: number }) => ({
    cause: 'its own configuration has another address or port than the topology',
    next: `on ${node}: listen: "[::]:${port}" in /etc/etcd-agent/agent.yaml, systemctl restart etcd-agent; then ${runAgain}`,
  }),
  /** `firewall`: the one that was found on the host. */
  portsClosed: ({
    node,
    ports,
    firewall,
  }: {
    node: string;
    ports: readonly number[];
    firewall: string | undefined;
  }) => {
    const open = openPorts[firewall ?? '']?.(ports);
    return {
      cause:
        firewall === undefined
          ? 'a firewall between here and there drops it'
          : `${firewall} on ${node} drops it, or a firewall on the way`,
      next: `${open === undefined ? `let TCP ports ${ports.join(', ')} through to ${node}` : `on ${node}: ${open}`}; then ${runAgain}`,
    };
  },
};
