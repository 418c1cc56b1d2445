/** Certificates come from openssl, so that they have the encodings that other tools produce. */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keyMatches, readCertificate, verifyChain } from '@etcd-agent/pki';
import { linuxFiles } from '@etcd-agent/platform';
import type { RunningEtcd } from '@etcd-agent/protocol';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import * as inspection from '../member/inspect/inspect-host.js';
import { inspectTlsFiles } from '../member/inspect/tls-files.js';
import { findExistingTls, readExistingTls } from './existing-tls.js';

const dir = mkdtempSync(join(tmpdir(), 'existing-tls-'));
const read = (name: string) => readFileSync(join(dir, name), 'utf8');
const openssl = (line: string) => execFileSync('openssl', line.split(' '), { cwd: dir, stdio: 'pipe' });

function leaf(name: string, keyCommand: string): void {
  openssl(keyCommand);
  writeFileSync(join(dir, 'leaf.ext'), 'basicConstraints=CA:FALSE\nsubjectAltName=IP:127.0.0.1\n');
  openssl(`req -new -key ${name}.key -subj /CN=${name} -out leaf.csr`);
  openssl(
    `x509 -req -in leaf.csr -CA ca.crt -CAkey ca.key -CAcreateserial -extfile leaf.ext -out ${name}.crt`,
  );
}

beforeAll(() => {
  openssl('ecparam -genkey -name prime256v1 -out ca.key');
  openssl('req -x509 -key ca.key -subj /CN=ca -out ca.crt');
  leaf('sec1', 'ecparam -genkey -name secp521r1 -out sec1.key');
  const genrsa = String(openssl('version')).startsWith('OpenSSL 1.') ? 'genrsa' : 'genrsa -traditional';
  leaf('pkcs1', `${genrsa} -out pkcs1.key 2048`);
  leaf('ed25519', 'genpkey -algorithm ed25519 -out ed25519.key');
  leaf('weak', 'genrsa -out weak.key 1024');
  writeFileSync(join(dir, 'both.pem'), (read('sec1.key') + read('sec1.crt')).replaceAll('\n', '\r\n'));
});
afterAll(() => rmSync(dir, { recursive: true }));

async function existing(files: Record<string, string>, urls = { client: 'https', peer: 'http' }) {
  const paths = new Map(Object.entries(files).map(([name, file]) => [`ETCD_${name}_FILE`, join(dir, file)]));
  const etcd = {
    ...(await inspectTlsFiles(linuxFiles, paths)),
    settings: [...paths].map(([name, value]) => ({ name, value, source: 'flag' })),
    listeners: Object.entries(urls).map(([kind, scheme]) => ({ kind, url: `${scheme}://127.0.0.1:1` })),
  };
  return readExistingTls(linuxFiles, etcd as RunningEtcd);
}

describe('readExistingTls', () => {
  it.each([
    ['sec1.crt', 'sec1.key'],
    ['pkcs1.crt', 'pkcs1.key'],
    ['ed25519.crt', 'ed25519.key'],
    ['both.pem', 'both.pem'],
  ])('reads %s and its key, and reports no key material', async (CERT, KEY) => {
    const { tls, keys } = await existing({ CERT, KEY, TRUSTED_CA: 'ca.crt' });
    expect(tls).toMatchObject({ problems: [], peer: null, etcd: { trusted: read('ca.crt') } });
    expect(keyMatches(tls.etcd!.chain, keys.etcd!)).toBe(true);
    expect(JSON.stringify(tls)).not.toContain('PRIVATE KEY');
  });

  it('finds the CA and its key next to the certificate if etcd trusts no CA', async () => {
    const { tls } = await existing({ CERT: 'sec1.crt', KEY: 'sec1.key' });
    expect(tls.etcd?.trusted).toBe(read('ca.crt'));
    const { publicKeySha256 } = readCertificate(read('ca.crt'));
    expect(tls.caKeys).toEqual([{ path: join(dir, 'ca.key'), publicKeySha256 }]);
  });

  it('accepts a certificate without key usages only if the adopted etcd was already using it', () => {
    const input = {
      leaf: read('sec1.crt'),
      authority: read('ca.crt'),
      now: new Date(),
      usage: 'server auth',
    } as const;
    expect([verifyChain(input).ok, verifyChain({ ...input, isExisting: true }).ok]).toEqual([false, true]);
  });

  it('adopts no TLS material from a plaintext or auto-TLS client port', async () => {
    const unused = await existing({ CERT: 'sec1.crt', KEY: 'sec1.key' }, { client: 'http', peer: 'http' });
    expect(unused.tls).toEqual({ etcd: null, peer: null, caKeys: [], problems: [], warnings: [] });
    expect((await existing({})).tls).toMatchObject({
      etcd: null,
      problems: [],
      warnings: [expect.any(String)],
    });
  });

  it.each([
    ['a weak key', { CERT: 'weak.crt', KEY: 'weak.key' }, 'http'],
    ["another certificate's key", { CERT: 'sec1.crt', KEY: 'pkcs1.key' }, 'http'],
    ['a missing CA file', { CERT: 'sec1.crt', KEY: 'sec1.key', TRUSTED_CA: 'gone.crt' }, 'http'],
    ['peer auto-TLS', { CERT: 'sec1.crt', KEY: 'sec1.key' }, 'https'],
  ])('reports %s as a problem', async (_, files, peer) => {
    expect((await existing(files, { client: 'https', peer })).tls.problems).toHaveLength(1);
  });
});

describe('findExistingTls', () => {
  afterEach(() => vi.restoreAllMocks());

  it('reads keys only if exactly one of several processes listens on the peer address', async () => {
    const etcdAt = (kind: string, address: string) => ({ listeners: [{ kind, url: `http://${address}` }] });
    const others = [
      etcdAt('client', '192.0.2.1:2380'),
      etcdAt('peer', '192.0.2.1:2381'),
      etcdAt('peer', '192.0.2.2:2380'),
    ];
    const find = (...addresses: string[]) => {
      const etcds = [...others, ...addresses.map((address) => etcdAt('peer', address))];
      vi.spyOn(inspection, 'inspectHost').mockResolvedValue({ etcds } as never);
      return findExistingTls({} as never, { peerAddress: '192.0.2.1', peerPort: 2380 });
    };
    await expect(find()).rejects.toThrow('found 0');
    await expect(find('192.0.2.1:2380', '0.0.0.0:2380')).rejects.toThrow('found 2');
    expect(await find('192.0.2.1:2380')).toMatchObject({ tls: { problems: [] } });
  });
});
