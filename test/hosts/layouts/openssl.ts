/** Creates certificates with openssl, as Ansible roles do. Paths are given without the file extension. */
import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { mustRun } from '../lab/commands.js';

export async function createCa(path: string, subject: string): Promise<void> {
  mkdirSync(dirname(path), { recursive: true });
  await create(path, subject, []);
}

/** `names` are subject alternative names, such as `IP:127.0.0.1`. */
export async function createLeaf(ca: string, path: string, subject: string, names: readonly string[]) {
  const extensions = [
    'basicConstraints=CA:FALSE',
    'keyUsage=nonRepudiation,digitalSignature,keyEncipherment',
    'extendedKeyUsage=clientAuth,serverAuth',
    `subjectAltName=${names.join(',')}`,
  ];
  await create(path, subject, [
    ...['-CA', `${ca}.crt`, '-CAkey', `${ca}.key`],
    ...extensions.flatMap((each) => ['-addext', each]),
  ]);
  return { cacert: `${ca}.crt`, cert: `${path}.crt`, key: `${path}.key` };
}

function create(path: string, subject: string, options: readonly string[]): Promise<string> {
  return mustRun('openssl', [
    ...['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '7300', '-subj', subject],
    ...['-keyout', `${path}.key`, '-out', `${path}.crt`, ...options],
  ]);
}
