/** The diagnosis of `etcd-agent status`. It adds the faults that an agent cannot report to the shared catalog. */

import { isCertificateReadFailure, quorum } from '@etcd-agent/etcd';
import type { ExpiryStatus } from '@etcd-agent/pki';
import {
  certificateUse,
  commandAction,
  conditional,
  diagnoseMember,
  duringDrain,
  fixLoggedError,
  hostCommand,
  isFault,
  isWaitRule,
  type Problem,
  problemCatalog,
  problemOf,
  sortBySeverity,
  taskAction,
  unreadableCertificateProblem,
  type Verdict,
  type WaitReason,
  type WaitRule,
  waitAction,
  wrongPeerUrlProblem,
} from '@etcd-agent/protocol';
import { shellQuote } from '@etcd-agent/protocol/shell-quote';
import { retirementAdvice } from '../../host/state/retirement.js';
import type { MemberProbe, StatusFacts } from './facts.js';
import { type ClusterHealth, isMemberResponding, type MemberHealth } from './health.js';

export interface CertificateExpiry {
  readonly name: string;
  readonly notAfter: string;
  readonly status: ExpiryStatus;
}

interface HostState extends StatusFacts {
  readonly cluster: ClusterHealth | null;
  readonly member: MemberHealth | null;
  readonly expiries: readonly CertificateExpiry[];
}

export function diagnoseHost(host: HostState): { verdict: Verdict; diagnosis: Problem[] } {
  const diagnosis = sortBySeverity([
    ...agentProblems(host),
    ...unreadableCertificates(host),
    ...certificateProblems(host),
    // A retired or removed node has no member, and nothing repairs it.
    ...(host.retirement === undefined && !isRemoved(host)
      ? [...wrongPeerUrl(host), ...memberProblems(host)]
      : []),
  ]).map((problem) => duringDrain(problem, hasQuorum(host) ? host.drain?.node : undefined));
  return { verdict: verdictOf(host, diagnosis), diagnosis };
}

/** A node that missed its removal has an older spec, and its agent learns of the removal from the others. */
export function isRemoved({ spec, activity }: Pick<StatusFacts, 'spec' | 'activity'>): boolean {
  if (spec?.unwanted.includes(spec.node)) return true;
  return activity?.waiting.some(({ rule, cause }) => rule === 'rejoinRemoved' && cause === 'wanted') ?? false;
}

function verdictOf(host: HostState, diagnosis: readonly Problem[]): Verdict {
  const { cluster, probes } = host;
  if (cluster === null) return 'unknown';
  // If a majority does not respond, it may still serve on the other side of a partition.
  const silent = cluster.voters - probes.filter(isMemberResponding).length;
  if (!hasQuorum(host)) return silent < quorum(cluster.voters) ? 'down' : 'unknown';
  if (cluster.alarms.length > 0) return 'rejectingWrites';
  return cluster.health === 'healthy' && diagnosis.every(({ severity }) => severity === 'note')
    ? 'serving'
    : 'degraded';
}

function hasQuorum({ cluster, probes }: HostState): boolean {
  return probes.some(({ servesReads }) => servesReads) || cluster?.health === 'readsTimeOut';
}

/** A local fault that may explain an outage must precede that outage. */
function localFault(host: HostState) {
  const isOutage = host.cluster !== null && !hasQuorum(host);
  return {
    nodes: [host.identity?.node ?? host.hostname],
    severity: isOutage ? 'critical' : 'warning',
  } as const;
}

