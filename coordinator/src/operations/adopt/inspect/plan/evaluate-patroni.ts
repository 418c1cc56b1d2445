/** Findings about the Patroni clusters that use this etcd, now and during an adoption. */
import { parseEtcdVersion } from '@etcd-agent/etcd';
import { findPatroniConflicts } from '../../../../cluster/patroni/plan/conflicts.js';
import type { EtcdChange } from '../../../../cluster/patroni/plan/known-conflicts.js';
import { withPatronictlHint } from '../../../../cluster/patroni/plan/patronictl.js';
import type { InspectionFacts } from './facts.js';
import { type InspectionFinding, inspectionFinding } from './finding-catalog.js';
import { etcdSettingValue, type MatchedMember } from './match-members.js';

export function evaluatePatroni(
  facts: InspectionFacts,
  members: readonly MatchedMember[],
): InspectionFinding[] {
  if (facts.patroni === undefined) return [];
  return findPatroniConflicts(facts.patroni, adoptionAsChange(facts, members)).map(
    ({ id, severity, message, before, after }) => {
      if (id === 'unreadable') return inspectionFinding('notChecked', null, message);
      const finding = inspectionFinding(
        severity === 'note' ? 'patroniSettings' : 'patroniConflict',
        null,
        message,
      );
      const steps =
        before.length > 0 && after.length > 0
          ? [...before, 'adopt the cluster', ...after]
          : [...before, ...after];
      return { ...finding, fix: withPatronictlHint(steps).join('\n') || null };
    },
  );
}

export function adoptionAsChange(
  { authentication, ports }: InspectionFacts,
  members: readonly MatchedMember[],
): EtcdChange {
  const agentView = members.find(({ etcd }) => etcd !== undefined)?.etcd;
  const clientURLs = members.flatMap((member) => member.clientURLs);
  // Without an agent, a port that requires a certificate is assumed to identify the client by it.
  const identifiesClients =
    agentView === undefined
      ? !ports.some(
          ({ url, clientCertificate }) => clientURLs.includes(url) && clientCertificate === 'notRequired',
        )
      : /^[t1]/i.test(etcdSettingValue(agentView, 'ETCD_CLIENT_CERT_AUTH') ?? '');
  const etcd = {
    versions: members.flatMap(({ endpoint }) => parseEtcdVersion(endpoint?.version ?? '') ?? []),
    mayBePackaged: true,
    // The users are not read while authentication is disabled.
    authentication: authentication === 'disabled' ? ('unused' as const) : authentication,
    gatewayHasIdentity: identifiesClients && clientURLs.every((url) => url.startsWith('https:')),
    electionTimeoutMs: Number(etcdSettingValue(agentView, 'ETCD_ELECTION_TIMEOUT')) || undefined,
    memberCount: members.length,
    usesJwt: etcdSettingValue(agentView, 'ETCD_AUTH_TOKEN')?.startsWith('jwt') === true,
  };
  return { before: etcd, after: etcd, stopsMembers: true, sendsSigterm: true, mayAddUser: true };
}
