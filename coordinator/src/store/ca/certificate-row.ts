/** A certificate as lists show it. */
import { readCertificate } from '@etcd-agent/pki';

export interface CertificateRow {
  readonly node: string;
  readonly name: string;
  /** Left out where an older agent does not tell. */
  readonly notBefore?: string | undefined;
  readonly notAfter: string;
  /** A CA that its user has brought, and renews. */
  readonly isOwn?: true;
  /** Issued to an application. */
  readonly isClient?: true;
  /** A client certificate that no longer chains to a trusted CA. */
  readonly isUntrusted?: true;
  /** The serial number of a client certificate that was renewed but may still be deployed. */
  readonly replacedSerial?: string;
}

/** Stands in the place of a node for certificates of applications; `name` is the application's. */
export const clientNode = 'client';

export function rowOf(node: string, name: string, pem: string): CertificateRow {
  const { notBefore, notAfter } = readCertificate(pem);
  return { node, name, notBefore: notBefore.toISOString(), notAfter: notAfter.toISOString() };
}
