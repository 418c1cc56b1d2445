import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createAuthority, readCertificate } from '@etcd-agent/pki';
import { beforeEach, expect, it } from 'vitest';
import { silentContext } from '../../../base/context.js';
import {
  certificateExitCode,
  certificateRows,
  renewalCommands,
} from '../../../cluster/status/security/certificates.js';
import { listClients } from '../../../operations/security/clients/list-clients.js';
import { initStateDirectory } from '../../../operations/setup/init-state.js';
import {
  clientCertificateRows,
  readIssuedCertificates,
  saveIssuedCertificates,
} from '../../../store/ca/ledger/issued-certificates.js';
import { saveRotation } from '../../../store/ca/rotation-record.js';
import { StateDir } from '../../../store/state/state-dir.js';
import type { CliOptions } from '../../definitions/index.js';
import { certsClientHandler } from './clients.js';

let dir: string;
let state: StateDir;
const path = (name: string) => join(dir, name);
const newCa = () =>
  createAuthority({
    subject: { CN: 'Company', names: [] },
    key: { algo: 'ecdsa', size: 256 },
    expiry: '87600h',
    now: new Date(),
  });

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'clients-'));
  return () => rmSync(dir, { recursive: true, force: true });
});

async function init(pki = ''): Promise<void> {
  const topology = `name: test\nnodes: [{ name: n0, address: 127.0.0.1 }]\npki: { key: { algo: ecdsa, size: 256 }${pki} }\n`;
  writeFileSync(path('cluster.yaml'), topology);
  await initStateDirectory(silentContext(path('state')), path('cluster.yaml'));
  state = await StateDir.open(path('state'));
}

/** The script `sign` issues certificates for 30 days. */
async function initWithCorporateCa(signing: string, skip: (why: string) => never): Promise<void> {
  if (String(execFileSync('openssl', ['version'])).startsWith('OpenSSL 1.'))
    skip('the test signer needs OpenSSL 3');
  const { certificate, key } = await newCa();
  writeFileSync(path('ca.pem'), certificate);
  writeFileSync(path('key.pem'), key);
  writeFileSync(path('extensions'), 'extendedKeyUsage = serverAuth, clientAuth\n');
  const script = `#!/bin/sh\ncd ${dir}\nopenssl x509 -req -CA ca.pem -CAkey key.pem -days 30 -copy_extensions copy -extfile extensions 2>/dev/null\n`;
  writeFileSync(path('sign'), script, { mode: 0o755 });
  await init(`, etcdCa: { cert: ${path('ca.pem')}, ${signing} }`);
}

/** Returns the notes. */
async function issue(request: Partial<CliOptions<'certs client'>> = {}): Promise<string> {
  const { notes = [] } = await certsClientHandler(silentContext(state.path), {
    name: 'app',
    out: path('app'),
    ...{ csr: undefined, cn: false, noCn: false, expiry: undefined, program: undefined },
    ...{ prefixes: [], newPassword: false, disconnectClients: false },
    ...request,
  });
  return notes.join('\n');
}

async function rowsIn(hours: number) {
  const now = new Date(Date.now() + hours * 3_600_000);
  return certificateRows(await clientCertificateRows(state, now), now);
}

it('after a client certificate is reissued with the same key, the old one is reported until it expires or is revoked', async () => {
  await init();
  expect(await issue({ expiry: '100h' })).not.toContain('warning');
  const key = readFileSync(path('app/client-key.pem'), 'utf8');
  const { serial } = readCertificate(readFileSync(path('app/client.pem'), 'utf8'));
  expect(await issue({ expiry: '8760h' })).toContain(`certs revoke ${serial}`);
  expect(certificateExitCode(await rowsIn(95))).toBe('degraded');
  expect(renewalCommands(await rowsIn(95))).toEqual([expect.stringContaining(`certs revoke ${serial}`)]);
  expect(await rowsIn(101)).toMatchObject([{ standing: 'good' }]);
  const [old, current] = await readIssuedCertificates(state);
  await saveIssuedCertificates(state, [{ ...old!, revokedAt: new Date().toISOString() }, current!]);
  expect(await rowsIn(95)).toMatchObject([{ standing: 'good' }]);
  await issue();
  expect(readFileSync(path('app/client-key.pem'), 'utf8')).toBe(key);
});

it('a client certificate from a CA that has been replaced is listed as untrusted until it is reissued', async () => {
  await init();
  await issue();
  const { certificate, key } = await newCa();
  await state.write(certificate, 'ca', 'etcd-root-ca.pem');
  await state.write(key, 'ca', 'etcd-root-ca-key.pem');
  expect(await listClients(state.path)).toMatchObject([{ standing: 'untrusted' }]);
  expect(await rowsIn(0)).toMatchObject([{ standing: 'untrusted', renewedBy: 'certs client app' }]);
  await issue();
  expect(await rowsIn(0)).toMatchObject([{ standing: 'good' }]);
});

it('warns that the common name root is an administrator', async () => {
  await init();
  expect(await issue({ name: 'root' })).toContain('administrator');
  expect(await issue({ name: 'root', noCn: true })).not.toContain('administrator');
});

it.each([
  ['kube-apiserver', 'restart every kube-apiserver'],
  ['patroni', 'reload Patroni'],
  ['prometheus', 'reload Prometheus'],
  [undefined, 'restart app'],
] as const)(
  'after issuing a client certificate for %s, the next steps say to copy the files and then restart or reload the client',
  async (program, step) => {
    await init();
    expect(await issue({ program })).toMatch(new RegExp(`^copy .*\n${step}`));
  },
);

it('warns if an external signer ignores --expiry, and writes no files if the signer fails', async ({
  skip,
}) => {
  await initWithCorporateCa(`signer: [${path('sign')}]`, skip);
  expect(await issue({ expiry: '100h' })).toContain('valid for 720h instead of --expiry 100h');
  writeFileSync(path('sign'), '#!/bin/sh\nexit 1\n');
  await expect(issue({ name: 'other', out: path('other') })).rejects.toThrow('nothing was changed');
  expect(existsSync(path('other'))).toBe(false);
});

it('writes no files for a certificate that OpenSSL rejects', async ({ skip }) => {
  await initWithCorporateCa(`signer: [${path('sign')}]`, skip);
  writeFileSync(path('extensions'), 'extendedKeyUsage = clientAuth\nnsCertType = server\n');
  await expect(issue()).rejects.toThrow('failed a pre-installation test; nothing was changed');
  expect([existsSync(path('app')), await readIssuedCertificates(state)]).toEqual([false, []]);
});

it('issuing is refused until the new CA of a rotation is the signing CA', async () => {
  await init();
  await saveRotation(state, {
    stage: 'trusting',
    startedAt: new Date().toISOString(),
    former: { etcd: 'a'.repeat(64) },
  });
  await expect(issue()).rejects.toMatchObject({
    parts: { exit: 'refused', next: expect.stringContaining('certs rotate-ca') },
  });
});

it('fetching an offline-signed certificate twice does not record it as replaced', async ({ skip }) => {
  await initWithCorporateCa(`requests: ${path('requests')}`, skip);
  await expect(issue()).rejects.toMatchObject({ parts: { exit: 'refused' } });
  const input = readFileSync(path('requests/client-app.csr'));
  writeFileSync(path('requests/client-app.pem'), execFileSync(path('sign'), { input }));
  await issue();
  expect(await issue()).not.toContain('certs revoke');
  expect(await rowsIn(0)).toHaveLength(1);
});
