/** What `check`, and a bootstrap before etcd begins, find on hosts and between them. */
import { coordinator } from '../coordinator.js';
import type { About } from '../row.js';
import { shellWord } from '../shell-word.js';

const applied = (change: string) => `${change}, then ${coordinator()} apply -f FILE`;
type OfDir = { readonly dataDir: string };

export const checkRefusals = {
  seeEtcdCheck: () => ({ next: 'see the check etcd' }),
  otherEtcdRuns: ({ node }: About) => ({
    next: `if nobody needs it, on ${node}: systemctl disable --now etcd`,
  }),
  unitUnusable: ({ node }: About) => ({
    next: `on ${node}: systemctl status etcd; systemctl unmask etcd`,
  }),
  settingsIgnored: () => ({
    next: applied('put what you need of it into the topology, before the bootstrap'),
  }),
  noAccount: ({ node }: About) => ({
    next: `on ${node}: useradd --system --user-group etcd; or set etcdUser in agent.yaml`,
  }),
  directoryClosed: ({ node, path }: { node: string; path: string }) => ({
    next: `on ${node}: chmod a+x ${shellWord(path)}`,
  }),
  dataDirUnreadable: ({ node, dataDir }: OfDir & { node: string }) => ({
    next: `on ${node}: ls -ld ${dataDir}; etcd-agent must be able to read it`,
  }),
  diskTooFull: ({ dataDir }: OfDir) => ({ next: `make room under ${dataDir}` }),
  diskSmall: ({ dataDir, size }: OfDir & { size: string }) => ({
    next: `room for a full database and a copy of it is ${size}: a larger file system under ${dataDir}`,
  }),
  diskSlow: ({ dataDir }: OfDir) => ({
    next: `a faster disk under ${dataDir}, or a longer heartbeatInterval and electionTimeout`,
  }),
  memoryShort: () => ({ next: 'more memory, or fewer other programs on that host' }),
  memorySwapped: () => ({ next: 'swapoff -a on that host, or more memory' }),
  addressNotThere: () => ({ next: applied('correct the address in your topology file') }),
  portUnusable: () => ({
    next: `${applied('correct the port in your topology file')}; or what stops etcd-agent from listening there`,
  }),
  notReachable: () => ({ next: 'open the port in the firewalls between the hosts' }),
  otherSourceAddress: () => ({
    next: applied('use that address for the node, or add it to the ips of the node in the topology'),
  }),
};
