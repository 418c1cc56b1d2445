/** Refusals about members that do not serve, or that may not be changed now. */
import { runAgainToResume } from '../again.js';
import { coordinator, sameCommand } from '../coordinator.js';
import type { About } from '../row.js';

export const memberRefusals = {
  clusterUnhealthy: () => ({ next: `${coordinator()} status` }),
  /** `command`: what is left to do; without it all of what was asked for. */
  onlyWhenHealthy: ({ command = sameCommand() }: { command?: string } = {}) => ({
    next: `${coordinator()} status; when all is well: ${command}`,
  }),
  noMemberAnswers: () => ({
    cause: 'etcd is down on all of them, or a firewall is between',
    next: `${coordinator()} status`,
  }),
  tlsFails: () => ({
    cause: 'a certificate has expired or is not trusted; the data is not affected',
    next: `${coordinator()} status`,
  }),
  ownCaExpired: () => ({
    next: `name a renewed CA certificate under pki in the topology, then: ${coordinator()} apply -f FILE`,
  }),
  memberUnhealthy: ({ node }: About) => ({ next: `${coordinator()} explain ${node}` }),
  ownHost: ({ others }: { readonly others: readonly string[] }) => ({
    next: [
      ...(others.length === 0 ? [] : [`${coordinator()} restart ${others.join(' ')} --reboot`]),
      `${coordinator()} status; when all is well: systemctl reboot`,
    ].join('\n'),
  }),
  reinstallEtcd: ({ node, version }: { node: string; version: string }) => ({
    next: `reinstall etcd ${version} on ${node}, then: ${sameCommand()}`,
  }),
  upgradeInstead: () => ({ next: `${coordinator()} upgrade` }),
  restartPending: () => ({ next: `${coordinator()} restart --pending` }),
  /** `get` tells the newest revision, in all versions of etcdctl alike. */
  keysNotCompared: () => ({
    next: `to compare them, at a quiet time (1 to 2 s a GiB, in which a member takes no writes): eval "$(${coordinator()} env)"; etcdctl endpoint hashkv --cluster --rev "$(etcdctl get / -w fields | sed -n 's/^"Revision" : //p')"   # all hashes must be equal`,
  }),
  accessDenied: () => ({
    cause:
      "etcd's access control is on, and does not allow it to the user that the operator's certificate names",
    next: `eval "$(${coordinator()} env)"; etcdctl user grant-role USER root, as the root user of etcd`,
  }),
  agentNotUpdated: () => ({ next: runAgainToResume }),
  repairNotEnded: ({ node }: About) => ({
    next: `${coordinator()} explain ${node}; ${coordinator()} events --node ${node}`,
  }),
  removalRefused: ({ node }: About) => ({
    next: `${coordinator()} status; ${coordinator()} explain ${node}`,
  }),
  replacedMeanwhile: ({ node }: About) => ({
    next: `${coordinator()} status; where ${node} is to go all the same: ${coordinator()} member remove ${node}`,
  }),
  notRemoved: ({ node }: About) => ({
    next: `${coordinator()} member remove ${node} again, or ${coordinator()} member replace ${node} to take that back`,
  }),
  removalUnknown: ({ node }: About) => ({
    next: `${coordinator()} member list; where it is still there: ${coordinator()} member remove ${node} again`,
  }),
};
