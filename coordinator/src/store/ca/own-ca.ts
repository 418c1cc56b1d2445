/**
 * Imports user-provided CAs. The first time a CA is used for signing, its key is read from the path given in the
 * topology.
 */

import {
  type Authority,
  authorityProblems,
  certificateName,
  chainToRoot,
  decodeKeyFile,
  keyMatches,
  PkiError,
  readCertificate,
  splitCertificates,
} from '@etcd-agent/pki';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { readInputFile } from '../../base/input-file.js';
import { ownCasRecordSchema } from '../state/records.js';
import type { StateDir, StateDraft } from '../state/state-dir.js';
import type { OwnCa, UserProvidedCas } from '../topology/schema/pki-settings.js';
import type { AuthorityName } from './plan/renewal.js';
import { readRotation } from './rotation-record.js';
import { caKeyId, readAuthority, saveAuthority } from './signing-authority.js';

const record = ['ca', 'own.json'] as const;

/**
 * Reads a user-provided CA and converts it to the storage format. `certificate` is the full chain, and `key` is the
 * private key or external signer. Throws Failure if the CA is unusable or the key does not match the certificate.
 */
export async function readOwnCa(state: StateDir, { certificates, key }: OwnCa): Promise<Authority> {
  const problems = authorityProblems(certificates, new Date()).filter(({ fatal }) => fatal);
  if (problems.length > 0)
    throw new Failure({
      exit: 'refused',
      what: 'the CA in the topology is unusable',
      where: problems.map(({ problem, remedy }) => `${problem}; ${remedy}`),
      ...refusalAdvice.unusableCa(),
    });
  await markOwnCa(state, certificates);
  if (!('file' in key)) return { certificate: certificates, key: JSON.stringify(key) };
  return { certificate: certificates, key: await readCaKey(key.file, certificates) };
}

/** Records that the coordinator did not generate this CA, and therefore must not renew it. */
export async function markOwnCa(state: StateDir, certificate: string): Promise<void> {
  const publicKeys = await ownKeys(state);
  const own = caKeyId(certificate);
  if (!publicKeys.includes(own)) await state.writeJson({ publicKeys: [...publicKeys, own] }, ...record);
}

export async function isOwnCa(state: StateDir, certificate: string): Promise<boolean> {
  return (await ownKeys(state)).includes(caKeyId(certificate));
}

/**
 * Returns true if two CAs chain to the same root. Clients that trust the root then accept certificates from either CA,
 * provided that the full chain is presented.
 */
export function haveSameRoot(one: string, other: string): boolean {
  return caKeyId(chainToRoot(one).at(-1)!) === caKeyId(chainToRoot(other).at(-1)!);
}

/**
 * Updates the certificate, key and signer of each user-provided CA to match the topology, and returns the CAs that
 * changed. Skips a CA if the certificate in the topology does not chain to the root that the members trust. During a CA
 * rotation, certificate changes are deferred.
 */
export async function syncOwnCas(state: StateDraft, all: UserProvidedCas = {}): Promise<AuthorityName[]> {
  const changed: AuthorityName[] = [];
  for (const name of ['etcd', 'peer'] as const) {
    const own = all[name];
    if (own === undefined) continue;
    const now = new Date();
    const { certificate: present, known, signer } = await readAuthority(state, name, now, true);
    const desired = JSON.stringify('file' in own.key ? undefined : own.key);
    const isSameCa = known.startsWith(own.certificates);
    const isSame = isSameCa && JSON.stringify(signer) === desired;
    if (isSame || !haveSameRoot(known, own.certificates)) continue;
    // During a rotation, postpone switching to a different CA certificate unless the current one has expired. Switching
    // would drop the cross-certificate that applications may still need.
    const isWaiting = !isSameCa && readCertificate(present).notAfter > now;
    if (isWaiting && (await readRotation(state)) !== undefined) continue;
    const { certificate, key } = await readOwnCa(state, own);
    const previous = new Set([...chainToRoot(known), ...splitCertificates(certificate)]);
    const others = splitCertificates(known).filter((each) => !previous.has(each));
    const next = [certificate, ...others].join('');
    await saveAuthority(state, name, { key, certificate: next }, isSameCa ? undefined : '');
    changed.push(name);
  }
  return changed;
}

async function ownKeys(state: StateDir): Promise<readonly string[]> {
  return (await state.json(ownCasRecordSchema, ...record))?.publicKeys ?? [];
}

/**
 * Reads a CA key and returns it as PKCS#8 PEM. Throws a usage error if the key is unreadable or does not match the
 * first certificate in `chainPem`.
 */
export async function readCaKey(file: string, chainPem: string): Promise<string> {
  const bytes = await readInputFile(
    file,
    (why) => new Failure({ exit: 'usage', what: `cannot read the CA key: ${file} (${why})` }),
  );
  try {
    const key = decodeKeyFile(bytes, file);
    if (keyMatches(chainPem, key)) return key;
    const owner = splitCertificates(chainPem).find((certificate) => keyMatches(certificate, key));
    throw new Failure({
      exit: 'usage',
      what: `${file} does not match the first certificate in the CA chain, ${certificateName(chainPem)}`,
      cause:
        owner === undefined
          ? 'the key does not match any certificate in the cert file'
          : `the key belongs to ${certificateName(owner)}; the cert file must begin with the signing CA`,
    });
  } catch (error) {
    if (!(error instanceof PkiError)) throw error;
    throw new Failure({ exit: 'usage', what: `cannot use the CA key: ${error.message}` }, { cause: error });
  }
}
