/**
 * Checks that a peer agent's certificate is current, meaning that it was issued at that agent's most recent enrolment
 * or is a renewal with the same key. Performs no I/O.
 */
import type { Certificate } from '@etcd-agent/pki';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentSpecEntry } from '../host/agent-host.js';

/** Matches any certificate that the agent CA issued for the peer. */
export const anyCertificate = '*';

/** Returns a copy of the spec without the peers' certificate fingerprints, which a new coordinator has made obsolete. */
export function withoutPeerPins(spec: MemberSpec): MemberSpec {
  return { ...spec, agents: spec.agents.map((each) => ({ ...each, certificateSha256: anyCertificate })) };
}

export function isCurrentCertificate(
  presented: Pick<Certificate, 'fingerprint256' | 'publicKeySha256'>,
  { certificateSha256, publicKeySha256 }: Pick<AgentSpecEntry, 'certificateSha256' | 'publicKeySha256'>,
): boolean {
  return (
    [anyCertificate, presented.fingerprint256].includes(certificateSha256) ||
    presented.publicKeySha256 === publicKeySha256
  );
}
