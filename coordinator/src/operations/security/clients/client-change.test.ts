import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createCsr, keyMatches, readCertificate } from '@etcd-agent/pki';
import { expect, it, vi } from 'vitest';
import * as authStateModule from '../../../cluster/auth/auth-state.js';
import { localSigner } from '../../../store/ca/issue.js';
import { readIssuedCertificates } from '../../../store/ca/ledger/issued-certificates.js';
import { revokeCertificate } from '../../../store/ca/ledger/ledger.js';
import { UnsignedRequestsFailure } from '../../../store/ca/signer/sign-externally.js';
import { StateDir } from '../../../store/state/state-dir.js';
import { addApplication, certifiedCluster, newTestCa } from '../../../testing/certified-cluster.js';
import { newCsr } from '../../../testing/fake-node.js';
import * as rehearseLocallyModule from '../certificates/rehearse-locally.js';
import { chainRejectedFailure } from '../certificates/rehearse-locally.js';
import { clientCertificateChange } from './client-change.js';
import type { ClientCertificateRequest } from './plan/plan-client.js';

async function setUp() {
  const world = await certifiedCluster();
  vi.spyOn(authStateModule, 'tryWithAuthClient').mockResolvedValue(undefined);
  const handshake = vi.spyOn(rehearseLocallyModule, 'rehearseClientChain').mockResolvedValue();
  const out = join(world.directory, 'app');
  const issue = (request: Partial<ClientCertificateRequest> = {}) =>
    world.run(clientCertificateChange(world.context, { name: 'app', out, ...request }));
  const read = (name: string) => readFileSync(join(out, name), 'utf8');
  return { ...world, out, issue, read, handshake };
}

it('keeps a private key until its certificate is revoked, and never certifies it again', async () => {
  const { issue, read, out, state, directory } = await setUp();
  await issue();
  const key = read('client-key.pem');
  expect([out, join(out, 'client-key.pem')].map((path) => statSync(path).mode & 0o077)).toEqual([0, 0]);
  await issue();
  expect(read('client-key.pem')).toBe(key);

  await revokeCertificate(state, 'etcd', read('client.pem'));
  const csr = join(directory, 'app.csr');
  writeFileSync(csr, await createCsr({ key, subject: { CN: 'app', names: [] } }));
  await expect(issue({ name: 'renamed', csr })).rejects.toThrow('was revoked');
  await issue();
  expect(read('client-key.pem')).not.toBe(key);
  expect(keyMatches(read('client.pem'), read('client-key.pem'))).toBe(true);
  expect(await readIssuedCertificates(state)).toHaveLength(3);

  await expect(issue({ name: 'other' })).rejects.toThrow('do not belong to other');
});

it('takes only the public key from a CSR, and requires a CSR for the renewal', async () => {
  const { issue, out, directory } = await setUp();
  const csr = join(directory, 'app.csr');
  writeFileSync(csr, await newCsr());
  expect(readCertificate((await issue({ csr })).certificate).subject.CN).toBe('app');
  expect(readdirSync(out)).toEqual(['ca.pem', 'client.pem']);
  await expect(issue({ out: undefined })).rejects.toThrow('CSR is required');
});

it.each(['ca.pem', 'client.pem', 'client-key.pem'])('does not overwrite an unrelated %s', async (name) => {
  const { issue, out, read, cluster } = await setUp();
  await addApplication(cluster, 'app');
  const { certificate, key } = await newTestCa('unrelated');
  const text = name === 'client-key.pem' ? key : certificate;
  mkdirSync(out);
  writeFileSync(join(out, name), text);
  await expect(issue()).rejects.toThrow('do not belong to app');
  expect(read(name)).toBe(text);
});

it.each<[string, (world: Awaited<ReturnType<typeof setUp>>) => unknown]>([
  [
    'the members reject the certificate',
    ({ nodes }) => {
      for (const node of nodes)
        node.etcdError = (shown) => (readCertificate(shown!).subject.CN === 'app' ? 'tls' : undefined);
    },
  ],
  [
    'OpenSSL rejects the certificate',
    ({ handshake }) => handshake.mockRejectedValue(chainRejectedFailure([])),
  ],
  [
    'the CA returns a revoked certificate',
    async ({ state, nodes }) => {
      vi.spyOn(localSigner, 'issue').mockResolvedValue(nodes[0].certificates.etcd);
      await revokeCertificate(state, 'etcd', nodes[0].certificates.etcd);
    },
  ],
])('writes no files if %s', async (_, arrange) => {
  const world = await setUp();
  await arrange(world);
  await expect(world.issue()).rejects.toMatchObject({ parts: { exit: 'refused' } });
  expect(existsSync(world.out)).toBe(false);
});

it('does not release a certificate that could not be recorded for revocation', async () => {
  const { issue, out } = await setUp();
  vi.spyOn(StateDir.prototype, 'writeJson').mockRejectedValue(new Error('disk full'));
  await expect(issue()).rejects.toThrow('disk full');
  expect(readdirSync(out)).not.toContain('client.pem');
});

it('keeps the key while an offline CA signs, and never overwrites a key that it cannot parse', async () => {
  const { issue, read, out, state, directory } = await setUp();
  await state.writeJson({ requests: directory }, 'ca', 'etcd-root-ca-key.pem');
  await expect(issue()).rejects.toThrow(UnsignedRequestsFailure);
  const key = read('client-key.pem');
  await expect(issue()).rejects.toThrow(UnsignedRequestsFailure);
  expect(read('client-key.pem')).toBe(key);
  writeFileSync(join(out, 'client-key.pem'), 'encrypted');
  await expect(issue()).rejects.toThrow('do not belong to app');
});
