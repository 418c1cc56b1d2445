/** Decides whether an existing cluster can be taken over. All problems are reported together. */
import { checkVersionSupport, envVariableOf, knownOptions, parseEtcdVersion } from '@etcd-agent/etcd';
import { rerunAdvice } from '../../../../base/advice/retry.js';
import { rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import type { InspectionFacts } from '../../inspect/plan/facts.js';
import type { InspectionFinding } from '../../inspect/plan/finding-catalog.js';
import { isSettingEnabled, type MatchedMember } from '../../inspect/plan/match-members.js';
import { planInspection } from '../../inspect/plan/plan-inspection.js';

export interface TakeoverProblem {
  readonly node: string | null;
  readonly why: string;
  readonly fix: string;
}

/** A member whose host and etcd process were found. */
export interface DiscoveredMember extends MatchedMember {
  readonly node: string;
  readonly host: NonNullable<MatchedMember['host']>;
  readonly etcd: NonNullable<MatchedMember['etcd']>;
  readonly endpoint: NonNullable<MatchedMember['endpoint']>;
}

/** The findings of `adopt inspect` that prevent a takeover. */
const blocking: readonly InspectionFinding['id'][] = [
  'noQuorum',
  'memberUnhealthy',
  'memberUnstarted',
  'memberNotChecked',
  'otherCluster',
  'separateServers',
  'learner',
  'alarm',
  'versionsDiffer',
  'hostNotInspected',
  'etcdNotRunning',
  'severalEtcds',
  'hostInOtherCluster',
  'stackedControlPlane',
  'fileChanged',
];

/**
 * Matches each member to a node. Throws Failure unless every member is healthy and every node runs exactly one of them.
 * `taken` lists the nodes that the agents already manage, whose files are not checked.
 */
export function requireAdoptableMembers(
  facts: InspectionFacts,
  taken: readonly string[],
): DiscoveredMember[] {
  const { members, findings } = planInspection(facts);
  const nodeOf = (label: string | null) => members.find((each) => each.label === label)?.host?.node ?? label;
  const problems = findings
    .filter(
      ({ id, node }) => blocking.includes(id) && !(id === 'fileChanged' && taken.includes(nodeOf(node)!)),
    )
    .map(({ id, node, message, consequence, fix }) => ({
      node: nodeOf(node),
      why: id === 'stackedControlPlane' ? `${message}. ${consequence}` : message,
      fix: fix!,
    }));
  refuseTakeoverProblems([...members.flatMap(memberProblems), ...problems]);
  refuseTakeoverProblems([
    ...members
      .filter(({ etcd }) => etcd === undefined)
      .map(({ label, id }) => ({
        node: label,
        why: `no agent found member ${id} running on its host`,
        ...fixes.topology,
      })),
    ...facts.hosts
      .filter((host) => !members.some((member) => member.host === host))
      .map(({ node }) => ({ node, why: 'this node is not a member of the cluster', ...fixes.topology })),
  ]);
  return members.map((member) => ({ ...member, node: member.host!.node }) as DiscoveredMember);
}

const fixes = { topology: { fix: 'List exactly the hosts of the members in the topology.' } };

function memberProblems({ label, host, etcd, endpoint }: MatchedMember): TakeoverProblem[] {
  const node = host?.node ?? label;
  const problems: TakeoverProblem[] = [];
  const version = parseEtcdVersion(endpoint?.version ?? '');
  if (endpoint?.isHealthy && endpoint.status === null)
    problems.push({
      node,
      why: `${endpoint.url} denied the status request`,
      fix: 'Use credentials that have the root role.',
    });
  if (version !== undefined && checkVersionSupport(version).kind === 'refuse')
    problems.push({
      node,
      why: `etcd ${version.text} is not supported`,
      fix: 'Upgrade etcd first, or copy its data into a new cluster with the migrate command.',
    });
  // The agent never passes the option on, but a rollback restarts the previous launcher.
  if (isSettingEnabled(etcd, 'ETCD_FORCE_NEW_CLUSTER'))
    problems.push({
      node,
      why: 'force-new-cluster is enabled, so a restart, a rollback or adopt undo would split the cluster',
      fix: "Before any restart, remove force-new-cluster from etcd's configuration and run systemctl daemon-reload. Then restart that member.",
    });
  if (etcd?.launcher.kind === 'container')
    problems.push({
      node,
      why: 'etcd runs in a container that is not a static pod, so the agent cannot stop it',
      fix: 'Run the member from a systemd unit, or copy the data into a new cluster with the migrate command.',
    });
  else if (etcd !== undefined && (!etcd.isComplete || etcd.wal === null || etcd.dataDir === null))
    problems.push({
      node,
      why: `cannot read all of etcd's settings and data${etcd.unreadable.length > 0 ? `: ${etcd.unreadable.join(', ')}` : ''}`,
      fix: 'Run etcd from a systemd unit that sets its options directly, with its files outside /home and /root.',
    });
  return problems;
}

export function refuseTakeoverProblems(problems: readonly TakeoverProblem[]): void {
  if (problems.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: 'this cluster cannot be adopted as it is',
    where: problems.map(({ node, why }) => (node === null ? why : `${node}: ${why}`)),
    next: [...new Set(problems.map(({ fix }) => fix)), `then ${rerunAdvice}`].join('\n'),
  });
}

/** An etcd option that no member sets is accepted, because the members that set it may already be taken. */
export function refuseUnknownOptions(drop: readonly string[], members: readonly DiscoveredMember[]): void {
  const used = members.flatMap(({ etcd }) => etcd.settings.map(({ name }) => name));
  const unknown = drop.filter((name) => ![...knownOptions, ...used].includes(envVariableOf(name)));
  if (unknown.length === 0) return;
  throw new Failure({
    exit: 'usage',
    what: `--drop names options that etcd does not have: ${unknown.join(', ')}`,
    next: 'run adopt take without --drop to list the options that cannot be kept',
  });
}

/** Throws Failure if restarting one member stops the cluster, unless the operator has accepted that. */
export function refuseDowntime(members: number, allowDowntime: boolean): void {
  if (members >= 3 || allowDowntime) return;
  throw new Failure({
    exit: 'refused',
    what: `a cluster of ${members} member${members === 1 ? '' : 's'} is unavailable while a member restarts`,
    next: `to accept a short outage: ${rerunCommand('--allow-downtime')}`,
  });
}
