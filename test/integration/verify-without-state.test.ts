/** `snapshot verify FILE` on a machine that manages no cluster. */

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeAll, expect, test } from 'vitest';
import {
  createWorkspace,
  etcdBinaries,
  etcdctlTimeouts,
  expectExit,
  programPaths,
  rotatingEtcdVersion,
  startProgram,
} from '../support/index.js';
import { GatewayEtcd } from '../worlds/damage/gateway-etcd.js';
import { pageFaults } from '../worlds/damage/page-faults.js';

const binaries = etcdBinaries(rotatingEtcdVersion('3.7.5', '3.4.23', '3.5.30', '3.3.25'));
const minor = binaries.version.slice(0, 3);
const otherEtcd = etcdBinaries(minor === '3.3' ? '3.5.30' : '3.3.25').etcd;
const keys = 30;
let dir: string;
let home: string;
let snapshot: Buffer;

function verify(args: readonly string[], env: Record<string, string> = {}) {
  return startProgram(programPaths.coordinator, ['snapshot', 'verify', ...args], {
    cwd: dir,
    env: {
      // Root's default state directory is outside the workspace, and may belong to a real cluster.
      NODE_OPTIONS: '--import=data:text/javascript,process.getuid=()=>1000',
      XDG_STATE_HOME: home,
      TMPDIR: home,
      ETCD_BIN: binaries.etcd,
      ...env,
    },
  }).ended;
}

function verifyBytes(bytes: Buffer, env: Record<string, string> = {}) {
  writeFileSync(join(dir, 'changed.db'), bytes);
  return verify(['changed.db'], env);
}

beforeAll(async () => {
  dir = createWorkspace('verify');
  home = join(dir, 'home');
  mkdirSync(home);
  const etcd = await GatewayEtcd.create(join(dir, 'data'));
  try {
    expect(await etcd.start(binaries)).toBe(true);
    for (let key = 0; key < keys; key++)
      await etcd.call('kv/put', { key: btoa(`key-${key}`), value: btoa('v'.repeat(900)) });
    const args = [`--endpoints=${etcd.clientURL}`, 'snapshot', 'save', 'backup.db'];
    const env = { ...etcdctlTimeouts, ETCDCTL_API: '3' };
    expectExit(await startProgram(binaries.etcdctl, args, { cwd: dir, env }).ended, 0);
  } finally {
    await etcd.kill();
  }
  snapshot = readFileSync(join(dir, 'backup.db'));
});

afterEach(() => {
  expect(readdirSync(home)).toEqual([]);
  expect(readFileSync(join(dir, 'backup.db')).equals(snapshot)).toBe(true);
});

test('without a state directory, a local etcd restores the snapshot and no file is left', async () => {
  const outcome = await verify(['backup.db', '-o', 'json']);
  expectExit(outcome, 0);
  expect(JSON.parse(outcome.stdout)).toMatchObject({
    kind: 'SnapshotVerification',
    path: join(dir, 'backup.db'),
    bytes: snapshot.length,
    sha256: createHash('sha256').update(snapshot).digest('hex'),
    seal: 'right',
    on: null,
    ofThisCluster: null,
    members: [{ name: 'default' }],
    clusterVersion: `${minor}.0`,
    content: { revision: String(keys + 1), keys, etcdMinor: minor },
  });
});

test("a copy of a member's database passes with a warning", async () => {
  expectExit(await verifyBytes(snapshot.subarray(0, -32)), 0, 'it has no checksum');
});

test('without a matching etcd, the command exits 3 and says what was not tested', async () => {
  const text = await verify(['backup.db'], { ETCD_BIN: otherEtcd });
  expectExit(text, 3, 'no test restore was run', `etcd ${minor}`);
  expect(text.stdout).not.toContain('is valid');
  const json = await verify(['backup.db', '-o', 'json'], { ETCD_BIN: otherEtcd });
  expect(JSON.parse(json.stdout)).toMatchObject({ seal: 'right', content: null });
});

test('an altered file fails, with advice that needs no state directory', async () => {
  const outcome = await verifyBytes(Buffer.from(snapshot).fill(1, 9_000, 9_010));
  expectExit(outcome, 1, 'checksum does not match');
  expect(outcome.stderr).not.toContain('snapshot list');
});

test('a damaged database with a correct checksum fails, even without a matching etcd', async () => {
  const database = Buffer.from(snapshot.subarray(0, -32));
  pageFaults.zeroedLeaf(database);
  const sealed = Buffer.concat([database, createHash('sha256').update(database).digest()]);
  expectExit(await verifyBytes(sealed, { ETCD_BIN: otherEtcd }), 1, 'is damaged');
});

test('a compressed snapshot is not reported as damaged', async () => {
  expectExit(await verifyBytes(gzipSync(snapshot)), 2, 'gzip');
});

test.each([
  ['backup.db --state mistyped', 'no coordinator state'],
  ['backup.db --state mistyped --etcd etcd', 'no coordinator state'],
  ['backup.db --on etcd1', 'no coordinator state'],
  ['backup.db --until 5', 'no coordinator state'],
  ['latest', 'no coordinator state'],
  ['backup.db --until 5 --etcd etcd', '--etcd applies only'],
  ['backup.db --etcd mistyped', 'mistyped does not exist'],
  ['backup.db --etcd backup.db', 'not an executable'],
  ['mistyped.db', 'no such file'],
])('snapshot verify %s is a usage error', async (args, message) => {
  expectExit(await verify(args.split(' ')), 2, message);
});

test('a mistyped COORDINATOR_STATE is a usage error', async () => {
  expectExit(
    await verify(['backup.db'], { COORDINATOR_STATE: join(home, 'typo') }),
    2,
    'no coordinator state',
  );
});

test.runIf(process.getuid?.() === 0)(
  "root runs another user's etcd and tools unprivileged, and leaves the snapshot's mode and owner",
  async () => {
    const bin = join(dir, 'bin');
    mkdirSync(bin, 0o700);
    for (const name of readdirSync(dirname(binaries.etcd)).filter((each) => /^etcd(ctl|utl)?$/.test(each))) {
      copyFileSync(join(dirname(binaries.etcd), name), join(bin, name));
      chownSync(join(bin, name), 4321, 4321);
    }
    const before = statSync(join(dir, 'backup.db'));
    const asRoot = () => verify(['backup.db', '--etcd', bin], { NODE_OPTIONS: '' });
    expectExit(await asRoot(), 0);
    expect(statSync(join(dir, 'backup.db')).ctimeMs).toBe(before.ctimeMs);
    // Root could still execute this file.
    chmodSync(join(bin, 'etcd'), 0o700);
    expectExit(await asRoot(), 2, 'Permission denied');
  },
);

test.runIf(process.getuid?.() === 0)(
  'root runs its own etcd itself if it cannot change the owner of a file, and says so',
  async () => {
    const bin = createWorkspace('bin');
    execFileSync('install', [binaries.etcd, binaries.etcdutl ?? binaries.etcdctl, bin]);
    const command = [
      process.execPath,
      programPaths.coordinator,
      'snapshot',
      'verify',
      'backup.db',
      '--etcd',
      bin,
    ];
    const { ended } = startProgram('setpriv', ['--bounding-set=-chown', '--inh-caps=-all', ...command], {
      cwd: dir,
      env: { TMPDIR: home },
    });
    expectExit(await ended, 0, 'running etcd as root');
  },
);
