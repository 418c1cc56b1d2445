import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { connect } from 'node:net';
import { pipeline } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { Failure } from '../../base/failure.js';
import { localDisk } from '../../base/local-disk.js';
import { readReleaseDigest } from '../../store/state/release-digests.js';
import { readStateFiles } from '../../store/state/state-files.js';
import { certifiedCluster } from '../../testing/certified-cluster.js';
import { listenOnLoopback, startReleaseServer } from '../../testing/release-server.js';
import { downloadTimeouts } from './download.js';
import { storeEtcdFile } from './etcd-file.js';
import { fetchRelease } from './fetch-release.js';
import type { ReleaseSource } from './plan/release-files.js';

const x64 = [{ node: 'n0', architecture: 'x64' }];

async function setUp() {
  const { cluster, state, context } = await certifiedCluster();
  const server = await startReleaseServer(cluster);
  const archive = await server.publish('3.6.18');
  const fetch = (release: Partial<ReleaseSource> = {}, hosts = x64) =>
    fetchRelease(
      context.progress,
      state,
      { from: 'release', version: '3.6.18', mirror: server.mirror, ...release },
      hosts,
    );
  /** Returns the error, after checking that it shows the offline form and that the state is unchanged. */
  const failure = async (release: Partial<ReleaseSource> = {}) => {
    const before = [await readStateFiles(state), await state.names('etcd')];
    const { parts } = await fetch(release).then(
      () => expect.unreachable(),
      (error: Failure) => error,
    );
    expect(parts.next).toMatch(/\{ from: file, file: etcd-v[\d.]+-linux-amd64\.tar\.gz, sha256: \w+ \}/);
    expect([await readStateFiles(state), await state.names('etcd')]).toEqual(before);
    return JSON.stringify(parts);
  };
  return { state, server, archive, fetch, failure };
}

const redirect =
  (location: string): RequestListener =>
  (_, response) =>
    response.writeHead(302, { location }).end();

it('a release is downloaded once, and a stored one needs no server', async () => {
  const { state, server, archive, fetch } = await setUp();
  const file = await fetch();
  expect(readFileSync(file.path)).toEqual(archive.bytes);
  expect(await fetch()).toEqual(file);
  expect(server.requests).toEqual(['SHA256SUMS', archive.name]);
  await storeEtcdFile(state, file);
  expect(await fetch({ mirror: 'https://127.0.0.1:1' })).toMatchObject({ sha256: archive.sha256 });
});

it('an export has the digest, and a lost or damaged archive must match it instead of SHA256SUMS', async () => {
  const { state, server, archive, fetch, failure } = await setUp();
  await storeEtcdFile(state, await fetch());
  expect(await readStateFiles(state)).toHaveProperty([`releases/${archive.name}.json`]);
  writeFileSync(state.file('etcd', archive.sha256), 'damaged');
  server.requests.length = 0;
  await storeEtcdFile(state, await fetch({ mirror: `${server.mirror}/2` }));
  expect(server.requests).toEqual([archive.name]);
  expect(readFileSync(state.file('etcd', archive.sha256))).toEqual(archive.bytes);

  rmSync(state.file('etcd'), { recursive: true });
  const { sha256 } = await server.publish('3.6.18', 'republished');
  const mirror = `${server.mirror}/3`;
  expect(await failure({ mirror })).toContain('differs from the one that this cluster downloaded earlier');
  await storeEtcdFile(state, await fetch({ mirror, sha256 }));
  expect(await readReleaseDigest(state, archive.name)).toBe(sha256);
});

it("a checksum from the previous version does not select that version's stored archive", async () => {
  const { state, archive, fetch, failure } = await setUp();
  await storeEtcdFile(state, await fetch());
  const error = await failure({ version: '3.7.5', sha256: archive.sha256 });
  expect(error).toContain('update or remove etcd.install.sha256');
});

it('an archive that does not match its checksum is rejected', async () => {
  const { server, archive, failure } = await setUp();
  expect(await failure({ sha256: 'a'.repeat(64) })).toContain('does not match etcd.install.sha256');
  server.files[archive.name] = '<html>log in</html>';
  expect(await failure()).toContain("does not match the release's SHA256SUMS");
  server.files.SHA256SUMS = '<html>log in</html>';
  expect(await failure()).toContain('has no checksum');
});

it('an unknown version, a missing network, an untrusted server and a full disk each name their remedy', async () => {
  const { server, failure } = await setUp();
  expect(await failure({ mirror: 'https://127.0.0.1:1' })).toMatch(/ECONNREFUSED.*HTTPS_PROXY/);
  vi.stubEnv('TMPDIR', '/nonexistent');
  expect(await failure()).toContain('set TMPDIR');
  delete server.files.SHA256SUMS;
  expect(await failure({ version: '3.6.99' })).toMatch(/HTTP 404.*check etcd.install.version/);
  vi.stubEnv('SSL_CERT_FILE', '');
  expect(await failure()).toMatch(/not trusted.*SSL_CERT_FILE/);
});

