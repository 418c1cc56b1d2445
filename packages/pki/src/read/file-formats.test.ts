import { readFileSync } from 'node:fs';
import { beforeAll, expect, test } from 'vitest';
import { toPkcs8 } from '../fields/key.js';
import { companyChain } from '../testdata/company-ca.js';
import { isOpenssl1, openssl, useScratchDirectory, writeScratchFile } from '../testdata/tools.js';
import { decodeCertificateFile, decodeKeyFile } from './file-formats.js';

useScratchDirectory();

let company: ReturnType<typeof companyChain>;

beforeAll(() => {
  company = companyChain({ root: { key: 'RSA' } });
  writeScratchFile('ca.pem', company.issuing.certificate);
  writeScratchFile('root.pem', company.root.certificate);
  writeScratchFile('ca.key', company.issuing.key);
  writeScratchFile('root.key', company.root.key);
});

function output(command: string): Buffer {
  const path = writeScratchFile('output', '');
  openssl(...command.split(' '), '-out', path);
  return readFileSync(path);
}

const certificates = (bytes: Buffer) => decodeCertificateFile(bytes, 'f').join('');
const key = (bytes: Buffer) => decodeKeyFile(bytes, 'f');

test.each(['utf8', 'utf16le', 'latin1'] as const)(
  'reads a combined %s file with a BOM, CRLF, comments and EC PARAMETERS',
  (encoding) => {
    const blocks = [
      output('ecparam -name prime256v1'),
      output('ec -in ca.key'),
      company.chain,
      company.chain,
    ];
    const bytes = Buffer.from(`\ufeff${blocks.join('subject=Müller\n')}`.replaceAll('\n', '\r\n'), encoding);
    expect([certificates(bytes), key(bytes)]).toEqual([company.chain, company.issuing.key]);
  },
);

test('reads a bundle whose certificates are in different encodings', () => {
  const first = Buffer.from(`\ufeff${company.issuing.certificate}`, 'utf16le');
  expect(certificates(Buffer.concat([first, Buffer.from(company.root.certificate)]))).toBe(company.chain);
});

test('reads certificates in DER, base64, PKCS#7 and with trust settings', () => {
  const both = (flags: string) =>
    Buffer.concat(['ca', 'root'].map((name) => output(`x509 -in ${name}.pem ${flags}`)));
  const pkcs7 = 'crl2pkcs7 -nocrl -certfile root.pem -certfile ca.pem';
  const der = both('-outform DER');
  for (const bytes of [
    der,
    Buffer.from(der.toString('base64')),
    both('-text -addtrust serverAuth'),
    output(pkcs7),
    output(`${pkcs7} -outform DER`),
  ])
    expect(certificates(bytes)).toBe(company.chain);
});

test('converts DER and traditional keys to PKCS#8', () => {
  expect(key(output('ec -in ca.key -outform DER'))).toBe(company.issuing.key);
  expect(key(output('pkcs8 -topk8 -nocrypt -in ca.key -outform DER'))).toBe(company.issuing.key);
  const pkcs1 = isOpenssl1() ? 'rsa' : 'rsa -traditional';
  expect(key(output(`${pkcs1} -in root.key -outform DER`))).toBe(company.root.key);
  expect(toPkcs8(output(`${pkcs1} -in root.key`).toString())).toBe(company.root.key);
});

const pkcs12 = 'pkcs12 -export -in ca.pem -inkey ca.key -passout pass:secret';

test.each([
  ['pkcs8 -topk8 -in ca.key -passout pass:secret', 'encrypted with a passphrase'],
  ['pkcs8 -topk8 -in ca.key -passout pass:secret -outform DER', 'encrypted with a passphrase'],
  ['ec -aes128 -in ca.key -passout pass:secret', 'encrypted with a passphrase'],
  [pkcs12, 'PKCS#12'],
  ['pkey -in ca.key -pubout', 'only: PUBLIC KEY'],
  ['x509 -in ca.pem -outform DER', 'only: CERTIFICATE'],
  ['genpkey -algorithm ED448', 'is ED448'],
])('an unusable key file created with openssl %s is rejected with the specific reason', (command, cause) => {
  expect(() => key(output(command))).toThrow(cause);
});

test('names the cause for an unusable certificate file', () => {
  for (const [content, cause] of [
    [output(pkcs12), 'PKCS#12'],
    [output('req -new -key ca.key -subj /CN=x -outform DER'), 'only: CERTIFICATE REQUEST'],
    [output('x509 -in ca.pem -outform DER').subarray(0, 100), 'damaged'],
    [company.chain.slice(0, -40), 'truncated'],
    ['<html>', 'neither PEM nor DER'],
    ['\n', 'empty'],
  ] as const)
    expect(() => certificates(Buffer.from(content))).toThrow(cause);
});
