/** Builds the output of `etcd-agent status -o json`, from which the table is rendered too. */
import { classifyExpiry, type ExpiryStatus } from '@etcd-agent/pki';
import { certificateUse } from '@etcd-agent/protocol';
import { addAgainAdvice } from '../../host/state/retirement.js';
import { etcdctlCommand } from './etcdctl-command.js';
import type { StatusFacts } from './facts.js';
import { type ClusterHealth, clusterHealth, type MemberHealth, memberHealth } from './health.js';

export type StatusDocument = ReturnType<typeof statusDocument>;

interface CertificateExpiry {
  readonly name: string;
  readonly notAfter: string;
  readonly status: ExpiryStatus;
}

export function statusDocument(facts: StatusFacts) {
  const { identity, token, spec, retirement, probes, activity, etcdctl } = facts;
  const dataDir = (spec ?? retirement?.spec)?.etcd.dataDir;
  const cluster = probes.length === 0 ? null : clusterHealth(probes);
  const certificates = certificateExpiry(facts);
  const [reason, ...remedy] = (facts.startBlocked ?? '').split('\n').filter((line) => line.trim() !== '');
  return {
    apiVersion: 'etcd-agent/v1',
    kind: 'AgentStatus',
    hostname: facts.hostname,
    running: facts.agentPid ?? null,
    identity: identity === undefined ? null : { cluster: identity.cluster, node: identity.node },
    joinToken: token === undefined ? null : { node: token.node, expiresAt: token.expiresAt },
    spec:
      spec === undefined
        ? null
        : { generation: spec.generation, memberId: spec.memberId, clusterId: spec.cluster.clusterId },
    retired:
      retirement === undefined
        ? null
        : { at: retirement.at, by: retirement.by, clusterId: retirement.spec.cluster.clusterId },
    dataDir: dataDir === undefined ? null : { path: dataDir, state: facts.dataDir?.kind ?? 'unknown' },
    stateDir: facts.stateDir,
    service: facts.service,
    startBlocked: reason === undefined ? null : { reason, remedy },
    unverifiedStart: facts.isUnverified,
    member: localMemberHealth(facts),
    cluster,
    action: activity?.action ?? null,
    pausedUntil: activity?.pausedUntil ?? null,
    waiting: activity?.waiting ?? null,
    certificates,
    problems: [
      ...facts.configProblems.map((problem) => `the agent cannot start: ${problem}`),
      ...facts.stateProblems.map(({ what }) => what),
    ],
    etcdctl:
      etcdctl === undefined || cluster === null
        ? null
        : { command: etcdctlCommand(etcdctl, probes), installed: etcdctl.program !== undefined },
    next: [...localSteps(facts), ...coordinatorSteps(facts, cluster, certificates)],
  };
}

/** On a clone, the member's endpoint leads to the original host. */
function localMemberHealth({ probes, service, lacksAddress, activity }: StatusFacts): MemberHealth | null {
  const local = probes.find(({ isLocal }) => isLocal);
  if (local === undefined) return null;
  const hasWrongAddress = lacksAddress || activity?.waiting.some(({ rule }) => rule === 'wrongAddress');
  if (!hasWrongAddress || service.kind === 'active') return memberHealth(local);
  return {
    ...memberHealth(local),
    health: 'unreachable',
    role: null,
    version: null,
    reason:
      "this host does not have the member's address; it may be a clone, or its address may have changed",
  };
}

/** Sorted by expiry. A previous CA is omitted, because nothing on this node depends on it. */
function certificateExpiry({ certificates, now }: StatusFacts): CertificateExpiry[] {
  return certificates
    .filter(({ name }) => certificateUse(name) !== 'previous')
    .map(({ name, notBefore, notAfter }) => {
      const validity = {
        notBefore: notBefore === undefined ? undefined : new Date(notBefore),
        notAfter: new Date(notAfter),
      };
      return { name, notAfter, status: classifyExpiry(validity, now) };
    })
    .sort((a, b) => a.notAfter.localeCompare(b.notAfter));
}

function localSteps(facts: StatusFacts): string[] {
  const { agentPid, configProblems, stateProblems, service, spec } = facts;
  const isSystemd = facts.serviceManager === 'systemd';
  const start = isSystemd ? 'systemctl restart etcd-agent' : 'etcd-agent run';
  const steps = stateProblems.map(({ next }) => next);
  if (configProblems.length > 0)
    steps.unshift(`correct the agent's configuration${agentPid === undefined ? `, then: ${start}` : ''}`);
  else if (agentPid === undefined && !steps.some((step) => step.includes(start)))
    steps.unshift(isSystemd ? `${start} || journalctl -u etcd-agent -n 20` : start);
  if (isSystemd && spec !== undefined && service.kind !== 'active') steps.push('journalctl -u etcd -n 20');
  return steps;
}

function coordinatorSteps(
  { identity, agentPid, activity, startBlocked, retirement }: StatusFacts,
  cluster: ClusterHealth | null,
  certificates: readonly CertificateExpiry[],
): string[] {
  if (retirement !== undefined) return [addAgainAdvice];
  const isWaiting =
    agentPid !== undefined && (Boolean(activity?.waiting.length) || startBlocked !== undefined);
  const expiring = certificates.filter(({ status }) => status !== 'good');
  const hasUse = (use: string) => expiring.some(({ name }) => certificateUse(name) === use);
  return [
    ...(hasUse('current') ? ['coordinator certs renew'] : []),
    ...(expiring.some(({ status }) => status === 'expired')
      ? ["if the coordinator's state is lost: follow docs/guides/lost-coordinator.md#expired-certificates"]
      : []),
    ...(hasUse('loaded') ? ['coordinator restart --pending'] : []),
    ...(cluster !== null && cluster.health !== 'healthy' ? ['coordinator status'] : []),
    ...(isWaiting && identity !== undefined ? [`coordinator explain ${identity.node}`] : []),
  ];
}
