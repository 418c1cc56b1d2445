/**
 * Reproduces `cfssl gencert -initca ca.json` followed by `cfssl gencert -ca -ca-key -config config.json csr.json`.
 * Tests compare the result with cfssl's output.
 */
import crypto from 'node:crypto';
import type { CfsslConfigJson, CsrJson, SigningProfile } from '../cfssl/cfssl-json.js';
import { parseExpiry } from '../fields/expiry.js';
import { generateKey, readPrivateKey } from '../fields/key.js';
import { type Authority, createAuthority } from '../issue/authority.js';
import { issueLeaf } from '../issue/issue.js';
import { PkiError } from '../pki-error.js';
import { readCertificate } from '../read/read-certificate.js';

/** cfssl's default for `ca.expiry`. */
const authorityExpiryDefault = '43800h';

export interface CfsslEmulation {
  readonly authority: Authority;
  readonly certificate: string;
  readonly key: string;
  /** Warnings for the operator about these certificates, as full sentences. May be empty. */
  readonly notes: readonly string[];
}

/**
 * Creates a CA and a leaf certificate with the subject, usages, key type, expiry and SANs that cfssl would derive from
 * the same files. `profile` selects a signing profile and defaults to `default`.
 *
 * The CA is valid for five years by default. As in cfssl, the leaf may outlive the CA (`issue` would shorten the leaf's
 * lifetime instead). If it does, `notes` includes a warning.
 *
 * Throws the same errors as `createAuthority` and `issue`, and PkiError `badUsage` for an unknown profile.
 */
export async function emulateCfssl(input: {
  caCsr: CsrJson;
  config: CfsslConfigJson;
  csr: CsrJson;
  now: Date;
  profile?: string;
}): Promise<CfsslEmulation> {
  const { caCsr, csr, now } = input;
  const profile = chooseProfile(input.config, input.profile);
  const [authority, key] = await Promise.all([
    createAuthority({
      subject: caCsr,
      key: caCsr.key,
      expiry: caCsr.ca.expiry ?? authorityExpiryDefault,
      pathLength: caCsr.ca.pathLength,
      now,
    }),
    generateKey(csr.key),
  ]);
  const publicKey = crypto
    .createPublicKey(readPrivateKey(key))
    .export({ type: 'spki', format: 'pem' })
    .toString();
  const certificate = await issueLeaf(
    {
      authority,
      publicKey,
      subject: csr,
      hosts: csr.hosts,
      uris: [],
      usages: profile.usages,
      expiry: profile.expiry,
      now,
    },
    {
      mayOutliveAuthority: true,
      backdateMs: profile.backdate === undefined ? undefined : parseExpiry(profile.backdate),
    },
  );
  return { authority, certificate, key, notes: notesOn(caCsr, csr, authority, certificate) };
}

function chooseProfile(config: CfsslConfigJson, name: string | undefined): SigningProfile {
  if (name === undefined || name === 'default') return config.default;
  const profile = config.profiles.get(name);
  if (profile !== undefined) return profile;
  const known = ['default', ...config.profiles.keys()].join(', ');
  throw new PkiError('badUsage', `there is no signing profile ${JSON.stringify(name)}; there are: ${known}`);
}

function notesOn(caCsr: CsrJson, csr: CsrJson, authority: Authority, certificate: string): string[] {
  const caEnd = readCertificate(authority.certificate).notAfter;
  const leafEnd = readCertificate(certificate).notAfter;
  const notes: string[] = [];
  if (leafEnd > caEnd) {
    notes.push(
      `The certificate is dated to ${leafEnd.toISOString()} but its CA ends at ${caEnd.toISOString()}, and the certificate with it; set ca.expiry in the CA's file.`,
    );
  }
  if (caCsr.hosts.length > 0) notes.push("The hosts in the CA's file are left out: a CA is not a server.");
  if (csr.hosts.length === 0)
    notes.push('The certificate has no hosts: no client will accept it from a server.');
  return notes;
}
