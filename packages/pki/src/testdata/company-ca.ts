/** Test helper that creates typical corporate CAs with openssl. */
import type { Authority } from '../issue/authority.js';
import { isOpenssl1, openssl, writeScratchFile } from './tools.js';

export interface CaOptions {
  /** Arguments for `openssl genpkey -algorithm`. */
  readonly key?: string;
  /** Overrides for the default CA extensions. An empty value omits the extension. */
  readonly extensions?: Readonly<Record<string, string>>;
  /** Extra arguments for `openssl x509`. */
  readonly flags?: string;
}

export const ecKeyOptions = (name: string) => `EC -pkeyopt ec_paramgen_curve:${name}`;

/** Creates a chain with an intermediate CA named "Issuing" under a root CA named "Root". */
export function companyChain(options: { root?: CaOptions; issuing?: CaOptions } = {}) {
  const root = companyCa('Root', options.root);
  const issuing = companyCa('Issuing', options.issuing, root);
  return { root, issuing, chain: issuing.certificate + root.certificate };
}

const keys = new Map<string, string>();

function companyCa(name: string, options: CaOptions = {}, issuer?: Authority): Authority {
  const { key: kind = ecKeyOptions('P-256'), flags } = options;
  const key = keys.get(name + kind) ?? openssl('genpkey', '-algorithm', ...kind.split(' '));
  keys.set(name + kind, key);
  const extensions = Object.entries({
    basicConstraints: 'critical,CA:TRUE',
    keyUsage: 'critical,keyCertSign,cRLSign',
    subjectKeyIdentifier: 'hash',
    authorityKeyIdentifier: 'keyid',
    ...options.extensions,
  }).flatMap(([extension, value]) => (isOmitted(value) ? [] : [`${extension}=${value}\n`]));
  const keyFile = writeScratchFile('company.key', key);
  const request = openssl('req', '-new', '-key', keyFile, '-subj', `/DC=example/CN=${name}`);
  const certificate = openssl(
    ...['x509', '-req', '-in', writeScratchFile('company.csr', request), '-days', '365'],
    ...['-extfile', writeScratchFile('company.ext', `${extensions.join('')}[directory]\nO=Company\n`)],
    ...(issuer === undefined
      ? ['-signkey', keyFile]
      : [
          '-CAcreateserial',
          '-CA',
          writeScratchFile('issuer.pem', issuer.certificate),
          '-CAkey',
          writeScratchFile('issuer.key', issuer.key),
        ]),
    ...(flags?.split(' ') ?? []),
  );
  return { certificate, key };
}

/** OpenSSL 1 adds no key identifiers by default, and does not accept `none`. */
function isOmitted(value: string): boolean {
  return value === '' || (value === 'none' && isOpenssl1());
}
