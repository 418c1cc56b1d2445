/**
 * Decides who may read metrics. Every request is checked, because a connection can outlive its certificate, the
 * certificate's CA and a revocation.
 */
import { certificatePem, isIssuedBy, readCertificate, serialsOf } from '@etcd-agent/pki';
import type { UpgradeRequest } from '@etcd-agent/platform';
import { identityFromUris } from '@etcd-agent/protocol';
import { memoizeByText } from '../../host/memoize-by-text.js';
import type { StoredIdentity } from '../../host/state/store.js';

export type MetricsAccess =
  | { readonly kind: 'allowed'; readonly notBefore: Date; readonly notAfter: Date }
  | { readonly kind: 'refused'; readonly status: 401 | 403 | 503; readonly reason: string };

export interface MetricsAuthContext {
  readonly identity: StoredIdentity | undefined;
  readonly now: Date;
  /** Returns undefined if this node does not know which certificates are revoked. */
  isRevoked(serial: string): Promise<boolean | undefined>;
}

const factsOf = memoizeByText((pem) => {
  const { uris, notBefore, notAfter } = readCertificate(pem);
  return {
    claimed: identityFromUris(uris),
    serial: serialsOf(pem)[0]!,
    notBefore,
    notAfter,
    isIssuedBy: memoizeByText((authorities) => isIssuedBy(pem, authorities)),
  };
});

export async function authorizeMetricsClient(
  { verified, certificate }: Pick<UpgradeRequest, 'verified' | 'certificate'>,
  { identity, now, isRevoked }: MetricsAuthContext,
): Promise<MetricsAccess> {
  const refuse = (status: 401 | 403 | 503, reason: string) => ({ kind: 'refused', status, reason }) as const;
  if (identity === undefined) return refuse(503, 'this agent is not enrolled yet');
  if (verified.kind === 'no' || certificate === undefined) {
    const why = verified.kind === 'no' && certificate !== undefined ? verified.why : 'no client certificate';
    return refuse(401, `metrics require a valid monitor certificate from this cluster's agent CA (${why})`);
  }
  const { claimed, serial, notBefore, notAfter, isIssuedBy } = factsOf(certificatePem(certificate));
  if (!isIssuedBy(identity.agentCa)) return refuse(401, "the client certificate's CA is no longer trusted");
  if (notAfter <= now) return refuse(401, `the client certificate expired at ${notAfter.toISOString()}`);
  if (claimed?.role !== 'monitor' || claimed.cluster !== identity.cluster)
    return refuse(403, `the client certificate is not a monitor certificate of cluster ${identity.cluster}`);
  const revoked = await isRevoked(serial);
  if (revoked === undefined)
    return refuse(503, 'this node has not been configured yet, or its revocation list is unreadable');
  return revoked
    ? refuse(403, 'the client certificate is revoked')
    : { kind: 'allowed', notBefore, notAfter };
}
