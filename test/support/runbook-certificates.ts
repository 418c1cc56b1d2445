import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  createAuthority,
  createCsr,
  generateKey,
  issueCertificate,
  readCertificateRequest,
} from '@etcd-agent/pki';

/** Writes the runbook's TLS files: one certificate for every member and client, next to the CA key. */
export async function writeRunbookCertificates(dir: string, hosts: readonly string[]): Promise<void> {
  const algorithm = { algo: 'ecdsa', size: 256 } as const;
  const now = new Date();
  const authority = await createAuthority({
    subject: { CN: 'etcd-root-ca', names: [] },
    key: algorithm,
    expiry: '48h',
    now,
  });
  const key = await generateKey(algorithm);
  const subject = { CN: 'etcd', names: [] };
  const { publicKey } = await readCertificateRequest(await createCsr({ key, subject, hosts: [] }));
  const usages = ['signing', 'server auth', 'client auth'] as const;
  const cert = await issueCertificate({
    authority,
    publicKey,
    subject,
    hosts,
    uris: [],
    usages,
    expiry: '24h',
    now,
  });
  const files = {
    'ca.pem': authority.certificate,
    'ca-key.pem': authority.key,
    'etcd.pem': cert,
    'etcd-key.pem': key,
  };
  mkdirSync(dir, { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text, { mode: 0o600 });
}
