// Runs a copy of the setup scripts with a minimal PATH, against a stand-in for etcd's release server.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { capture } from './child.mjs';
import { maintainedSuite, testedSuites } from './etcd.mjs';
import { root } from './paths.mjs';
import { architecture, findProgram } from './system.mjs';

const version = testedSuites[maintainedSuite];
const release = `etcd-v${version}-linux-${architecture}`;
const sumsPath = `/v${version}/SHA256SUMS`;
const archivePath = `/v${version}/${release}.tar.gz`;

/** @type {string} */
let home;
/** @type {import('node:http').Server} */
let server;
/** @type {Buffer} */
let archive;
/** @type {Record<string, (response: import('node:http').ServerResponse) => void>} */
let routes;
/** @type {string[]} */
let requests;

beforeEach(async () => {
  home = realpathSync(mkdtempSync(join(tmpdir(), 'setup test-')));
  for (const path of ['scripts/setup', 'packaging/tools.mjs', 'packaging/libatomic.mjs'])
    cpSync(join(root, path), join(home, path), { recursive: true });
  write('scripts/setup/dependencies.mjs', 'export async function installDependencies() {}');
  write('scripts/setup/build.mjs', 'export async function build() {}');
  writeProgram('bin/openssl');
  for (const name of ['tar', 'gzip']) symlinkSync(findProgram(name), join(home, 'bin', name));

  writeEtcd(`${release}/etcd`, version);
  for (const name of ['etcdctl', 'etcdutl', 'README.md']) writeProgram(`${release}/${name}`);
  archive = execFileSync('tar', ['-czf', '-', '-C', home, release]);
  const digest = createHash('sha256').update(archive).digest('hex');
  const sums = `${'0'.repeat(64)}  etcd-v${version}-darwin-amd64.zip\n${digest}  ${release}.tar.gz\n`;
  requests = [];
  routes = {
    [sumsPath]: (response) => response.end(sums),
    [archivePath]: (response) => response.writeHead(302, { location: '/asset' }).end(),
    '/asset': (response) => response.end(archive),
  };
  server = createServer(({ url }, response) => {
    requests.push(url);
    if (url in routes) routes[url](response);
    else response.writeHead(404).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
});

afterEach(() => {
  server.close();
  rmSync(home, { recursive: true });
});

describe.each(['curl', 'wget'])('without apt and dpkg, and with %s', (downloader) => {
  useProgram(downloader);

  it('the official release is downloaded once', async () => {
    const folder = join(home, '.cache/etcd', version);
    expect((await prepare()).value).toMatchObject({ coreEtcd: { version, etcd: join(folder, 'etcd') } });
    expect(readdirSync(folder).sort()).toEqual(['etcd', 'etcdctl', 'etcdutl']);
    expect((await prepare()).code).toBe(0);
    expect(requests).toEqual([sumsPath, archivePath, '/asset']);
  });

  it('a truncated download installs nothing, and the next run succeeds', async () => {
    const complete = routes['/asset'];
    routes['/asset'] = (response) =>
      response
        .writeHead(200, { 'content-length': archive.length, connection: 'close' })
        .end(archive.subarray(0, 50));
    await expectNoEtcd('.tar.gz could not be downloaded');
    routes['/asset'] = complete;
    expect((await prepare()).code).toBe(0);
  });
});

describe('a release is not installed', () => {
  useProgram('curl');

  it.each([
    [
      'has another checksum',
      200,
      `${'1'.repeat(64)}  ${release}.tar.gz\n`,
      'does not match its published checksum',
    ],
    ['does not list it', 200, `${'1'.repeat(64)}  ${release}.zip\n`, 'SHA256SUMS has no checksum'],
    ['is missing', 404, '', 'SHA256SUMS could not be downloaded'],
  ])('if SHA256SUMS %s', async (_, status, body, message) => {
    routes[sumsPath] = (response) => response.writeHead(status).end(body);
    await expectNoEtcd(message);
  });
});

describe('an installed etcd is used without a download', () => {
  it.each(['absolute', 'relative'])('if ETCD_BIN is its %s path, even without etcdctl', async (kind) => {
    writeEtcd('opt/etcd', '3.6.4');
    writeEtcd('bin/etcd', '3.4.30');
    writeProgram('bin/etcdctl');
    const etcd = join(home, 'opt/etcd');
    const { value } = await prepare({
      ETCD_BIN: kind === 'absolute' ? etcd : './etcd',
      INIT_CWD: dirname(etcd),
    });
    expect(value).toEqual({ etcd, coreEtcd: { version: '3.6.4', etcd }, missing: [] });
  });

  it('if PATH has a link to it', async () => {
    writeEtcd('opt/etcd', '3.4.30');
    writeProgram('opt/etcdctl');
    const etcd = join(home, 'bin/etcd');
    symlinkSync('../opt/etcd', etcd);
    expect((await prepare()).value.coreEtcd).toEqual({
      version: '3.4.30',
      etcd,
      etcdctl: join(home, 'opt/etcdctl'),
    });
  });
});

describe('the setup stops before any download', () => {
  afterEach(() => expect(existsSync(join(home, '.cache'))).toBe(false));

  it.each([
    ['platform', 'darwin'],
    ['arch', 'riscv64'],
  ])('with one line if the %s is %s', async (property, value) => {
    write('system.cjs', `Object.defineProperty(process, '${property}', { value: '${value}' });`);
    const { code, output } = await prepare({ NODE_OPTIONS: '--require ./system.cjs' });
    expect(output.trim()).toMatch(
      new RegExp(`^error: this command requires Linux on x86-64 or arm64, .*${value}.*$`),
    );
    expect(code).toBe(1);
  });

  it('with one line if no program can download etcd', async () => {
    expect((await prepare()).output.trim()).toBe(
      'error: cannot download etcd: install curl or wget, or set ETCD_BIN=/path/to/etcd',
    );
  });

  it('if ETCD_BIN is an unsupported version', async () => {
    writeEtcd('opt/etcd', '3.5.1');
    expect((await prepare({ ETCD_BIN: 'opt/etcd' })).output).toContain('etcd 3.5.1 is not supported');
  });
});

describe('with an apt mirror that lacks every package', () => {
  useProgram('curl');

  it.each([
    ['ubuntu', 'noble', false],
    ['debian', 'bookworm', true],
  ])('%s gets the official release and a warning for each optional tool', async (id, suite, triesDebian) => {
    write('etc/os-release', `ID=${id}\nID_LIKE=debian\nVERSION_CODENAME=${suite}\n`);
    write(
      'etc/sources.list.d/own.sources',
      `Types: deb\nURIs: file:/mirror\nSuites: ${suite}\nComponents: main universe\n`,
    );
    for (const name of ['apt-config', 'dpkg']) writeProgram(`bin/${name}`);
    writeProgram('bin/apt-get', `echo "$*" >> '${home}/apt-calls'; exit 100`);
    const { code, output } = await runInCopy(`
      const { aptSources } = await import('./scripts/setup/debian-mirror.mjs');
      const { addMaintainedEtcd, addOptionalTools } = await import('./scripts/setup/downloads.mjs');
      const apt = aptSources({ etcApt: 'etc', osRelease: 'etc/os-release' });
      await addMaintainedEtcd(apt);
      await addOptionalTools(apt);`);
    expect(code, output).toBe(0);
    expect(existsSync(join(home, '.cache/etcd', version, 'etcd'))).toBe(true);
    const calls = readFileSync(join(home, 'apt-calls'), 'utf8');
    expect(calls.includes(`etcd-server/${maintainedSuite}`)).toBe(triesDebian);
    expect(calls).toContain(`golang-cfssl/${suite}`);
    for (const tool of ['cfssl', 'libfaketime', 'strace'])
      expect(output).toContain(`the tests that need ${tool} will be skipped`);
  });
});

describe('after a change in Debian', () => {
  useProgram('curl');
  const addSuite = (suite) =>
    runInCopy(`
      const { addSuites } = await import('./scripts/setup/downloads.mjs');
      const debianUri = process.env.ETCD_AGENT_RELEASE_MIRROR + '/mirror';
      const own = { uri: debianUri, suite: 'bookworm', components: ['main'], keyrings: [] };
      return addSuites({ own, debianUri }, ['${suite}']);`);
  const packageOf = (reportedVersion) => {
    writeEtcd('package/usr/bin/etcd', reportedVersion);
    writeProgram('package/usr/bin/etcdctl');
    return execFileSync('tar', ['-cf', '-', '-C', join(home, 'package'), 'usr']);
  };

  beforeEach(() => {
    writeProgram('bin/apt-config');
    writeProgram('bin/dpkg', '/bin/mkdir -p "$3" && tar -xf "$2" -C "$3"');
  });

  it('a suite with another version is replaced by the official release', async () => {
    writeFileSync(join(home, 'newer.deb'), packageOf('3.6.1'));
    writeProgram('bin/apt-get', `[ "$1" = update ] || /bin/cp '${home}/newer.deb' .`);
    const { value, output } = await addSuite(maintainedSuite);
    expect(value, output).toEqual([]);
    expect(output).toContain(`has etcd 3.6.1 instead of ${version}`);
    expect(readdirSync(join(home, '.cache/etcd')).sort()).toEqual([version, 'index.json']);
  });

  describe('etcd 3.3', () => {
    const paths = ['/mirror/pool/main/e/etcd/old.deb', '/archive/pool/main/e/etcd/old.deb', '/file/abc'];
    let deb;

    beforeEach(() => {
      deb = packageOf('3.3.25');
      const url = `http://127.0.0.1:${server.address().port}`;
      const pinned = { name: 'old.deb', sha1: 'abc', sha256: createHash('sha256').update(deb).digest('hex') };
      const packages = { '3.3.25': { [architecture]: [pinned] } };
      const sources = { archive: `${url}/archive`, snapshots: `${url}/file` };
      write('scripts/setup/debian-archive.json', JSON.stringify(sources));
      write('scripts/setup/archived-etcd.json', JSON.stringify(packages));
      writeProgram('bin/apt-get', 'exit 100');
    });

    it.each(paths)('is taken from %s, if no earlier server has it', async (path) => {
      routes[path] = (response) => response.end(deb);
      const { value, output } = await addSuite('bullseye');
      expect(value, output).toEqual([]);
      expect(requests).toEqual(paths.slice(0, paths.indexOf(path) + 1));
      expect(readdirSync(join(home, '.cache/etcd/3.3.25')).sort()).toEqual(['etcd', 'etcdctl']);
    });

    it('is not installed from a file with another checksum', async () => {
      for (const path of paths) routes[path] = (response) => response.end(Buffer.concat([deb, deb]));
      const { value } = await addSuite('bullseye');
      expect(value).toEqual([expect.stringMatching(/3\.3\.25 will not be tested.*the pinned checksum/)]);
      expect(existsSync(join(home, '.cache/etcd'))).toBe(false);
    });
  });
});

it('without apt and dpkg, the package build takes libatomic from the pinned package', async () => {
  for (const name of ['curl', 'xz']) symlinkSync(findProgram(name), join(home, 'bin', name));
  write('libatomic/usr/lib/libatomic.so.1', 'the library');
  write(
    'libatomic/DEBIAN/control',
    'Package: libatomic1\nVersion: 1\nArchitecture: all\nMaintainer: x <x@example.org>\nDescription: x\n',
  );
  execFileSync('chmod', ['-R', '755', 'libatomic'], { cwd: home });
  execFileSync('dpkg-deb', ['-Zxz', '--build', 'libatomic'], { cwd: home, stdio: 'pipe' });
  const deb = readFileSync(join(home, 'libatomic.deb'));
  routes['/archive/pool/main/g/gcc-12/libatomic.deb'] = (response) => response.end(deb);
  const url = `http://127.0.0.1:${server.address().port}`;
  write('scripts/setup/debian-archive.json', JSON.stringify({ archive: `${url}/archive`, snapshots: url }));
  const sha256 = createHash('sha256').update(deb).digest('hex');
  const pin = { package: { name: 'libatomic.deb', sha1: 'abc', sha256 }, path: 'usr/lib/libatomic.so.1' };
  mkdirSync(join(home, 'scratch'));

  const { value, output } = await runInCopy(`
    const { fetchLibatomic } = await import('./packaging/libatomic.mjs');
    return String(await fetchLibatomic(${JSON.stringify(pin)}, 'amd64', process.cwd() + '/scratch'));`);
  expect(value, output).toBe('the library');
});

it('without dpkg, the package build needs only rpmbuild', async () => {
  const formats = `return (await import('./packaging/tools.mjs')).availableFormats();`;
  expect(await runInCopy(formats)).toMatchObject({ code: 1, output: expect.stringContaining('rpm-build') });
  writeProgram('bin/rpmbuild');
  expect(await runInCopy(formats)).toMatchObject({
    value: ['rpm'],
    output: expect.stringContaining('skipping the .deb'),
  });
});

/** @param {string} message */
async function expectNoEtcd(message) {
  const { code, output } = await prepare();
  expect(output).toContain(message);
  expect(output).toContain('set ETCD_BIN');
  expect(code).toBe(1);
  expect(existsSync(join(home, '.cache/etcd'))).toBe(false);
  expect(readdirSync(join(home, '.cache/tmp'))).toEqual([]);
}

/** Runs the setup of `npm test`. @param {NodeJS.ProcessEnv} [env] */
function prepare(env) {
  return runInCopy(
    `return (await import('./scripts/setup/prepare.mjs')).prepare({ forTests: true, etcds: [] });`,
    env,
  );
}

/** @param {string} body an async function's body, whose result becomes `value` @param {NodeJS.ProcessEnv} [env] */
async function runInCopy(body, env) {
  const script = `
    const { runScript } = await import('./scripts/setup/failure.mjs');
    async function main() { ${body} }
    await runScript(async () => console.log(JSON.stringify((await main()) ?? null)));`;
  const mirror = `http://127.0.0.1:${server.address().port}`;
  const result = await capture(process.execPath, ['--input-type=module', '--eval', script], {
    cwd: home,
    env: {
      ...env,
      HOME: home,
      PATH: join(home, 'bin'),
      no_proxy: '127.0.0.1',
      ETCD_AGENT_RELEASE_MIRROR: mirror,
    },
  });
  return { ...result, value: result.code === 0 ? JSON.parse(result.stdout) : undefined };
}

/** Adds one of this machine's programs to the PATH of the enclosing suite. @param {string} name */
function useProgram(name) {
  beforeEach(({ skip }) => {
    skip(findProgram(name) === undefined, `${name} is not installed`);
    symlinkSync(findProgram(name), join(home, 'bin', name));
  });
}

/** @param {string} path @param {string} reportedVersion */
function writeEtcd(path, reportedVersion) {
  writeProgram(path, `echo 'etcd Version: ${reportedVersion}'`);
}

/** @param {string} path @param {string} [commands] */
function writeProgram(path, commands = '') {
  write(path, `#!/bin/sh\n${commands}\n`);
}

/** @param {string} path @param {string} text */
function write(path, text) {
  mkdirSync(dirname(join(home, path)), { recursive: true });
  writeFileSync(join(home, path), text, { mode: 0o755 });
}
