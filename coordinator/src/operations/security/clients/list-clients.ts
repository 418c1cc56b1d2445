/** Lists every certificate that was issued to an application or for monitoring. */
import { classifyExpiry, readCertificate } from '@etcd-agent/pki';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { clientsOnPreviousCa, readClientCertificates } from '../../../store/ca/ledger/issued-certificates.js';
import { readMonitorCertificates } from '../../../store/ca/monitor.js';

export async function listClients(stateDir: string) {
  const { state } = await openCluster(stateDir);
  const previous = await clientsOnPreviousCa(state);
  const now = new Date();
  const applications = (await readClientCertificates(state, now)).map(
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
        ca: retired === undefined && previous.includes(name) ? 'former' : 'etcd',
        standing: retired ?? (isTrusted ? classifyExpiry({ notBefore, notAfter }, now) : 'untrusted'),
      };
    },
  );
  const monitors = (await readMonitorCertificates(state, now)).map((monitor) => {
    const { subject, notAfter, notBefore } = readCertificate(monitor.certificate);
    const retired = monitor.isRevoked ? 'revoked' : monitor.isReplaced ? 'replaced' : undefined;
    return {
      name: monitor.label,
      commonName: subject.CN,
      serial: monitor.serial,
      issuedAt: monitor.issuedAt,
      notAfter: notAfter.toISOString(),
      // The revocation list has no dates.
      revokedAt: null,
      ca: retired === undefined && monitor.isTrusted && monitor.isOnPreviousCa ? 'former' : 'agent',
      standing: retired ?? (monitor.isTrusted ? classifyExpiry({ notBefore, notAfter }, now) : 'untrusted'),
    };
  });
  return [...applications, ...monitors];
}
