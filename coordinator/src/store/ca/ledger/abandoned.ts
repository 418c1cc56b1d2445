/**
 * Tracks the new CA that is abandoned when a rotation is aborted. etcd still trusts that CA through its
 * cross-certificate, so application certificates issued during the rotation keep working. The cross-certificate is
 * revoked only after all of those certificates have expired or been revoked.
 */
import { readCertificate, serialsOf, splitCertificates } from '@etcd-agent/pki';
import type { StateDir } from '../../state/state-dir.js';
import { readRotation } from '../rotation-record.js';
import type { SigningAuthority } from '../signing-authority.js';
import { caKeyId, rootCertificateOf } from '../signing-authority.js';
import { readIssuedCertificates } from './issued-certificates.js';
import type { RevocationListName } from './ledger.js';
import { addRevocations, readLedger, updateLedger } from './ledger.js';

export async function recordAbandonedCrossCertificates(
  state: StateDir,
  list: RevocationListName,
  { chain, known }: SigningAuthority,
): Promise<void> {
  const cross = splitCertificates(chain).filter((pem) => caKeyId(pem) === caKeyId(rootCertificateOf(known)));
  await updateLedger(state, ({ abandoned = { etcd: [], peer: [] } }) => ({
    abandoned: { ...abandoned, [list]: [...abandoned[list], ...cross.flatMap((pem) => serialsOf(pem))] },
  }));
}

export async function revokeAbandonedCrossCertificates(state: StateDir): Promise<void> {
  const { abandoned } = await readLedger(state);
  // Do not revoke the cross-certificate while the CA rotation is being aborted. The nodes keep presenting the
  // certificate until the abort completes.
  if (abandoned === undefined || (await readRotation(state))?.stage === 'aborting') return;
  const presented = (await readIssuedCertificates(state))
    .filter(
      ({ revokedAt, certificate }) =>
        revokedAt === undefined && readCertificate(certificate).notAfter > new Date(),
    )
    .flatMap(({ certificate }) => serialsOf(certificate));
  await addRevocations(state, {
    ...abandoned,
    etcd: abandoned.etcd.filter((serial) => !presented.includes(serial)),
  });
}
