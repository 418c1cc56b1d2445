/** Refusals about the etcd of a host: whether there is one, which, and where it comes from. */
import { coordinator, sameCommand } from '../coordinator.js';
import type { About } from '../row.js';

const inTopology = (install: string) =>
  `put etcd: { install: ${install} } into your copy of the topology (coordinator template shows how), then ${coordinator()} apply -f FILE`;

export const etcdRefusals = {
  noEtcd: () => ({ next: `install etcd there, or ${inTopology('...')}` }),
  etcdSourceUnnamed: () => ({ next: inTopology('...') }),
  etcdNotByPackage: () => ({ next: inTopology('{ from: file, file: F, sha256: HEX }') }),
  etcdBroken: ({ node, path }: { node: string; path: string }) => ({ next: `on ${node}: ${path} --version` }),
  etcdNamedByAgent: ({ node }: About) => ({
    next: `take etcdBinary out of agent.yaml on ${node} and restart etcd-agent`,
  }),
  etcdFileLost: () => ({
    cause: 'an export of the state does not carry it',
    next: `${coordinator()} etcd install --file FILE, with the file that has this SHA-256`,
  }),
  etcdFileDiffers: () => ({
    next: 'compare both with the list of hashes that the file was published with',
  }),
  etcdVersionsDiffer: () => ({ next: 'install a supported etcd, the same version on every node' }),
  etcdTooOld: ({ minor }: { minor: string }) => ({ next: `install etcd ${minor} or newer` }),
  etcdSkipsMinor: ({ minor }: { minor: string }) => ({
    next: `before the host or its etcd restarts: install etcd ${minor}, and keep the package manager from upgrading it (apt-mark hold, dnf versionlock)`,
  }),
  upgradeGate: () => ({
    next: `docs/upgrade.md has the path from each version; what is installed: ${coordinator()} check`,
  }),
  upgradeWithoutAuth: () => ({
    next: [`${coordinator()} auth disable`, sameCommand(), `${coordinator()} auth enable`].join('\n'),
  }),
  storedMembersWrong: () => ({
    next: [
      `wait a minute for the agents to correct the list, then: ${sameCommand()}`,
      `if it stays wrong, with etcd 3.5 installed: ${coordinator()} restart`,
    ].join('\n'),
  }),
  etcdUpgradeUnderWay: ({ version }: { version: string }) => ({
    next: `an upgrade of etcd is under way: when all members are healthy, ${version} there too`,
  }),
  etcdUntried: () => ({ next: 'try it on a test cluster, or install a tested version' }),
  etcdUntriedInUse: () => ({
    next: `keep a snapshot that was tried: ${coordinator()} snapshot save --verify`,
  }),
};