function agentProblems(host: HostState): Problem[] {
  const { agentPid, configProblems, stateProblems, retirement } = host;
  const fault = { ...localFault(host), consequence: 'Nothing would repair the member' };
  const { nodes } = fault;
  const isSystemd = host.serviceManager === 'systemd';
  const start = isSystemd ? 'systemctl restart etcd-agent' : 'etcd-agent run';
  const problems: Problem[] = stateProblems.map(({ id, what, next }) => {
    const entry = id === 'nodeUnconfigured' ? undefined : problemCatalog[id];
    const words = {
      consequence: entry?.consequence ?? fault.consequence,
      ...(entry && id === 'stateFileDamaged' ? { cause: entry.cause, detail: what } : { cause: what }),
    };
    const action =
      id === 'nodeUnconfigured'
        ? commandAction(next, 'sends the configuration again')
        : hostCommand(nodes, next);
    return problemOf(id, { ...fault, ...words, actions: [action] });
  });
  if (configProblems.length > 0)
    problems.unshift(
      problemOf('agentConfigInvalid', {
        ...fault,
        cause: "the agent's configuration is invalid",
        detail: configProblems.join('\n'),
        consequence: 'The agent cannot start',
        actions: [
          agentPid === undefined
            ? taskAction(nodes, 'correct it, then run', start)
            : taskAction(nodes, 'correct it'),
        ],
      }),
    );
  const cannotStart = problems.some(({ id }) => id === 'agentConfigInvalid' || id === 'stateFileDamaged');
  if (agentPid === undefined && !cannotStart)
    problems.push(
      problemOf('agentDown', {
        ...fault,
        cause: 'etcd-agent is not running',
        actions: [hostCommand(nodes, isSystemd ? `${start} || journalctl -u etcd-agent -n 20` : start)],
      }),
    );
  if (retirement !== undefined || isRemoved(host))
    problems.push(
      problemOf('nodeRetired', {
        nodes,
        severity: 'note',
        cause: 'this node was removed from the cluster',
        consequence: 'Its agent does not start etcd',
        actions: [
          taskAction(
            [],
            retirement === undefined
              ? `to add it again, run coordinator member replace ${nodes[0]}`
              : retirementAdvice(retirement),
          ),
        ],
      }),
    );
  return problems;
}

function cannotReadCertificate({ failure }: MemberProbe): boolean {
  return failure !== undefined && isCertificateReadFailure(failure.reason);
}

function unreadableCertificates(host: HostState): Problem[] {
  const probes = host.probes.filter(cannotReadCertificate);
  if (probes[0] === undefined) return [];
  const impact = { ...localFault(host), nodes: probes.map(({ node }) => node) };
  return [unreadableCertificateProblem(impact, portOf(probes[0].endpoint), 'coordinator')];
}

function portOf(url: string): number {
  return Number(url.split(':').at(-1));
}

function wrongPeerUrl({ spec, probes }: HostState): Problem[] {
  const member = probes
    .find(({ servesReads }) => servesReads)
    ?.members?.find(({ name }) => name === spec?.node);
  if (spec === undefined || member === undefined) return [];
  const desired = spec.etcd.initialAdvertisePeerURLs;
  const known = [...desired, ...(spec.initialCluster.find(({ name }) => name === spec.node)?.peerURLs ?? [])];
  if (member.peerURLs.some((url) => known.includes(url))) return [];
  const problem = wrongPeerUrlProblem([{ ...member, desiredURL: desired.join() }], 'coordinator');
  // Only the coordinator knows whether it is moving the node.
  return [{ ...problem, action: conditional('unless an address change is unfinished', problem.action) }];
}

function certificateProblems(host: HostState): Problem[] {
  const due = host.expiries.filter(({ status }) => status !== 'good');
  const isRejected = host.cluster?.health === 'tlsFailure' && !host.probes.some(cannotReadCertificate);
  if (due.length === 0 && !isRejected) return [];
  const isUnusable = isRejected || due.some(({ status }) => status === 'expired');
  const isRenewed = due.length > 0 && due.every(({ name }) => certificateUse(name) === 'loaded');
  const reissue = taskAction([], 'follow docs/guides/lost-coordinator.md#expired-certificates');
  const dates = due.map(
    ({ name, status, notAfter }) =>
      `certificate ${name} ${status === 'expired' ? 'expired' : 'expires'} at ${notAfter}`,
  );
  return [
    problemOf(isRejected ? 'tlsFailure' : 'certificateExpiring', {
      ...localFault(host),
      ...(isRejected || due.some(({ status }) => status !== 'soon') ? {} : { severity: 'note' }),
      cause: dates[0] ?? 'the TLS handshake with the members fails',
      consequence: 'Connections fail without a valid certificate',
      actions: [
        commandAction(isRenewed ? 'coordinator restart --pending' : 'coordinator certs renew'),
        ...(isUnusable ? [conditional("if the coordinator's state is lost", reissue)] : []),
      ],
    }),
  ];
}

