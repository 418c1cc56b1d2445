/** Test helper that gives the same files to real cfssl and to this package and compares the results. */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { readCfsslConfigJson, readCsrJson } from '../cfssl/cfssl-json.js';
import { readCertificate } from '../read/read-certificate.js';
import { emulateCfssl } from '../testing/like-cfssl.js';
import { gencert, openssl, writeScratchFile } from './tools.js';

const minuteMs = 60_000;

/** Reads a fixture from this directory. */
export function fixture(name: string): string {
  return readFileSync(new URL(`./${name}`, import.meta.url), 'utf8');
}

/**
 * Returns a certificate's fields as parsed by openssl. Serial, keys and dates always differ, so they are omitted or
 * normalized.
 */
export function certificateFieldsOf(pem: string) {
  const path = writeScratchFile('fields.pem', pem);
  const show = (...options: string[]) => openssl('x509', '-in', path, '-noout', ...options).trim();
  const text = show('-text');
  const structure = openssl('asn1parse', '-in', path).replaceAll(/^ *\d+:(d=\d+) +hl=\d+ l= *\d+ /gm, '$1 ');
  const { notBefore, notAfter } = readCertificate(pem);
  return {
    version: /Version: (.*)/.exec(text)?.[1],
    subject: show('-subject', '-nameopt', 'RFC2253,show_type'),
    issuer: show('-issuer', '-nameopt', 'RFC2253,show_type'),
    signatureAlgorithms: [...text.matchAll(/Signature Algorithm: (.*)/g)].map((match) => match[1]),
    key: [
      /Public Key Algorithm: (.*)/.exec(text)?.[1],
      /Public-Key: (.*)/.exec(text)?.[1],
      /Exponent: (.*)/.exec(text)?.[1],
    ],
    usages: show('-ext', 'keyUsage,extendedKeyUsage,basicConstraints,subjectAltName'),
    extensions: [...structure.matchAll(/d=5 prim: OBJECT +:(X509v3 .*)\n(d=5 prim: BOOLEAN +:255)?/g)].map(
      (match) => `${match[1]}${match[2] === undefined ? '' : ' critical'}`,
    ),
    lifetimeSeconds: (notAfter.getTime() - notBefore.getTime()) / 1_000,
    // The full ASN.1 structure and contents, excluding the serial, dates and both key identifiers.
    structure: structure
      .replaceAll(/(INTEGER|UTCTIME|GENERALIZEDTIME) *:.*/g, '$1')
      .replaceAll(/\[HEX DUMP\]:(0414|30168014).*/g, '$1'),
    serialBits: readCertificate(pem).serial.length > 24,
  };
}

export async function gencertWithPki(files: {
  caCsr: string;
  config: string;
  csr: string;
  profile?: string;
}) {
  const { profile } = files;
  return emulateCfssl({
    caCsr: readCsrJson(files.caCsr, 'ca.json'),
    config: readCfsslConfigJson(files.config, 'config.json'),
    csr: readCsrJson(files.csr, 'csr.json'),
    now: new Date(),
    ...(profile === undefined ? {} : { profile }),
  });
}

/** Generates a CA and a leaf with each implementation from the same files, and compares them. */
export async function compareWithCfssl(files: {
  caCsr: string;
  config: string;
  csr: string;
  profile?: string;
}) {
  const startedMs = Date.now();
  const fromCfssl = gencert(files);
  const fromPki = await gencertWithPki(files);
  for (const [actual, real] of [
    [fromPki.authority.certificate, fromCfssl.ca.cert],
    [fromPki.certificate, fromCfssl.leaf.cert],
  ] as const) {
    expect(certificateFieldsOf(actual)).toEqual(certificateFieldsOf(real));
    const apartMs = readCertificate(actual).notBefore.getTime() - readCertificate(real).notBefore.getTime();
    // Both implementations round the issue time to the minute.
    expect(Math.abs(apartMs)).toBeLessThanOrEqual(Date.now() - startedMs + minuteMs);
    expect(apartMs % minuteMs, 'both start on a whole minute').toBe(0);
  }
  return { theirs: fromCfssl, made: fromPki };
}
