/** Advice shown when new etcd settings fail the rehearsal (a trial run before any member is changed). */
import { coordinator } from '../coordinator.js';

const edit = (what: string) => `edit your topology file to ${what}, then ${coordinator()} apply -f FILE`;

export const rehearsalRefusals = {
  rehearsalFailed: () => ({ next: edit('correct the etcd settings') }),
  disjointSuites: () => ({
    next: `${edit('list both the old and the new suites')}; afterward, remove the old suites and apply the file again`,
  }),
  cannotListen: ({ node }: { readonly node: string }) => ({
    next: `on ${node}: free the port or assign the address (see ss -ltnp and ip address); or ${edit('use another address or port')}`,
  }),
  peerUnreachable: () => ({
    next: `open the port in the firewalls between the hosts; or ${edit('correct the address')}`,
  }),
  quotaBelowMinimum: () => ({
    cause: 'etcd would raise a NOSPACE alarm and reject every write',
    next: edit('raise etcd.quotaBackendBytes to a size such as 8GiB'),
  }),
  databaseOverQuota: () => ({
    cause: 'etcd would raise a NOSPACE alarm and reject every write',
    next: `${edit('raise etcd.quotaBackendBytes')}; or shrink the database: ${coordinator()} compact, then ${coordinator()} defrag`,
  }),
};
