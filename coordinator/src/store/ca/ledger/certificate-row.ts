/** A row in a certificate listing. */
import { readCertificate } from '@etcd-agent/pki';

export interface CertificateRow {
  readonly node: string;
  readonly name: string;
  readonly notBefore: string;
  readonly notAfter: string;
  /** Set for a user-provided CA, which the user is responsible for renewing. */
  readonly isOwn?: true;
  /** Set for a client certificate that was issued to an application. */
  readonly isClient?: true;
  /** For a monitor certificate: the subcommand that replaces it. */
  readonly exportedBy?: string;
  /** Set for a client certificate that no longer chains to a trusted CA. */
  readonly isUntrusted?: true;
  /** The serial number of a client certificate that has been superseded by a renewal but may still be deployed. */
  readonly replacedSerial?: string;
  /** For an adopted certificate or CA that cannot be renewed: the topology key that keeps it in use. */
  readonly keptBy?: string;
}

/** The placeholder used as the node name for application certificates, which do not belong to any node. */
export const clientRowLabel = 'client';

export function certificateRowOf(node: string, name: string, pem: string): CertificateRow {
  const { notBefore, notAfter } = readCertificate(pem);
  return { node, name, notBefore: notBefore.toISOString(), notAfter: notAfter.toISOString() };
}
