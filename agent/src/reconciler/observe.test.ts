/**
 * Tests the file status reported to the coordinator, which lets it reissue certificates after a key is lost while etcd
 * keeps running.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { createAuthority, issueCertificate, readCertificateRequest } from '@etcd-agent/pki';
import { linuxAccounts, linuxFiles, silentLogger, systemClock } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { saveAdoptedKey } from '../certificates/adopted-keys.js';
import { clientCredentials } from '../certificates/client-certificate.js';
import { certificateViews, installCertificates, requestCertificates } from '../certificates/node-keys.js';
import { restoreTlsFiles } from '../certificates/restore-tls-files.js';
import type { AgentHost } from '../host/agent-host.js';
import { agentPaths, configSchema } from '../host/config.js';
import { AgentStore } from '../host/state/store.js';
import { installConf } from '../member/config/etcd-files.js';
import { extendRevocationLists, readRevocations } from '../member/config/revocation-files.js';
import { observeFiles } from './observe.js';

const key = { algo: 'ecdsa', size: 256 } as const;
const urls = ['https://10.0.0.1:2380'];
const spec = {
  generation: 1,
  node: 'etcd0',
  cluster: { token: 't' },
  etcd: {
    version: '3.5.30',
    dataDir: '/var/lib/etcd/default.etcd',
    listenPeerURLs: urls,
    listenClientURLs: ['https://10.0.0.1:2379'],
    initialAdvertisePeerURLs: urls,
    advertiseClientURLs: ['https://10.0.0.1:2379'],
  },
  initialCluster: [{ name: 'etcd0', memberId: 'a'.repeat(16), peerURLs: urls }],
} as unknown as MemberSpec;

let dir: string;
let host: AgentHost;
let installed: string | undefined;

beforeEach(() => {
  installed = undefined;
  dir = mkdtempSync(join(tmpdir(), 'observe-'));
  const config = configSchema.parse({
    stateDir: join(dir, 'agent'),
    etcdConfigDir: join(dir, 'etc'),
    etcdUser: '',
  });
  const paths = agentPaths(config);
  const store = new AgentStore(linuxFiles, paths);
  host = {
    store,
    config,
    paths,
    clock: systemClock,
    files: linuxFiles,
    accounts: linuxAccounts,
    log: silentLogger,
    installedEtcd: async () => installed,
  } as unknown as AgentHost;
  for (const each of [paths.keysDir, paths.certificatesDir, paths.etcdConfigDir])
    mkdirSync(each, { recursive: true });
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

/** Issues certificates as a bootstrap does, keeping existing keys and generating missing ones. */
async function certify(): Promise<void> {
  const now = new Date();
  const authority = await createAuthority({ subject: { CN: 'ca', names: [] }, key, expiry: '87600h', now });
  const { etcd, peer } = await requestCertificates(host, { key });
  const leaf = async (request: string) =>
    issueCertificate({
      authority,
      publicKey: (await readCertificateRequest(request)).publicKey,
      subject: { CN: 'etcd', names: [] },
      hosts: ['10.0.0.1'],
      uris: [],
      usages: ['signing', 'key encipherment', 'server auth', 'client auth'],
      expiry: '8760h',
      now,
    });
  const ca = authority.certificate;
  await installCertificates(host, { etcdCa: ca, etcd: await leaf(etcd), peerCa: ca, peer: await leaf(peer) });
}

it("etcd's files are reported as lost after a private key is deleted, until the certificates are reissued", async () => {
  await certify();
  await installConf(host, spec, 'existing');
  expect(await observeFiles(host, spec)).toEqual({ kind: 'intact' });
  rmSync(join(host.paths.keysDir, 'peer-key.pem'));
  expect(await observeFiles(host, spec)).toMatchObject({
    kind: 'lost',
    why: expect.stringContaining('coordinator bootstrap'),
  });
  // The new key does not match the old certificate.
  await requestCertificates(host, { key });
  expect(await observeFiles(host, spec)).toMatchObject({ kind: 'lost' });
  await certify();
  expect(await observeFiles(host, spec)).toEqual({ kind: 'intact' });
});

it('a deleted etcd file that the agent can restore is reported as damaged', async () => {
  await certify();
  await installConf(host, spec, 'existing');
  rmSync(host.paths.peerKey);
  expect(await observeFiles(host, spec)).toEqual({ kind: 'damaged', which: [host.paths.peerKey] });
});

