/**
 * Custody of the CAs: their keys are 0600 in the state dir and never sent anywhere. A CA whose key is exchanged has two more files meanwhile: the
 * next key, and the certificate that the former CA gave the next one.
 */
import { X509Certificate } from 'node:crypto';
import {
  type Authority,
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
import { readRotation } from './rotation-record.js';

interface AuthorityFiles {
  readonly certificate: string;
  readonly key: string;
  readonly chain: string;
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

export const authorityKeyFiles = Object.values(files).map(({ key }) => key);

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
    // The certificate is the first to be exchanged.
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
    // No application knows the CA of members, and those have certificates of the next one before any of them restarts.
    const isAlone = name === 'peer' || (await readRotation(state))?.stolen === true;
    // One for another key is left of an exchange that was cut short.
    const cross =
      chain !== '' && readCertificate(chain).publicKeySha256 === read.publicKeySha256 ? chain : '';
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

/** A CA where there is none yet. `certificate`: with those above it. */
export async function keepNew(state: StateDir, name: AuthorityName, { certificate, key }: Authority) {
  await state.write(key, 'ca', files[name].key);
  await state.write(certificate, 'ca', files[name].certificate);
}

/** Another certificate of that CA's key, and those that are known beside it. */
export function keepKnown(state: StateDir, name: AuthorityName, known: string): Promise<void> {
  return state.write(known, 'ca', files[name].certificate);
}

/** Another CA from now on. Cut short anywhere, the state has one or the other: `settleKey` ends it. */
export async function exchange(
  state: StateDir,
  name: AuthorityName,
  { key, known, chain }: Pick<SigningAuthority, 'key' | 'known' | 'chain'>,
): Promise<void> {
  await state.write(key, 'ca', files[name].nextKey);
  await state.write(chain, 'ca', files[name].chain);
  await keepKnown(state, name, known);
  await settleKey(state, name);
}

/** The key that belongs to the certificate takes its place; that of the former CA is gone then. */
export async function settleKey(state: StateDir, name: AuthorityName): Promise<void> {
  const { certificate, key, nextKey } = files[name];
  const [known, former, next] = await Promise.all(
    [certificate, key, nextKey].map((file) => state.text('ca', file)),
  );
  if (next === undefined) return;
  const isExchanged =
    known !== undefined && !isKeyOf(known, former ?? '') && signerIn(former ?? '').length === 0;
  if (known !== undefined && (isKeyOf(known, next) || (isExchanged && signerIn(next).length > 0)))
    await state.write(next, 'ca', key);
  await state.remove('ca', nextKey);
}

export function dropChain(state: StateDir, name: AuthorityName): Promise<void> {
  return state.remove('ca', files[name].chain);
}
