import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { pack } from 'tar-stream';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { archiveName } from '../../operations/install-etcd/plan/release-files.js';
import { MemoryStateDir } from '../../store/state/memory-state.js';
import { saveReleaseDigest } from '../../store/state/release-digests.js';
import type { InstallSource } from '../../store/topology/schema/install-settings.js';
import { x64Binary } from '../../testing/referenced-files.js';
import { selectEtcdctl } from './select-etcdctl.js';

let root: string;
let state: MemoryStateDir;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'select etcdctl-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  state = new MemoryStateDir(join(root, 'state'), {});
  mkdirSync(state.file('etcd'), { recursive: true });
});

const script = (name: string, version: string) => `#!/bin/sh\necho "${name} version: ${version}"\n`;

async function store(
  version: string,
  etcdctl: Buffer | string = script('etcdctl', version),
): Promise<string> {
  const archive = pack();
  for (const name of ['etcd', 'etcdutl']) archive.entry({ name: `release/${name}` }, script(name, version));
  archive.entry({ name: 'release/etcdctl' }, etcdctl);
  archive.finalize();
  const bytes = gzipSync(await buffer(archive));
  const sha256 = createHash('sha256').update(bytes).digest('hex');
  writeFileSync(state.file('etcd', sha256), bytes);
  return sha256;
}

function install(directory: string, version: string): string {
  const program = join(root, directory, 'etcdctl');
  mkdirSync(dirname(program));
  writeFileSync(program, script('etcdctl', version), { mode: 0o755 });
  return program;
}

/** A string is the checksum of a file. */
type Source = InstallSource | string | undefined;

function select(source: Source, onPath?: string) {
  const install =
    typeof source === 'string' ? ({ from: 'file', file: 'etcd.tgz', sha256: source } as const) : source;
  return selectEtcdctl(state, install, {
    onPath,
    inCheckout: undefined,
    agentDirectories: [join(root, 'agent')],
  });
}

/** Returns the output of a shell that has evaluated the commands, or else the warning. */
async function paste(words: string, source: Source, onPath?: string): Promise<string> {
  const selection = await select(source, onPath);
  if (selection.kind === 'missing') return selection.warning;
  const env = { PATH: onPath === undefined ? '/nonexistent' : dirname(onPath) };
  return execFileSync('/bin/sh', ['-ec', [...selection.commands, words].join('\n')], {
    env,
    encoding: 'utf8',
  });
}

it('a host without etcd gets the tools of the stored archive, and they follow an upgrade', async () => {
  const old = await store('3.5.30');
  expect(await paste('etcdctl; etcdutl', old)).toBe('etcdctl version: 3.5.30\netcdutl version: 3.5.30\n');
  const next = await store('3.6.18');
  mkdirSync(state.file('etcd', 'bin-abc123'));
  writeFileSync(state.file('etcd', 'bin-of-the-operator'), '');
  // The shell still has the directory from the first time.
  expect(await paste('etcdctl', next, state.file('etcd', 'bin', 'etcdctl'))).toContain('3.6.18');
  expect(readdirSync(state.file('etcd')).sort()).toEqual(
    [old, next, 'bin', `bin-${next}`, 'bin-of-the-operator'].sort(),
  );
});

it("a release provides the tools once it has been downloaded for this host's architecture", async () => {
  const release = { from: 'release', version: '3.6.18' } as const;
  await saveReleaseDigest(state, archiveName(release, 's390x'), await store('3.6.0'));
  expect(await paste('', release)).toContain(`has not been downloaded for ${process.arch}`);
  await saveReleaseDigest(state, archiveName(release, process.arch), await store('3.6.18'));
  expect(await paste('etcdctl', release)).toBe('etcdctl version: 3.6.18\n');
});

it('concurrent commands all get the tools', async () => {
  const sha256 = await store('3.6.18');
  const outputs = await Promise.all([1, 2, 3, 4].map(() => paste('etcdctl', sha256)));
  expect(new Set(outputs)).toEqual(new Set(['etcdctl version: 3.6.18\n']));
});

it.each([
  ['3.6.1', '3.6.1'],
  ['3.3.25', '3.6.18'],
])("with the operator's etcdctl %s, the shell runs %s, and the file is unchanged", async (own, expected) => {
  const onPath = install('usr', own);
  expect(await paste('etcdctl; etcdutl', await store('3.6.18'), onPath)).toBe(
    `etcdctl version: ${expected}\netcdutl version: 3.6.18\n`,
  );
  expect(readFileSync(onPath, 'utf8')).toBe(script('etcdctl', own));
});

it("a node uses its agent's copy of the archive, but not that of another archive", async () => {
  const program = install('agent', '3.5.30');
  const sha256 = await store('3.5.30');
  writeFileSync(join(root, 'agent', 'source.json'), JSON.stringify({ sha256 }));
  expect(await select(sha256)).toMatchObject({ program });
  expect(readdirSync(state.file('etcd'))).toEqual([sha256]);
  expect(await paste('etcdctl', await store('3.6.18'))).toContain('3.6.18');
});

it("without an archive, the shell keeps the package's etcdctl, or gets the agent's copy of an adopted one", async () => {
  install('agent', '3.5.16');
  expect(await paste('etcdctl', undefined, install('usr', '3.4.23'))).toContain('3.4.23');
  expect(await paste('etcdctl', undefined)).toContain('3.5.16');
});

it('if no etcdctl is available, the warning gives the cause and the remedies', async () => {
  const foreign = Buffer.from(x64Binary().bytes);
  foreign.writeUInt16LE(process.arch === 'x64' ? 183 : 62, 18);
  expect(await paste('', await store('3.6.18', foreign))).toMatch(
    /etcdctl is built for \w+, but this host is/,
  );
  expect(await paste('', 'a'.repeat(64))).toMatch(/etcd install --file FILE +# SHA-256 a{64}/);
  expect(await paste('', undefined)).toMatch(/no etcdctl\n.*apt-get install etcd-client.*etcd-agent status/s);
});

it("an archive with the wrong checksum is never unpacked, and the operator's etcdctl still works", async () => {
  const sha256 = await store('3.6.18');
  writeFileSync(state.file('etcd', sha256), readFileSync(state.file('etcd', await store('3.7.5'))));
  expect(await paste('', sha256)).toContain('has the wrong checksum');
  expect(await paste('etcdctl', sha256, install('usr', '3.4.23'))).toContain('3.4.23');
  expect(readdirSync(state.file('etcd')).filter((name) => name.startsWith('bin'))).toEqual([]);
});