it('etcd.conf follows the installed etcd version, not the version in the spec', async () => {
  await certify();
  await installConf(host, spec, 'existing');
  expect(readFileSync(host.paths.etcdConf, 'utf8')).not.toContain('ETCD_FEATURE_GATES');
  installed = '3.7.4';
  expect(await observeFiles(host, spec)).toEqual({ kind: 'damaged', which: [host.paths.etcdConf] });
  await installConf(host, spec, 'existing');
  expect(readFileSync(host.paths.etcdConf, 'utf8')).toContain('ETCD_FEATURE_GATES');
  expect(await observeFiles(host, spec)).toEqual({ kind: 'intact' });
});

it.each(['keys', 'copies'])(
  "a corrupt file among the agent's %s is reported as lost if etcd's file is damaged too",
  async (where) => {
    await certify();
    await installConf(host, spec, 'existing');
    const path =
      where === 'keys'
        ? join(host.paths.keysDir, 'etcd-key.pem')
        : join(host.paths.certificatesDir, 'etcd.pem');
    writeFileSync(path, '-----BEGIN \0\0\0');
    writeFileSync(join(host.paths.etcdConfigDir, basename(path)), '');
    expect(await observeFiles(host, spec)).toEqual({ kind: 'lost', why: expect.stringContaining(path) });
    expect(await restoreTlsFiles(host)).toBe(false);
    expect(await clientCredentials(host)).toBeUndefined();
    expect(await certificateViews(host)).toBeDefined();
    await certify();
    expect(await observeFiles(host, spec)).toEqual({ kind: 'intact' });
  },
);

it("the status of etcd's files is unknown until the agent has received its configuration", async () => {
  expect(await observeFiles(host, undefined)).toMatchObject({ kind: 'unknown' });
});

it.each(['certificates/peer-ca.pem', 'certificates/etcd.pem', 'keys/peer-key.pem', 'keys/adopted-etcd.pem'])(
  "a changed character on any line of %s never reaches etcd, and the copy is restored from etcd's file",
  async (name) => {
    await certify();
    await installConf(host, spec, 'existing');
    const { etcdCert, etcdKey, peerCa, peerKey, stateDir } = host.paths;
    const read = (path: string) => readFileSync(path, 'utf8');
    await saveAdoptedKey(host, 'etcd', read(etcdCert), read(etcdKey));
    rmSync(join(stateDir, 'keys/etcd-key.pem'));
    const path = join(stateDir, name);
    const contents = () => [path, etcdCert, etcdKey, peerCa, peerKey].map(read);
    const before = contents();
    const text = read(path);
    for (const { index } of text.matchAll(/(?<=^.{8}).(?=.{4})/gm)) {
      const damaged = `${text.slice(0, index)}${text[index] === 'A' ? 'B' : 'A'}${text.slice(index + 1)}`;
      writeFileSync(path, damaged);
      expect(await observeFiles(host, spec), `at ${index}`).toEqual({ kind: 'damaged', which: [path] });
      await restoreTlsFiles(host);
      expect(contents()).toEqual(before);
      expect(read(`${path}.damaged`)).toBe(damaged);
    }
  },
);

it('a new key is neither installed nor discarded before its certificate arrives', async () => {
  await certify();
  const installed = readFileSync(host.paths.peerKey, 'utf8');
  await requestCertificates(host, { key: { algo: 'ecdsa', size: 384 } });
  expect(await restoreTlsFiles(host)).toBe(false);
  expect(readFileSync(host.paths.peerKey, 'utf8')).toBe(installed);
  expect(readFileSync(join(host.paths.keysDir, 'peer-key.pem'), 'utf8')).not.toBe(installed);
});

it('a renewal does not install an empty copy of a revocation list, and keeps the revocations', async () => {
  await certify();
  await extendRevocationLists(host, { etcd: ['0a'], peer: [] });
  const installed = readFileSync(host.paths.etcdCrl);
  writeFileSync(join(host.paths.certificatesDir, 'etcd.crl'), '');
  await certify();
  expect(readFileSync(host.paths.etcdCrl)).toEqual(installed);
  expect(await readRevocations(host)).toEqual({ etcd: ['0a'], peer: [] });
});
