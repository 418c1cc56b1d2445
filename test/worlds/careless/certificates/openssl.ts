/** Creates a CA hierarchy with the openssl program, so that no code of the product is involved. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describeOutcome, runProgram } from '../../../support/index.js';

export interface CaSpec {
  subject: string;
  /** `RSA:bits`, `RSA-PSS:bits`, `EC:curve`, `ED25519` or `ED448`. */
  key: string;
  /** The digest of the signature on this certificate. */
  digest: string;
  /** Applies if the issuer has an RSA key. */
  isPss: boolean;
  /** Start and end of the validity period, in days from now. */
  days: readonly [number, number];
  stringMask: string;
  /** In the syntax of x509v3_config(5). */
  extensions: Record<string, string | undefined>;
}

/** A directory with cert.pem and key.pem. */
export interface Ca {
  readonly dir: string;
  readonly spec: CaSpec;
  readonly pem: string;
}

/** Self-signed if there is no issuer. Uses `openssl ca`, because `openssl x509` cannot set the start date before version 3.4. */
export async function createCa(dir: string, spec: CaSpec, issuer?: Ca): Promise<Ca> {
  mkdirSync(dir, { recursive: true });
  writeFileSync(join(dir, 'index'), '');
  writeFileSync(join(dir, 'config'), configOf(spec));
  const [algorithm, size] = spec.key.split(':');
  const parameter = algorithm === 'EC' ? 'ec_paramgen_curve' : 'rsa_keygen_bits';
  await openssl(
    dir,
    `genpkey -out key.pem -algorithm ${algorithm}`,
    size ? ['-pkeyopt', `${parameter}:${size}`] : [],
  );
  await openssl(dir, 'req -new -config config -key key.pem -out csr -utf8 -subj', [spec.subject]);
  await openssl(dir, 'ca -batch -config config -in csr -out cert.pem -notext -preserveDN -rand_serial', [
    ...['-md', spec.digest, '-startdate', date(spec.days[0]), '-enddate', date(spec.days[1])],
    ...['-keyfile', join(issuer?.dir ?? dir, 'key.pem')],
    ...(issuer === undefined ? ['-selfsign'] : ['-cert', join(issuer.dir, 'cert.pem')]),
    ...(spec.isPss && (issuer?.spec ?? spec).key.startsWith('RSA')
      ? ['-sigopt', 'rsa_padding_mode:pss', '-sigopt', 'rsa_pss_saltlen:digest']
      : []),
  ]);
  return { dir, spec, pem: readFileSync(join(dir, 'cert.pem'), 'utf8') };
}

/** Returns the path of a program for `signer:`. */
export function createSigner({ dir }: Ca, usages: string): string {
  writeFileSync(
    join(dir, 'leaf'),
    `extendedKeyUsage = ${usages}\nkeyUsage = digitalSignature, keyEncipherment\n`,
  );
  const sign = 'openssl x509 -req -CA cert.pem -CAkey key.pem -days 200 -copy_extensions copy -extfile leaf';
  writeFileSync(join(dir, 'sign'), `#!/bin/sh\ncd "$(dirname "$0")" && exec ${sign}\n`, { mode: 0o755 });
  return join(dir, 'sign');
}

export async function openssl(cwd: string, words: string, more: readonly string[] = []): Promise<void> {
  const outcome = await runProgram('openssl', [...words.split(' '), ...more], { cwd });
  if (outcome.code !== 0) throw new Error(`openssl ${words} ${describeOutcome(outcome)}`);
}

function configOf({ stringMask, extensions }: CaSpec): string {
  const lines = Object.entries(extensions).flatMap(([name, value]) => (value ? `${name} = ${value}` : []));
  return `[req]
distinguished_name = policy
string_mask = ${stringMask}
[ca]
default_ca = authority
[authority]
database = index
serial = serial
new_certs_dir = .
policy = policy
${lines.length > 0 ? 'x509_extensions = extensions' : ''}
[policy]
commonName = optional
organizationName = optional
[directory]
O = Another Company
[extensions]
${lines.join('\n')}
`;
}

function date(days: number): string {
  return new Date(Date.now() + days * 86_400_000).toISOString().replace(/[-:T]|\.\d+/g, '');
}
