/** Checks the CAs, certificates and keys of a state directory. An expired certificate is not damaged. */

import { parseLogin } from '@etcd-agent/etcd';
import { isCertificateFile, isIntactCaBundle, isIntactChain, isKeyPair, isPrivateKey } from '@etcd-agent/pki';
import { signerIn } from '../../store/ca/signing-authority.js';
import type { DamagedFile } from '../../store/state/damaged-file.js';
import { oldFormatNextKeyFile } from '../../store/state/plan/old-formats.js';
import type { StateFiles } from '../../store/state/state-encryption.js';

/** Only issuing a certificate needs these keys, so an operator may keep them offline. */
export const optionalKeyFiles = ['ca/etcd-root-ca-key.pem', 'ca/peer-ca-key.pem'];

export function checkCredentials(files: StateFiles): DamagedFile[] {
  const checkOptional = (path: string, kind: string, isIntact: (text: string) => boolean): DamagedFile[] => {
    const text = files[path];
    return text === undefined || isIntact(text) ? [] : [{ path, why: `it is not a valid ${kind}` }];
  };
  return [
    ...['ca/etcd-root-ca', 'ca/peer-ca', 'ca/agent-ca'].flatMap((base) => [
      ...checkPair(files, base, isIntactCaBundle),
      ...checkOptional(`${base}-chain.pem`, 'certificate', isCertificateFile),
    ]),
    ...checkPair(files, 'admin/etcd-client', (pem) => isIntactLeaf(files, pem, 'ca/etcd-root-ca.pem')),
    ...checkPair(files, 'link/coordinator', (pem) => isIntactLeaf(files, pem, 'ca/agent-ca.pem')),
    ...checkOptional('admin/etcd-client-next-key.pem', 'private key', isPrivateKey),
    ...checkOptional('admin/etcd-login', 'login', (text) => parseLogin(text) !== undefined),
  ];
}

function checkPair(
  files: StateFiles,
  base: string,
  isIntact: (certificate: string) => boolean,
): DamagedFile[] {
  const certificate = files[`${base}.pem`];
  if (certificate === undefined) return [{ path: `${base}.pem`, why: 'it is missing' }];
  if (!isIntact(certificate)) return [{ path: `${base}.pem`, why: 'it is not a valid certificate' }];
  const path = `${base}-key.pem`;
  const key = files[path];
  if (key === undefined) return optionalKeyFiles.includes(path) ? [] : [{ path, why: 'it is missing' }];
  const keys = [key, files[oldFormatNextKeyFile(base)] ?? ''];
  if (keys.some((each) => signerIn(each).length > 0 || isKeyPair(certificate, each))) return [];
  return [
    { path, why: isPrivateKey(key) ? `it does not match ${base}.pem` : 'it is not a valid private key' },
  ];
}

function isIntactLeaf(files: StateFiles, certificate: string, caFile: string): boolean {
  const ca = files[caFile] ?? '';
  // Before the first bootstrap and during a rotation, the certificate may be from another CA.
  const isIssuerKnown = 'bootstrap.json' in files && !('ca/rotation.json' in files) && isIntactCaBundle(ca);
  return isIssuerKnown ? isIntactChain(certificate, ca) : isCertificateFile(certificate);
}
