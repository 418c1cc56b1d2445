/**
 * Custody of the CAs: their keys are 0600 in the state dir and never sent anywhere. During a rotation, a third file
 * holds the cross-certificate.
 */
import { X509Certificate } from 'node:crypto';
import {
  type Authority,
  isIssuedBy,
  isPrivateKey,
  keyMatches,
  PkiError,
  pathToRoot,
  readCertificate,
  splitCertificates,
} from '@etcd-agent/pki';
import * as z from 'zod';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import type { StateDir } from '../state/state-dir.js';
import type { Signer } from '../topology/pki-settings.js';
import type { AuthorityName } from './plan/renewal.js';
import { stageOf } from './plan/rotation-stages.js';
import { readRotation } from './rotation-record.js';

interface AuthorityFiles {
  readonly certificate: string;
  readonly key: string;
  readonly chain: string;
  /** Left by an interrupted rotation in format 2. */
  readonly nextKey: string;
}

const filesOf = (base: string): AuthorityFiles => ({
  certificate: `${base}.pem`,
  key: `${base}-key.pem`,
  chain: `${base}-chain.pem`,
  nextKey: `${base}-next-key.pem`,
});

const files: Readonly<Record<AuthorityName, AuthorityFiles>> = {
  etcd: filesOf('etcd-root-ca'),
  peer: filesOf('peer-ca'),
  agent: filesOf('agent-ca'),
};

export const authorityKeyFiles = [...Object.values(files).map(({ key }) => key), 'standby-keys.json'];

/** A CA that certifies, as those need it who are to accept what it signs. */
export interface SigningAuthority extends Authority {
  /** Who signs instead: then `key` is empty. */
  readonly signer?: Signer;
  /** This CA, and former ones that nodes and applications are to trust too. */
  readonly trusted: string;
  /** Those that this coordinator trusts itself: nodes may show certificates of a former CA still. */
  readonly known: string;
  /** Follows everything that it signs: by it, those accept it too who know only the former CA. Else empty. */
  readonly chain: string;
}

/**
 * The CA as stored, checked: both files there and fitting each other, and in date, but for one that is to be renewed. Throws Failure (identity)
 * otherwise.
 */
export async function readAuthority(
  state: StateDir,
  name: AuthorityName,
  now: Date,
  mayBeExpired = false,
): Promise<SigningAuthority> {
  const { certificate: certificateFile, key: keyFile, chain: chainFile, nextKey } = files[name];
  const [known, stored, chain = ''] = await Promise.all(
    [certificateFile, keyFile, chainFile].map((file) => state.text('ca', file)),
  );
  const broken = (what: string, cause: string, { next } = refusals.stateFileUnusable()) =>
    new Failure({
      exit: 'identity',
      what: `the ${name} CA cannot be used: ${what}`,
      where: [state.file('ca', certificateFile), state.file('ca', keyFile)],
      cause,
      next,
    });
  if (known === undefined) throw broken(`${certificateFile} is missing`, 'the state dir is incomplete');
  if (stored === undefined) throw broken(`${keyFile} is missing`, 'the state dir is incomplete');
  try {
    const certificates = splitCertificates(known);
    const certificate = certificates[0]!;
    const read = readCertificate(certificate);

    const keys = [stored, await state.text('ca', nextKey)].flatMap((text) => text ?? []);
    const key = keys.find((each) => isKeyOf(certificate, each));
    const signer = key === undefined ? keys.reverse().flatMap(signerIn)[0] : undefined;
    if (key === undefined && signer === undefined)
      throw broken('key and certificate do not belong together', 'files of two states were mixed');
    if (!read.isCA) throw broken(`${certificateFile} is no CA certificate`, 'files were mixed up');
    if (!certificates.every((each) => certificates.some((other) => isSignedBy(each, other))))
      throw broken(`${certificateFile} is not signed by its own key`, 'the file is damaged or was altered');
    if (read.notAfter <= now && !mayBeExpired)
      throw broken(
        `it expired at ${read.notAfter.toISOString()}`,
        "the CA's life is over, or this host's clock is wrong",
        refusals.caOutOfTime(),
      );
    if (read.notBefore > now)
      throw broken(
        `it is valid from ${read.notBefore.toISOString()} on`,
        "this host's clock is wrong",
        refusals.caOutOfTime(),
      );
    const path = pathToRoot(known);
    const rotation = await readRotation(state);
    const isAlone = rotation !== undefined && stageOf(rotation) === 'dropping';
    // Format 2 cross-signed the signing CA instead of its root, and could leave a cross-certificate for an unused key.
    const cross = chain !== '' && path.map(keyId).includes(keyId(chain)) ? chain : '';
    return {
      ...{ certificate, key: key ?? '', known },
      trusted: isAlone ? path.at(-1)! : certificates.filter((each) => isSignedBy(each, each)).join(''),
      // Nobody else has those between it and its root.
      chain: path.slice(0, -1).join('') + cross,
      ...(signer === undefined ? {} : { signer }),
    };
  } catch (error) {
    if (error instanceof PkiError) throw broken(error.message, 'a file is damaged');
    throw error;
  }
}

// Damage that still parses shows here, before the certificate is copied to every node.
function isSignedBy(pem: string, issuer: string): boolean {
  return new X509Certificate(pem).verify(new X509Certificate(issuer).publicKey);
}

function isKeyOf(certificate: string, text: string): boolean {
  return isPrivateKey(text) && keyMatches(certificate, text);
}

/** Stands in the place of a key that is elsewhere. */
const signerSchema = z.union([
  z.strictObject({ program: z.array(z.string()).min(1) }),
  z.strictObject({ requests: z.string() }),
]);

function signerIn(text: string): Signer[] {
  if (!text.startsWith('{')) return [];
  const parsed = signerSchema.safeParse(JSON.parse(text));
  return parsed.success ? [parsed.data] : [];
}

/** Another certificate of that CA's key, and those that are known beside it. */
export function keepKnown(state: StateDir, name: AuthorityName, known: string): Promise<void> {
  return state.write([...new Set(splitCertificates(known))].join(''), 'ca', files[name].certificate);
}

/**
 * Makes this CA the one that signs. Several files change, so `state` is a draft unless it is new.
 * @param authority its certificate is followed by its issuers, then by any other CAs that stay trusted
 * @param cross the cross-certificate and its issuers; undefined keeps the stored ones
 */
export async function keepAuthority(
  state: StateDir,
  name: AuthorityName,
  authority: Authority,
  cross?: string,
): Promise<void> {
  const { key, chain, nextKey } = files[name];
  await state.write(authority.key, 'ca', key);
  await keepKnown(state, name, authority.certificate);
  await state.remove('ca', nextKey);
  if (cross === '') await state.remove('ca', chain);
  else if (cross !== undefined) await state.write(cross, 'ca', chain);
}

/** The CA and its issuers alone, in the form that `keepAuthority` takes. */
export function storedForm({ known, key, signer }: SigningAuthority): Authority {
  return {
    certificate: pathToRoot(known).join(''),
    key: signer === undefined ? key : JSON.stringify(signer),
  };
}

/** Identifies a CA across renewals. */
export function keyId(certificate: string): string {
  return readCertificate(certificate).publicKeySha256;
}

export function rootOf(bundle: string): string {
  return pathToRoot(bundle).at(-1)!;
}

/** The same leaf with this CA's current chain, or undefined if another CA issued it. */
export function rebundled(issued: string, { certificate, chain }: SigningAuthority): string | undefined {
  return isIssuedBy(issued, certificate) ? splitCertificates(issued)[0]! + chain : undefined;
}
