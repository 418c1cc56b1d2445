/**
 * Stores each CA as a certificate file and a key file, plus a cross-certificate file during a rotation. Key files have
 * mode 0600 and are never sent to other hosts.
 */

import {
  type Authority,
  chainToRoot,
  isIssuedBy,
  isKeyPair,
  isPrivateKey,
  PkiError,
  readCertificate,
  splitCertificates,
} from '@etcd-agent/pki';
import * as z from 'zod';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import type { Remedy } from '../../base/failure.js';
import { Failure } from '../../base/failure.js';
import { oldFormatNextKeyFile } from '../state/plan/old-formats.js';
import type { StateDir } from '../state/state-dir.js';
import { parseJson } from '../state/state-dir.js';
import type { Signer } from '../topology/schema/pki-settings.js';
import { readAdoptedPki } from './adopted.js';
import type { AuthorityName } from './plan/renewal.js';
import { rotationStageOf } from './plan/rotation-stages.js';
import { readRotation } from './rotation-record.js';

interface AuthorityFiles {
  readonly certificate: string;
  readonly key: string;
  readonly chain: string;
  readonly oldFormatKey: string;
}

const filesOf = (base: string): AuthorityFiles => ({
  certificate: `${base}.pem`,
  key: `${base}-key.pem`,
  chain: `${base}-chain.pem`,
  oldFormatKey: oldFormatNextKeyFile(base),
});

const files: Readonly<Record<AuthorityName, AuthorityFiles>> = {
  etcd: filesOf('etcd-root-ca'),
  peer: filesOf('peer-ca'),
  agent: filesOf('agent-ca'),
};

export const authorityKeyFiles = [...Object.values(files).map(({ key }) => key), 'standby-keys.json'];

/** A signing CA and the trust bundles used to verify the certificates it issues. */
export interface SigningAuthority extends Authority {
  /** The external signer. If set, `key` is empty. */
  readonly signer?: Signer;
  /** The trust bundle for nodes and applications, including previous CAs that are still trusted. */
  readonly trusted: string;
  /**
   * The coordinator's own trust bundle. It includes previous CAs, because nodes may still present certificates from
   * them.
   */
  readonly known: string;
  /**
   * The intermediates and cross-certificates to append to every issued certificate. Without them, verification fails on
   * clients that trust only the root or the previous CA. May be empty.
   */
  readonly chain: string;
}

/**
 * Reads a stored CA. Throws a Failure with the `identity` exit code if a file is missing, the key does not match, or
 * the CA is outside its validity period. Set `mayBeExpired` to read an expired CA for renewal.
 */
export async function readAuthority(
  state: StateDir,
  name: AuthorityName,
  now: Date,
  mayBeExpired = false,
): Promise<SigningAuthority> {
  const { certificate: certificateFile, key: keyFile, chain: chainFile, oldFormatKey } = files[name];
  const [known, stored, chain = ''] = await Promise.all(
    [certificateFile, keyFile, chainFile].map((file) => state.text('ca', file)),
  );
  const broken = (what: string, cause: string, { next } = refusalAdvice.stateFileUnusable()) =>
    new Failure({
      exit: 'identity',
      what: `the ${name} CA cannot be used: ${what}`,
      where: [state.file('ca', certificateFile), state.file('ca', keyFile)],
      cause,
      next,
    });
  if (known === undefined)
    throw broken(
      `${certificateFile} is missing`,
      'the state directory is incomplete, or --state or COORDINATOR_STATE names the wrong directory',
    );
  if (stored === undefined) throw broken(`${keyFile} is missing`, 'the state directory is incomplete');
  try {
    const certificates = splitCertificates(known);
    const certificate = certificates[0]!;
    const read = readCertificate(certificate);

    const keys = [stored, await state.text('ca', oldFormatKey)].flatMap((text) => text ?? []);
    const key = keys.find((each) => isKeyPair(certificate, each));
    const signer = key === undefined ? keys.reverse().flatMap(signerIn)[0] : undefined;
    if (signer === undefined && !keys.some(isPrivateKey))
      throw broken(`${keyFile} is not a valid private key`, 'a file is damaged');
    if (key === undefined && signer === undefined)
      throw broken(
        'the key does not match the certificate',
        'the files come from different state directories',
      );
    if (!read.isCA)
      throw broken(
        `${certificateFile} is not a CA certificate`,
        'the file may have been replaced with the wrong certificate',
      );
    // This catches a corrupt but parsable certificate before it is copied to every node.
    if (!certificates.every((each) => certificates.some((other) => isIssuedBy(each, other))))
      throw broken(`${certificateFile} is not signed by its own key`, 'the file is damaged or was altered');
    if (read.notAfter <= now && !mayBeExpired)
      throw broken(
        `it expired at ${read.notAfter.toISOString()}`,
        "the CA has expired, or this host's clock is wrong",
        caValidityAdvice(),
      );
    if (read.notBefore > now)
      throw broken(
        `it is not valid until ${read.notBefore.toISOString()}`,
        "this host's clock is wrong",
        caValidityAdvice(),
      );
    const path = chainToRoot(known);
    const rotation = await readRotation(state);
    const isDroppingPreviousCa = rotation !== undefined && rotationStageOf(rotation) === 'dropping';
    // Use the stored cross-certificate only if it certifies a key in the current chain; otherwise it is left over from
    // a retired key. An old-format chain (format 2) cross-signs the signing CA, so check the whole chain and not just the root.
    const cross = chain !== '' && path.map(caKeyId).includes(caKeyId(chain)) ? chain : '';
    // An adopted cluster may trust intermediate CAs directly, so its applications may not send them.
    const adopted = name === 'agent' ? [] : ((await readAdoptedPki(state))?.previous[name] ?? []);
    const roots = certificates.filter((each) => isIssuedBy(each, each));
    return {
      ...{ certificate, key: key ?? '', known },
      trusted: isDroppingPreviousCa ? path.at(-1)! : [...new Set([...roots, ...adopted])].join(''),
      // Include the intermediate CA certificates, because clients have only the root certificate.
      chain: path.slice(0, -1).join('') + cross,
      ...(signer === undefined ? {} : { signer }),
    };
  } catch (error) {
    if (error instanceof PkiError) throw broken(error.message, 'a file is damaged');
    throw error;
  }
}

