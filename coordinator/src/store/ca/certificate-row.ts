/** A row in a certificate listing. */
import { readCertificate } from '@etcd-agent/pki';

export interface CertificateRow {
  readonly node: string;
  readonly name: string;
  /** Older agents omit this field. */
  readonly notBefore?: string | undefined;
  readonly notAfter: string;
  /** A user-provided CA, which the user is responsible for renewing. */
  readonly isOwn?: true;
  /** Issued to an application. */
  readonly isClient?: true;
  /** A client certificate that no longer chains to a trusted CA. */
  readonly isUntrusted?: true;
  /** The serial number of a client certificate that was renewed but may still be deployed. */
  readonly replacedSerial?: string;
}

/** The `node` value for application certificates. Their `name` is the application name. */
export const clientNode = 'client';

export function rowOf(node: string, name: string, pem: string): CertificateRow {
  const { notBefore, notAfter } = readCertificate(pem);
  return { node, name, notBefore: notBefore.toISOString(), notAfter: notAfter.toISOString() };
}
