/** Builds the output of `etcd-agent status -o json`, from which the table is rendered too. */
import { classifyExpiry } from '@etcd-agent/pki';
import { certificateUse } from '@etcd-agent/protocol';
import { type CertificateExpiry, diagnoseHost } from './diagnose-host.js';
import { etcdctlPrefix } from './etcdctl-command.js';
import type { EtcdctlFacts, MemberProbe, StatusFacts } from './facts.js';
import { clusterHealth, type MemberHealth, memberHealth } from './health.js';

export type StatusDocument = ReturnType<typeof statusDocument>;

export function statusDocument(facts: StatusFacts) {
  const { identity, token, spec, retirement, probes, activity, etcdctl } = facts;
  const dataDir = (spec ?? retirement?.spec)?.etcd.dataDir;
  const cluster = probes.length === 0 ? null : clusterHealth(probes);
  const certificates = certificateExpiry(facts);
  const member = localMemberHealth(facts);
  const { verdict, diagnosis } = diagnoseHost({ ...facts, cluster, member, expiries: certificates });
  const [reason, ...remedy] = (facts.startBlocked ?? '').split('\n').filter((line) => line.trim() !== '');
  return {
    apiVersion: 'etcd-agent/v1',
    kind: 'AgentStatus',
    verdict,
    diagnosis,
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
    member,
    cluster,
    action: activity?.action ?? null,
    pausedUntil: activity?.pausedUntil ?? null,
    drain: facts.drain ?? null,
    waiting: activity?.waiting.map(({ rule, reason }) => ({ rule, reason })) ?? null,
    certificates,
    problems: [
      ...facts.configProblems.map((problem) => `the agent cannot start: ${problem}`),
      ...facts.stateProblems.map(({ what }) => what),
    ],
    etcdctl: etcdctl === undefined || cluster === null ? null : describeEtcdctl(etcdctl, probes),
    next: diagnosis.filter(({ action }) => action.kind !== 'none').map(({ action }) => action.text),
  };
}

function describeEtcdctl(facts: EtcdctlFacts, probes: readonly MemberProbe[]) {
  const prefix = etcdctlPrefix(facts, probes);
  return { command: `${prefix} endpoint status -w table`, prefix, installed: facts.program !== undefined };
}

/** On a clone, the member's endpoint leads to the original host. */
function localMemberHealth(facts: StatusFacts): MemberHealth | null {
  const { probes, spec, service, lacksAddress, lacksEndpoint, activity } = facts;
  const local = probes.find(({ isLocal }) => isLocal);
  if (local === undefined) return null;
  const hasWrongAddress = lacksAddress || activity?.waiting.some(({ rule }) => rule === 'wrongAddress');
  const isStopped = spec !== undefined && service.pid === undefined && service.kind !== 'unknown';
  const isOtherEtcd = hasWrongAddress
    ? service.kind !== 'active' || lacksEndpoint
    : isStopped && local.servesReads;
  if (!isOtherEtcd) return memberHealth(local);
  return {
    ...memberHealth(local),
    health: 'unreachable',
    role: null,
    version: null,
    reason: hasWrongAddress
      ? "this host does not have the member's address; it may be a clone, or its address may have changed"
      : "another etcd answers at the member's address; this host may be a clone",
  };
}

/** Sorted by expiry. A previous CA is omitted, because nothing on this node depends on it. */
function certificateExpiry({ certificates, now }: StatusFacts): CertificateExpiry[] {
  return certificates
    .filter(({ name }) => certificateUse(name) !== 'previous')
    .map(({ name, notBefore, notAfter }) => {
      const validity = {
        notBefore: new Date(notBefore),
        notAfter: new Date(notAfter),
      };
      return { name, notAfter, status: classifyExpiry(validity, now) };
    })
    .sort((a, b) => a.notAfter.localeCompare(b.notAfter));
}
