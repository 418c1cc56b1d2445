/** Advice steps shared by the tables in healing/, which explain why an agent postpones self-healing. */

import type { AdviceContext, AdviceEntry, AdviceStep } from './advice-entry.js';
import { suggestedApplyCommand } from './apply-commands.js';
import { doubleQuotaCommand } from './double-quota.js';
import { shellQuote } from './shell-quote.js';
import { coordinator } from './suggested-commands.js';

/** Suggests following the node's events. Used when the operator only needs to wait. */
export const followEventsCommand = (node: string) =>
  `to watch progress: ${coordinator()} events --node ${node} --follow`;

export const watchEvents = ({ node }: AdviceContext): AdviceStep[] => [
  { text: followEventsCommand(node), pointsTo: 'events' },
];

export const seeStatus = (purpose: string): AdviceStep => ({
  text: `${purpose}: ${coordinator()} status`,
  pointsTo: 'status',
});

export const seeExplain = (purpose: string, node: string): AdviceStep => ({
  text: `${purpose}: ${coordinator()} explain ${node}`,
  pointsTo: 'explain',
});

export const runOnNode = (command: string | ((dataDir: string) => string)) => (context: AdviceContext) => [
  `on ${context.node}: ${typeof command === 'string' ? command : command(quotedDataDir(context))}`,
];

/**
 * Suggests a command for reading the etcd log. Uses journalctl unless the agent reports a different command, as it does
 * on hosts without systemd.
 */
export const checkEtcdLog = ({ node, evidence }: AdviceContext) =>
  `check the etcd log on ${node}: ${evidence?.log ?? 'journalctl -u etcd -n 50'}`;

export const quotedDataDir = ({ dataDir = '/var/lib/etcd' }: AdviceContext) => shellQuote(dataDir);

export const editTopology = (change: string) => `${change} in the topology, then ${suggestedApplyCommand()}`;

export const reissueCertificates = () => [
  `${coordinator()} bootstrap   # issues new certificates, and keeps the data`,
];

export const recoverQuorum = () => [
  'if hosts or disks are offline, bring them back online; the agents then recover the cluster automatically',
  readdressAdvice(),
  `if the data on those hosts is lost or damaged: ${coordinator()} recover --dry-run   # shows what can be recovered without making changes`,
];

/** The agents name a slow member only after 30 s. */
export const slowReadsAdvice: AdviceEntry = {
  cause: 'reads time out because the leader or most members are slow; repairs wait until reads succeed',
  next: () => [`to see which member is slow, and why: ${coordinator()} status --watch`],
};

/** Suggests listing each prefix that the agent has reported. Applications choose the names, so they must be quoted. */
export function largestPrefixes({ evidence = {} }: AdviceContext): string[] {
  const lines = [1, 2, 3].flatMap((rank) => {
    const prefix = evidence[`prefix${rank}`];
    return prefix === undefined
      ? []
      : `to inspect ${evidence[`usage${rank}`]}, not counting history: ${coordinator()} data list ${shellQuote(String(prefix))}`;
  });
  return lines.length > 0 ? lines : [`to count the keys by prefix: ${coordinator()} data list`];
}

export const dnsAdvice: AdviceEntry = {
  cause:
    'a DNS name in the topology does not resolve to its host; restarts and repairs are suspended until it does',
  next: () => [
    { text: `to see how each host resolves the names: ${coordinator()} check`, pointsTo: 'check' },
  ],
};

export const accessCause =
  'etcd authentication is rejecting the agents, so they cannot run repairs; etcd is still serving clients';

/**
 * Returns the commands that give the agents access to etcd. Older agents have no client certificate of their own and
 * use the node's etcd certificate, so the user named in that certificate needs the root role.
 */
export const grantRootRole = ({ evidence }: AdviceContext) => {
  const user = shellQuote(String(evidence?.user ?? 'etcd'));
  // This user logs in with the password that `env` exports, so it must be recreated with that password.
  if (user.startsWith('etcd-agent-'))
    return [
      `eval "$(${coordinator()} env)"; ETCDCTL_USER=root etcdctl user add "$ETCDCTL_USER"; ETCDCTL_USER=root etcdctl user grant-role ${user} root   # asks for root's password`,
    ];
  const add =
    evidence?.passwordless === false
      ? `etcdctl user add ${user}:"$(openssl rand -hex 20)"`
      : `etcdctl user add ${user} --no-password`;
  return [
    `${coordinator()} certs renew   # issues every agent a certificate that etcd accepts`,
    `with an older etcd-agent: eval "$(${coordinator()} env)"; ${add}; etcdctl user grant-role ${user} root`,
  ];
};

export function raiseQuota({ evidence }: AdviceContext): string {
  return `if you need all the data: ${doubleQuotaCommand(Number(evidence?.quotaBytes ?? 2 * 1024 ** 3))}`;
}

export function readdressAdvice(): string {
  return `if the hosts have new addresses, update the topology file, then run: ${suggestedApplyCommand()}`;
}
