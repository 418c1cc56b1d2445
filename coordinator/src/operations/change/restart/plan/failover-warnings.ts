/** Describes what a reboot does to the Patroni clusters whose primary runs on one of the hosts. */
import { type DnsReport, isLocalAddress } from '@etcd-agent/protocol';
import { shellQuote } from '../../../../base/advice/shell-quote.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import type { PatroniMember, RunningPatroni } from '../../../../cluster/patroni/plan/facts.js';
import { patronictlCommand, patronictlHint } from '../../../../cluster/patroni/plan/patronictl.js';
import { isLoopback } from '../../../../store/topology/addresses.js';
import type { NodeAddress } from '../../../../store/topology/node-addresses.js';

export interface RebootedHost {
  readonly nodeAddress: NodeAddress;
  /** The host's addresses, and its lookups of the Patroni members' names. Older agents have none. */
  readonly report: DnsReport | undefined;
}

export function failoverWarnings(
  clusters: readonly RunningPatroni[],
  hosts: readonly RebootedHost[],
): string[] {
  const nodeOf = (member: PatroniMember): string | undefined =>
    hosts.find((host) => runsOn(member, host))?.nodeAddress.name;
  return clusters.flatMap(({ prefix, members, primary, isPaused }) => {
    const node = members.filter(({ name }) => name === primary).map(nodeOf)[0];
    if (node === undefined) return [];
    const subject = `warning: ${node} runs ${primary}, the primary of Patroni cluster ${prefix}`;
    const replicas = members.filter(({ name }) => name !== primary);
    const candidates = replicas.filter((member) => nodeOf(member) !== node);
    const downtime = 'the database is down until the host returns';
    if (candidates.length === 0) return [`${subject}; no other host runs a replica, so ${downtime}`];

    const effect = isPaused ? `Patroni is paused, so ${downtime}` : 'rebooting it causes a failover';
    const unaffected = candidates.filter((member) => nodeOf(member) === undefined);
    const names = (unaffected.length > 0 ? unaffected : candidates).map(({ name }) => name);
    // Without a candidate, patronictl asks for one.
    const switchover = patronictlCommand(
      'switchover',
      prefix,
      names.length === 1 ? `--candidate ${shellQuote(names[0]!)}` : '',
    );
    const others = hosts.map(({ nodeAddress }) => nodeAddress.name).filter((name) => name !== node);
    const [title, ...steps] =
      unaffected.length > 0
        ? [`switch over to ${names.join(' or ')} first`, switchover]
        : [
            "every replica's host reboots too, so run these commands instead",
            reboot(others),
            switchover,
            reboot([node]),
          ];
    return [
      [
        `${subject}; ${effect}`,
        `  ${title}:`,
        ...steps.map((step) => `    ${step}`),
        `  ${patronictlHint}`,
      ].join('\n'),
    ];
  });
}

function reboot(nodes: readonly string[]): string {
  return `${coordinator()} restart ${nodes.join(' ')} --reboot`;
}

function runsOn(member: PatroniMember, { nodeAddress, report }: RebootedHost): boolean {
  const { name, address, peerAddress, dns, ips } = nodeAddress;
  const { local = [], lookups = [] } = report ?? {};
  const hosts = member.hosts.filter((host) => host !== 'localhost' && !isLoopback(host));
  // A loopback address identifies no host.
  if (hosts.length === 0) return member.name === name;
  const resolved = lookups
    .filter(({ addresses }) => addresses.some((each) => isLocalAddress(each, local)))
    .map((lookup) => lookup.name);
  return [address, peerAddress, ...dns, ...ips, ...local, ...resolved].some((own) => hosts.includes(own));
}
