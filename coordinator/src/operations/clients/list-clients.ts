/** Lists every certificate that was issued to an application. */
import { classifyExpiry, readCertificate } from '@etcd-agent/pki';
import { openCluster } from '../../cluster/core/open-cluster.js';
import { clientsOnPreviousCa, readClients } from '../../store/ca/issued.js';

export async function listClients(stateDir: string) {
  const { state } = await openCluster(stateDir);
  const former = await clientsOnPreviousCa(state);
  const now = new Date();
  return (await readClients(state, now)).map(
    ({ name, certificate, issuedAt, revokedAt, isReplaced, isTrusted }) => {
      const { serial, subject, notAfter, notBefore } = readCertificate(certificate);
      const retired = revokedAt !== undefined ? 'revoked' : isReplaced ? 'replaced' : undefined;
      return {
        name,
        commonName: subject.CN || null,
        serial,
        issuedAt,
        notAfter: notAfter.toISOString(),
        revokedAt: revokedAt ?? null,
        ca: retired === undefined && former.includes(name) ? 'former' : 'etcd',
        standing: retired ?? (isTrusted ? classifyExpiry({ notBefore, notAfter }, now) : 'untrusted'),
      };
    },
  );
}
