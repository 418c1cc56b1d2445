/**
 * Checks that a peer agent's certificate is current. It must be the certificate issued at that agent's latest enrolment
 * or a renewal of that certificate. Performs no I/O.
 */
import type { Certificate } from '@etcd-agent/pki';
import type { SpecAgent } from '../host/agent-host.js';

export function isCurrent(
  shown: Pick<Certificate, 'fingerprint256' | 'publicKeySha256'>,
  { certificateSha256, publicKeySha256 }: Pick<SpecAgent, 'certificateSha256' | 'publicKeySha256'>,
): boolean {
  return shown.fingerprint256 === certificateSha256 || shown.publicKeySha256 === publicKeySha256;
}