it('an unsupported version and a mixed cluster are refused without a request', async () => {
  const { server, fetch } = await setUp();
  await expect(fetch({ version: '3.5.1' })).rejects.toThrow('can lose consistency');
  await expect(fetch({}, [...x64, { node: 'n1', architecture: 'aarch64' }])).rejects.toThrow('architectures');
  expect(server.requests).toEqual([]);
  await expect(fetch({}, [{ node: 'n1', architecture: 'aarch64' }])).rejects.toThrow('linux-arm64.tar.gz');
});

const endless: RequestListener = (_, response) => {
  const write = (error?: Error | null) => error || response.write(Buffer.alloc(2 ** 18), write);
  write();
};

it.each<[string, string, RequestListener]>([
  [
    'is truncated',
    'truncated after 4 bytes',
    (_, response) =>
      response.writeHead(200, { 'content-length': 9 }).write('half', () => response.socket!.end()),
  ],
  [
    'announces too many bytes',
    'larger than 1 MiB',
    (_, response) => response.writeHead(200, { 'content-length': 2 ** 30 }).write('x'),
  ],
  ['never ends', 'larger than 1 MiB', endless],
  ['stalls', 'did not respond', (_, response) => response.write('x')],
  ['is redirected to plain HTTP', 'without HTTPS', redirect('http://127.0.0.1:1/file')],
  ['is redirected in a loop', 'more than 5 times', redirect('SHA256SUMS')],
])('a download that %s fails', async (situation, message, listener) => {
  const { server, failure } = await setUp();
  const { idleMs } = downloadTimeouts;
  onTestFinished(() => void Object.assign(downloadTimeouts, { idleMs }));
  if (situation === 'stalls') downloadTimeouts.idleMs = 200;
  server.files.SHA256SUMS = listener;
  expect(await failure()).toContain(message);
});

it("redirects are followed, and an error omits the redirect's token", async () => {
  const { server, archive, fetch, failure } = await setUp();
  server.files[archive.name] = redirect('https://127.0.0.1:1/asset?token=secret');
  expect(await failure()).not.toContain('secret');
  const port = await listenOnLoopback(createServer(redirect(`${server.origin}/asset?token=secret`)));
  server.files.asset = archive.bytes;
  const file = await fetch({ mirror: `http://127.0.0.1:${port}`, sha256: archive.sha256 });
  expect(readFileSync(file.path)).toEqual(archive.bytes);
});

it('HTTPS_PROXY is used with its login, unless NO_PROXY lists the server', async () => {
  const { server, fetch } = await setUp();
  const logins: string[] = [];
  const proxy = createServer().on('connect', ({ url, headers }, client) => {
    logins.push(atob(headers['proxy-authorization']!.split(' ')[1]!));
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(client, connect(Number(url!.split(':')[1]), '127.0.0.1'), client, () => {});
  });
  vi.stubEnv('HTTPS_PROXY', `http://ops:p%40ss@127.0.0.1:${await listenOnLoopback(proxy)}`);
  await fetch();
  vi.stubEnv('NO_PROXY', '127.0.0.1');
  await fetch({ mirror: `${server.mirror}/2` });
  expect(server.requests).toHaveLength(4);
  expect(logins).toEqual(['ops:p@ss', 'ops:p@ss']);
});

it.each([
  [403, 'the proxy blocks or cannot reach the server: allow 127.0.0.1:'],
  [407, "set the proxy's login in HTTPS_PROXY"],
])("a proxy's HTTP %d has its own remedy, also after a redirect", async (status, remedy) => {
  const { server, archive, failure } = await setUp();
  const proxy = createServer().on('connect', (_, client) => client.end(`HTTP/1.1 ${status} No\r\n\r\n`));
  vi.stubEnv('HTTPS_PROXY', `http://127.0.0.1:${await listenOnLoopback(proxy)}`);
  expect(await failure()).toContain(`"next":"${remedy}`);
  const port = await listenOnLoopback(createServer(redirect(`${server.origin}/asset`)));
  expect(await failure({ mirror: `http://127.0.0.1:${port}`, sha256: archive.sha256 })).toContain(
    `"next":"${remedy}`,
  );
});

it.each([404, 403])(
  'HTTP %d for SHA256SUMS leads to etcd.install.sha256, which avoids that file',
  async (status) => {
    const { server, archive, fetch, failure } = await setUp();
    server.files.SHA256SUMS = (_, response) => response.writeHead(status).end();
    expect(await failure()).toContain('no SHA256SUMS, set etcd.install.sha256');
    expect(await fetch({ sha256: archive.sha256 })).toMatchObject({ sha256: archive.sha256 });
    server.files[archive.name] = server.files.SHA256SUMS;
    expect(await failure({ mirror: `${server.mirror}/2`, sha256: archive.sha256 })).not.toContain(
      'SHA256SUMS',
    );
  },
);

it.each([
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
])("a mirror's CA is trusted if it is only in %s", async (path) => {
  const { archive, fetch } = await setUp();
  const ca = readFileSync(process.env.SSL_CERT_FILE!, 'utf8');
  vi.stubEnv('SSL_CERT_FILE', '');
  vi.spyOn(localDisk.files, 'readText').mockImplementation(async (file) => (file === path ? ca : ''));
  expect(await fetch()).toMatchObject({ sha256: archive.sha256 });
});