function memberProblems(host: HostState): Problem[] {
  const { spec, activity, member, cluster } = host;
  const [node] = localFault(host).nodes;
  const observed = observedConditions(host);
  const current = Object.keys(observed).filter((rule) => observed[rule as WaitRule]);
  const reported = (activity?.waiting ?? []).filter(
    ({ rule }) =>
      isWaitRule(rule) && observed[rule] !== false && !host.stateProblems.some(({ id }) => id === rule),
  );
  const waits: WaitReason[] = [...reported, ...current.map((rule) => ({ rule, reason: '' }))];
  const lasting = [...current, ...(activity?.degrading ?? []), 'hostSilent'];
  const listeners = [...(spec?.etcd.listenClientURLs ?? []), ...(spec?.etcd.listenPeerURLs ?? [])];
  const mode = spec?.healing.mode === 'watch' ? 'watch' : 'on';
  const outage = hasQuorum(host) ? 'The other members serve' : 'Clients may be affected too';
  const recover = commandAction('coordinator recover', 'shows what would be lost, and asks first');
  const problems = diagnoseMember(
    {
      node,
      dataDir: spec?.etcd.dataDir ?? '',
      ports: [...new Set(listeners.map(portOf))],
      waits,
      durations: Object.fromEntries(lasting.map((rule) => [rule, Number.POSITIVE_INFINITY])),
      healing: activity?.pausedUntil ? 'paused' : mode,
      serves: member?.health === 'healthy',
    },
    {
      coordinator: 'coordinator',
      apply: 'coordinator apply -f FILE',
      hasQuorum: hasQuorum(host),
      outage,
      recovery: hasQuorum(host)
        ? undefined
        : conditional('if a majority of the members cannot be brought back', recover),
    },
  );
  if (cluster?.health !== 'degraded') return problems;
  const isOwnExplained =
    host.agentPid === undefined ||
    spec === undefined ||
    problems.some(({ id }) => isFault(problemCatalog[id]));
  const areOthersExplained = reported.some(({ rule }) => rule === 'hostSilent');
  const hosts = cluster.members
    .filter(
      (each) => each.health !== 'healthy' && !(each.node === node ? isOwnExplained : areOthersExplained),
    )
    .map((each) => each.node)
    .filter((name) => !host.probes.some((probe) => probe.node === name && cannotReadCertificate(probe)));
  if (hosts.length === 0) return problems;
  const logFile = hosts.includes(node) ? host.etcdLog : undefined;
  const evidence = logFile === undefined ? {} : { log: `tail -n 100 ${shellQuote(logFile)}` };
  const unexplained = problemOf('memberUnhealthy', {
    nodes: hosts,
    severity: 'warning',
    cause: 'etcd does not serve reads, and this host cannot tell why',
    consequence: outage,
    actions: [
      waitAction('the member recovers, or its agent finds the cause, normally within a minute'),
      conditional('if this lasts longer', fixLoggedError({ hosts, evidence })),
    ],
  });
  return [...problems, unexplained];
}

/** What this command has just confirmed (true) or refuted (false). The agent may be stopped, or a round behind. */
function observedConditions({
  cluster,
  lacksAddress,
  service,
}: HostState): Partial<Record<WaitRule, boolean>> {
  if (cluster === null) return {};
  const { health, alarms, voters } = cluster;
  // A single member has no others to bring back.
  const isOnlyMemberDown = voters === 1 && service.pid === undefined;
  return {
    quorumLost: (health === 'noQuorum' || health === 'unreachable') && !isOnlyMemberDown,
    readsTimeOut: health === 'readsTimeOut',
    noSpace: alarms.includes('NOSPACE'),
    ...(alarms.includes('CORRUPT') && { disarmCorrupt: true }),
    ...(lacksAddress && { wrongAddress: true }),
    ...(health === 'healthy' && { hostSilent: false }),
  };
}
