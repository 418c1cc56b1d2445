/** Test CA and certificates for a cluster on 127.0.0.1, generated with openssl to be independent of our PKI code. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { TlsFiles } from '../config/conf-settings.js';

/**
 * Two certificates issued by the same CA: one for etcd's client and peer listeners, and one for a test client (CN
 * "client").
 */
export interface TestCertificates {
  readonly server: TlsFiles;
  readonly client: { readonly ca: string; readonly cert: string; readonly key: string };
}

/** Creates a CA and test certificates in a new directory under `dir`. All use P-256 keys and expire in two days. */
export function createTestCertificates(dir: string): TestCertificates {
  const home = mkdtempSync(join(dir, 'pki-'));
  const at = (name: string) => join(home, name);
  newKey(at('ca-key.pem'));
  openssl(
    'req',
    '-x509',
    '-new',
    '-key',
    at('ca-key.pem'),
    '-subj',
    '/CN=test-ca',
    '-days',
    '2',
    '-out',
    at('ca.pem'),
  );
  for (const cn of ['server', 'client']) {
    newKey(at(`${cn}-key.pem`));
    writeFileSync(at(`${cn}.ext`), extensions);
    openssl('req', '-new', '-key', at(`${cn}-key.pem`), '-subj', `/CN=${cn}`, '-out', at(`${cn}.csr`));
    const signer = ['-CA', at('ca.pem'), '-CAkey', at('ca-key.pem'), '-CAcreateserial'];
    const output = ['-days', '2', '-extfile', at(`${cn}.ext`), '-out', at(`${cn}.pem`)];
    openssl('x509', '-req', '-in', at(`${cn}.csr`), ...signer, ...output);
  }
  const read = (name: string) => readFileSync(at(name), 'utf8');
  return {
    server: { certFile: at('server.pem'), keyFile: at('server-key.pem'), trustedCaFile: at('ca.pem') },
    client: { ca: read('ca.pem'), cert: read('client.pem'), key: read('client-key.pem') },
  };
}

/** Issues invalid certificates for the test client's key, and a CRL that lists the revoked one. Returns their paths. */
export function createInvalidCertificates({ server }: TestCertificates) {
  const at = (name: string) => join(dirname(server.trustedCaFile), name);
  writeFileSync(at('index'), '');
  // Without a CRL number, openssl writes a version 1 CRL, and etcd 3.6 and later then reject every client.
  writeFileSync(at('crlnumber'), '01');
  writeFileSync(
    at('ca.cnf'),
    `[ca]
default_ca = ca
database = ${at('index')}
new_certs_dir = ${at('.')}
certificate = ${at('ca.pem')}
private_key = ${at('ca-key.pem')}
serial = ${at('serial')}
crlnumber = ${at('crlnumber')}
default_md = sha256
default_days = 2
unique_subject = no
policy = subject
[subject]
commonName = supplied
[client]
extendedKeyUsage = clientAuth
[server]
extendedKeyUsage = serverAuth
`,
  );
  const ca = (...args: string[]) => openssl('ca', '-batch', '-config', at('ca.cnf'), ...args);
  const issue = (name: string, usage: 'client' | 'server', ...args: string[]) => {
    ca('-create_serial', '-in', at('client.csr'), '-extensions', usage, '-out', at(name), ...args);
    return at(name);
  };
  const revoked = issue('revoked.pem', 'client');
  ca('-revoke', revoked);
  ca('-gencrl', '-crldays', '2', '-out', at('crl.pem'));
  openssl('crl', '-in', at('crl.pem'), '-outform', 'DER', '-out', at('crl.der'));
  return {
    expired: issue('expired.pem', 'client', '-startdate', '200101000000Z', '-enddate', '200102000000Z'),
    wrongUsage: issue('server-only.pem', 'server'),
    revoked,
    crlFile: at('crl.der'),
  };
}

/** Certificate extensions. The only SAN is an IP address, to catch clients that verify the server name incorrectly. */
const extensions = 'subjectAltName=IP:127.0.0.1\nextendedKeyUsage=serverAuth,clientAuth\n';

function newKey(path: string): void {
  openssl('genpkey', '-algorithm', 'EC', '-pkeyopt', 'ec_paramgen_curve:P-256', '-out', path);
}

function openssl(...args: string[]): void {
  execFileSync('openssl', args, { stdio: ['ignore', 'ignore', 'pipe'], timeout: 30_000 });
}
