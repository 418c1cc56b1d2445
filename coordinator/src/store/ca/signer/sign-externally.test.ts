import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type Authority,
  createAuthority,
  createCsr,
  crossCertify,
  generateKey,
  type IssueCertificateInput,
  issueCertificate,
  readCertificateRequest,
} from '@etcd-agent/pki';
import { processIdentity } from '@etcd-agent/platform';
import { expect, it, onTestFinished, vi } from 'vitest';
import { signExternally } from './sign-externally.js';

const key = { algo: 'ecdsa', size: 256 } as const;
const newRequest = async () => createCsr({ key: await generateKey(key), subject: { CN: 'etcd', names: [] } });

const requested = {
  ...{ name: 'etcd0-server', request: await newRequest(), subject: { CN: 'etcd', names: [] }, hosts: [] },
  ...{ usages: ['client auth'] as const, now: new Date() },
};

const timeoutMs = 300_000;

const signWith = (program: readonly string[]) =>
  signExternally({ program }, { known: '', chain: '' }, requested, timeoutMs);

it('a signer program that times out is killed along with its child processes', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'signer-'));
  onTestFinished(() => {
    vi.useRealTimers();
    rmSync(dir, { recursive: true });
  });
  const pidFile = join(dir, 'pid');
  const pid = () => Number(readFileSync(pidFile, 'utf8'));
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const signing = signWith(['sh', '-c', 'sleep 900 & echo $! > "$0"; wait', pidFile]);
  await expect.poll(pid, { timeout: 60_000 }).toBeGreaterThan(0);
  vi.advanceTimersByTime(timeoutMs);
  vi.useRealTimers();
  await expect(signing).rejects.toThrow('etcd0-server: sh timed out after 300 s');
  await expect.poll(() => processIdentity(pid()), { timeout: 60_000 }).toMatchObject({ kind: 'gone' });
});

it('a signer program that is missing or prints nothing is named in the error', async () => {
  await expect(signWith(['/no/such/program'])).rejects.toThrow('/no/such/program cannot be run');
  await expect(signWith(['true'])).rejects.toThrow('true returned an unusable certificate');
});

const dayMs = 24 * 3_600_000;
const earlier = new Date(Date.now() - 100 * dayMs);
const newCa = (CN: string) =>
  createAuthority({ subject: { CN, names: [] }, key, expiry: '87600h', now: earlier });
const [root, current, previous, retired] = await Promise.all([
  newCa('Root'),
  newCa('Issuing'),
  newCa('Previous'),
  newCa('Retired'),
]);
const chain = await crossCertify(root, current.certificate, requested.now);
const rotating = { known: chain + root.certificate + previous.certificate, chain };

async function signedBy(
  authority: Authority,
  more: Partial<IssueCertificateInput> = {},
  request = requested.request,
) {
  const { publicKey } = await readCertificateRequest(request);
  return issueCertificate({ ...requested, authority, publicKey, uris: [], expiry: '720h', ...more });
}

/** Creates a program signer and a directory signer that both return `content`. */
function signers(content: string | Buffer) {
  const requests = mkdtempSync(join(tmpdir(), 'requests-'));
  onTestFinished(() => rmSync(requests, { recursive: true }));
  const file = join(requests, 'etcd0-server.pem');
  writeFileSync(file, content);
  writeFileSync(join(requests, 'etcd0-server.csr'), requested.request);
  return { directory: { requests }, program: { program: ['cat', file] } };
}

it('accepts a signed certificate in DER, in JSON, or in PEM with CRLF and the root first', async () => {
  const leaf = await signedBy(current);
  for (const content of [
    new X509Certificate(leaf).raw,
    JSON.stringify({ cert: leaf, csr: requested.request }),
    (root.certificate + chain + leaf).replaceAll('\n', '\r\n'),
  ])
    for (const signer of Object.values(signers(content)))
      expect(await signExternally(signer, rotating, requested)).toBe(leaf + chain);
});

it('rejects a signer program that still signs with the previous CA', async () => {
  await expect(
    signExternally(signers(await signedBy(previous)).program, rotating, requested),
  ).rejects.toThrow('issued by "Previous", not by the current signing CA "Issuing"');
});

it('reports an intermediate CA that is missing from the cert file', async () => {
  const { program } = signers(await signedBy(current));
  await expect(signExternally(program, { known: root.certificate, chain: '' }, requested)).rejects.toThrow(
    /"Issuing".*add its certificate at the top of the cert file/,
  );
});

it.each([
  ['issued by "Previous"', () => signedBy(previous)],
  ['issued by "Retired"', () => signedBy(retired)],
  ['for a different key', async () => signedBy(current, {}, await newRequest())],
  ['due for renewal', () => signedBy(current, { now: earlier })],
  ['still includes localhost', () => signedBy(current, { hosts: ['localhost'] })],
])('asks for a new certificate if the one in the signing directory is stale: %s', async (why, stale) => {
  const { directory } = signers(await stale());
  await expect(
    signExternally(directory, rotating, { ...requested, omittedHosts: ['localhost'] }),
  ).rejects.toMatchObject({ parts: { exit: 'refused' }, files: [expect.stringContaining(why)] });
});

it('fails if the externally signed certificate lacks a required key usage', async () => {
  const { directory } = signers(await signedBy(current, { usages: ['server auth'] }));
  await expect(signExternally(directory, rotating, requested)).rejects.toThrow('not valid for "client auth"');
});
