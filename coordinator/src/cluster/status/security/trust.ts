/** Diagnoses TLS failures and mismatched CAs, and selects the remedy. This module has no side effects. */

import { caNames } from '@etcd-agent/protocol';
import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CertificateRow } from '../../../store/ca/ledger/certificate-row.js';
import type { RotationRecord } from '../../../store/state/records.js';
import { isQuorumMaskedByTlsErrors, type MemberConnectivity } from '../../members/plan/tls-failure.js';
import { resumeCaRotationAdvice } from './rotation.js';

export type HashedCertificate = CertificateRow & { readonly sha256: string };

export interface TlsTrustInputs {
  readonly members: readonly MemberConnectivity[];
  /** The certificates and CAs reported by the nodes. Reports from removed nodes are excluded. */
  readonly reported: readonly HashedCertificate[];
  /** All CA certificates in the state directory. If several share a name, the one used for signing comes first. */
  readonly known: readonly HashedCertificate[];
  /** True if connecting to an agent failed because this state directory has an outdated agent CA. */
  readonly agentCaOutdated: boolean;
  readonly operatorRevoked?: boolean;
  readonly rotation: RotationRecord | undefined;
  readonly at: Date;
}

export interface TlsTrustDiagnosis {
  readonly tlsFailures: readonly { readonly node: string; readonly reason: string }[];
  readonly hidesQuorum: boolean;
  /** Whether the CAs were renewed or rotated from another copy of the state directory. */
  readonly stateOutdated: boolean;
  /**
   * CAs that were removed from the state directory but are still trusted by a node. `installed` is false if the CA is
   * no longer on the node's disk but the running etcd process still has it loaded.
   */
  readonly stale: readonly { readonly node: string; readonly ca: string; readonly installed: boolean }[];
  readonly next: readonly string[];
}

const authorities = Object.values(caNames);
/** The certificates that a member's peer connections depend on. */
const peerCertificates = ['peer', caNames.peer.current, caNames.peer.loaded];

export function diagnoseTlsTrust(facts: TlsTrustInputs): TlsTrustDiagnosis {
  const members = facts.members.map((member) => ({
    ...member,
    tlsError: member.tlsError ?? peerError(member, facts),
  }));
  const tlsFailures = members.flatMap(({ node, tlsError: reason }) =>
    reason === undefined ? [] : [{ node, reason }],
  );
  const found = { tlsFailures, hidesQuorum: isQuorumMaskedByTlsErrors(members) };
  // Skip the CA comparison during a rotation, because the CAs on the nodes are expected to differ from those in the
  // state directory.
  const isSettled = facts.rotation === undefined;
  if (facts.agentCaOutdated || (isSettled && authorities.some((ca) => isSuperseded(ca, facts))))
    return {
      ...found,
      stateOutdated: true,
      stale: [],
      next: refusalAdvice.stateCaOutdated().next.split('\n'),
    };
  const stale = isSettled ? staleTrust(facts) : [];
  const needsRemedy = tlsFailures.length > 0 || stale.some(({ installed }) => installed);
  return { ...found, stateOutdated: false, stale, next: needsRemedy ? remedy(facts) : [] };
}

/**
 * Returns an error message if an unhealthy member's peer certificate or peer CA has expired. The coordinator cannot
 * test a peer connection because it has no peer certificate, so it relies on the expiry dates that the agents report.
 */
function peerError(
  { node, responds, healthy }: MemberConnectivity,
  { reported, at }: TlsTrustInputs,
): string | undefined {
  if (healthy || !responds) return undefined;
  const expired = reported.find(
    (row) => row.node === node && peerCertificates.includes(row.name) && isExpired(row, at),
  );
  return expired && `certificate has expired: ${expired.name}`;
}

/**
 * Returns true if the nodes have a newer version of this CA than the state directory does. A mismatch alone is not
 * enough: after an interrupted renewal, the state directory can have a newer CA than any node.
 */
function isSuperseded(
  ca: (typeof authorities)[number],
  { reported, known, members, at }: TlsTrustInputs,
): boolean {
  const own = known.find(({ name }) => name === ca.current);
  const current = reported.filter(({ name }) => name === ca.current);
  if (own === undefined || current.some((row) => isAmong(known, row) || isExpired(row, at))) return false;
  return (
    reported.some((row) => row.name === ca.previous && isAmong(known, row)) ||
    current.some(({ notBefore }) => Date.parse(notBefore) > Date.parse(own.notBefore)) ||
    (ca === caNames.etcd && current.length > 0 && isQuorumMaskedByTlsErrors(members))
  );
}

function staleTrust({ reported, known }: TlsTrustInputs): TlsTrustDiagnosis['stale'] {
  const unknown = reported.filter((row) => !isAmong(known, row));
  return [...new Set(unknown.map(({ node }) => node))].flatMap((node) =>
    authorities.flatMap((ca) => {
      const has = (name: string) => unknown.some((row) => row.node === node && row.name === name);
      const installed = has(ca.current) || has(ca.previous);
      return installed || has(ca.previousLoaded) ? [{ node, ca: ca.current, installed }] : [];
    }),
  );
}

function remedy({ rotation, operatorRevoked, known, at }: TlsTrustInputs): string[] {
  const resume = resumeCaRotationAdvice(rotation);
  if (resume.length > 0) return resume;
  if (operatorRevoked)
    return [
      `${coordinator()} certs revoke --operator   # replaces the revoked operator certificate and its key`,
    ];
  const ownCaExpired = known.some((row) => row.isOwn && isExpired(row, at));
  return [
    ...(ownCaExpired
      ? [`configure a renewed CA certificate under pki in the topology, then: ${suggestedApplyCommand()}`]
      : []),
    `${coordinator()} certs renew`,
  ];
}

function isAmong(rows: readonly HashedCertificate[], { sha256 }: HashedCertificate): boolean {
  return rows.some((row) => row.sha256 === sha256);
}

function isExpired({ notAfter }: CertificateRow, at: Date): boolean {
  return Date.parse(notAfter) <= at.getTime();
}
