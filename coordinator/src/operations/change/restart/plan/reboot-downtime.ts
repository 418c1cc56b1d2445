/** Refuses reboots that take down a small etcd cluster, or the host of a Patroni primary. */

import type { PatroniMember, RunningPatroni } from '@etcd-agent/etcd';
import { type DnsReport, isLocalAddress } from '@etcd-agent/protocol';
import { shellQuote } from '../../../../base/advice/shell-quote.js';
import { coordinator, rerunCommandWithoutDryRun } from '../../../../base/advice/suggested-commands.js';
import { type Override, refuseHarm, type Warning } from '../../../../base/advice/warning.js';
import { patronictlCommand, withPatronictlHint } from '../../../../cluster/patroni/plan/patronictl.js';
import { isLoopback } from '../../../../store/topology/addresses.js';
import type { NodeAddress } from '../../../../store/topology/node-addresses.js';

export interface RebootedHost {
  readonly nodeAddress: NodeAddress;
  /** The host's addresses, and its lookups of the Patroni members' names. Undefined if no Patroni was found. */
  readonly report: DnsReport | undefined;
}

export interface RebootFacts {
  readonly memberCount: number;
  readonly clusters: readonly RunningPatroni[];
  /** The hosts to reboot. */
  readonly hosts: readonly RebootedHost[];
}

/** Throws Failure if the reboots interrupt etcd or PostgreSQL. With `--allow-downtime`, returns warnings instead. */
export function guardRebootDowntime(
  { memberCount, clusters, hosts }: RebootFacts,
  allowDowntime: boolean,
): Warning[] {
  const override: Override = {
    flag: '--allow-downtime',
    isGiven: allowDowntime,
    effect: 'accepts the downtime',
  };
  const harms = clusters.flatMap((cluster) => findFailover(cluster, hosts) ?? []);
  if (memberCount < 3 && hosts.length > 0)
    harms.unshift({
      what: `the cluster has only ${memberCount === 1 ? 'one member' : 'two members'}, so etcd is down until each host returns`,
      next: 'add nodes first, until the cluster has three; see docs/guides/nodes.md',
    });
  const [first, ...others] = harms;
  if (first === undefined) return [];
  // The override accepts all of them, so the refusal lists all.
  const where = others.map(({ what }) => what);
  return [refuseHarm({ ...first, where }, override)];
}

function findFailover(
  { prefix, members, primary, isPaused }: RunningPatroni,
  hosts: readonly RebootedHost[],
): { readonly what: string; readonly next: string } | undefined {
  const nodeOf = (member: PatroniMember): string | undefined =>
    hosts.find((host) => runsOn(member, host))?.nodeAddress.name;
  const node = members.filter(({ name }) => name === primary).map(nodeOf)[0];
  if (node === undefined) return undefined;
  const subject = `${node} runs ${primary}, the primary of Patroni cluster ${prefix}`;
  const replicas = members.filter(({ name }) => name !== primary);
  const candidates = replicas.filter((member) => nodeOf(member) !== node);
  const downtime = 'the database is down until the host returns';
  if (candidates.length === 0)
    return {
      what: `${subject}; no other host runs a replica, so ${downtime}`,
      next: 'start a replica on another host, and switch over to it first',
    };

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
  const steps =
    unaffected.length > 0
      ? [switchover, rerunCommandWithoutDryRun()]
      : [reboot(others), switchover, reboot([node])];
  return { what: `${subject}; ${effect}`, next: withPatronictlHint(steps).join('\n') };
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