/** The external signer's configuration, which is stored in the CA's key file in place of a private key. */
const signerSchema = z.union([
  z.strictObject({ program: z.array(z.string()).min(1) }),
  z.strictObject({ requests: z.string() }),
]);

export function signerIn(text: string): Signer[] {
  const parsed = signerSchema.safeParse(parseJson(text));
  return parsed.success ? [parsed.data] : [];
}

/** Replaces the CA's certificate bundle without changing its key. */
export function saveCaBundle(state: StateDir, name: AuthorityName, known: string): Promise<void> {
  return state.write([...new Set(splitCertificates(known))].join(''), 'ca', files[name].certificate);
}

/**
 * Saves `authority` as the signing CA. When updating an existing state directory, pass a StateDraft as `state` so that
 * all files change atomically.
 * @param authority the private key and the CA bundle (the CA certificate, its issuers and any other trusted CAs)
 * @param cross the cross-certificate and its issuers, or undefined to keep the stored ones
 */
export async function saveAuthority(
  state: StateDir,
  name: AuthorityName,
  authority: Authority,
  cross?: string,
): Promise<void> {
  const { key, chain, oldFormatKey } = files[name];
  await state.write(authority.key, 'ca', key);
  await saveCaBundle(state, name, authority.certificate);
  await state.remove('ca', oldFormatKey);
  if (cross === '') await state.remove('ca', chain);
  else if (cross !== undefined) await state.write(cross, 'ca', chain);
}

/** Returns only the CA and its issuers, in the format that `saveAuthority` expects. */
export function toStoredAuthority({ known, key, signer }: SigningAuthority): Authority {
  return {
    certificate: chainToRoot(known).join(''),
    key: signer === undefined ? key : JSON.stringify(signer),
  };
}

/** Returns the hash of a certificate's public key, which identifies a CA even after its certificate is renewed. */
export function caKeyId(certificate: string): string {
  return readCertificate(certificate).publicKeySha256;
}

export function rootCertificateOf(bundle: string): string {
  return chainToRoot(bundle).at(-1)!;
}

/**
 * Returns the leaf certificate from `issued`, followed by this CA's current chain. Returns undefined if the leaf was
 * issued by a different CA.
 */
export function withCurrentChain(
  issued: string,
  { certificate, chain }: SigningAuthority,
): string | undefined {
  return isIssuedBy(issued, certificate) ? splitCertificates(issued)[0]! + chain : undefined;
}

function caValidityAdvice(): Remedy {
  return {
    next: `${coordinator()} certs renew   # if date -u shows the correct time; otherwise set the clock`,
  };
}
