/** Recognizes the certificates that adoption left on the hosts. */

import { certificateSha256 } from '@etcd-agent/pki';
import { caNames } from '@etcd-agent/protocol';
import type { AdoptedPki } from '../../../store/ca/adopted.js';
import type { HashedCertificate } from './trust.js';

/** Marks the certificates that `certs renew` cannot replace, with the topology key that keeps them in use. */
export function markAdoptedCertificate(
  row: HashedCertificate,
  adopted: AdoptedPki | undefined,
): HashedCertificate {
  if (adopted === undefined) return row;
  const { name, node, sha256 } = row;
  const isPrevious = (ca: 'etcd' | 'peer') =>
    name === caNames[ca].previous && adopted.previous[ca].some((pem) => certificateSha256(pem) === sha256);
  const entry = adopted.nodes.find((each) => each.node === node);
  if (name === 'etcd' && entry?.needsCaKey && entry.etcd?.sha256 === sha256)
    return { ...row, keptBy: 'pki.adopted.keepCertificates' };
  if (isPrevious('etcd')) return { ...row, keptBy: 'pki.adopted.trustClientCa' };
  return isPrevious('peer') ? { ...row, keptBy: 'pki.adopted.trustPeerCa' } : row;
}
