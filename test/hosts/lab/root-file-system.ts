/**
 * The hosts' base root file systems, one per Debian release, with systemd and the distribution's etcd package,
 * including its user and unit. Each is built once and cached under a hash of its contents. etcd is installed but never
 * started.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { mustRun } from './commands.js';
import { cacheDir, checkoutDir } from './paths.js';

const packages = [
  ...['systemd', 'systemd-sysv', 'dbus', 'iproute2', 'libstdc++6', 'openssh-server', 'sudo'],
  'etcd-server',
];
const disabledUnits = ['etcd.service', 'ssh.service'];
/** These timers would run and download at unpredictable times. */
const maskedTimers = ['apt-daily', 'apt-daily-upgrade', 'dpkg-db-backup', 'e2scrub_all', 'fstrim'];
/**
 * A build takes a minute on two idle cores with a nearby mirror. Both releases may be built at once, alongside other
 * tests.
 */
const makeMsMax = 600_000;

/** Debian 12 has systemd 252 and etcd 3.4; Debian 13 has systemd 257 and etcd 3.5. */
export type DebianRelease = 'bookworm' | 'trixie';

interface Archive {
  readonly uri: string;
  readonly suite: string;
  readonly components: readonly string[];
  readonly keyrings: readonly string[];
}

/** Returns the path of the root file system, and builds it if it is missing. */
export async function rootFileSystem(release: DebianRelease): Promise<string> {
  // A mirror serves all releases, and one keyring has all their keys.
  const archive = { ...(await ownArchive()), suite: release };
  const key = createHash('sha256')
    .update(JSON.stringify([archive.suite, packages, disabledUnits, maskedTimers]))
    .digest('hex')
    .slice(0, 12);
  const root = join(cacheDir, `root-${archive.suite}-${key}`);
  if (existsSync(root)) return root;

  mkdirSync(cacheDir, { recursive: true });
  for (const name of readdirSync(cacheDir).filter((each) => each.startsWith(`root-${release}-`))) {
    rmSync(join(cacheDir, name), { recursive: true, force: true });
  }
  process.stderr.write(
    `hosts: building a Debian ${archive.suite} root file system, once (a minute or two)\n`,
  );
  const partial = `${root}.half`;
  await debootstrap(archive, partial);
  // A package enables its service on installation, and the release's preset would enable it again on a first boot.
  await mustRun('systemctl', [`--root=${partial}`, 'disable', ...disabledUnits]);
  await mustRun('systemctl', [`--root=${partial}`, 'mask', ...maskedTimers.map((name) => `${name}.timer`)]);
  renameSync(partial, root);
  return root;
}

/** Runs in its own mount namespace, so that its mounts disappear however it exits. */
async function debootstrap({ uri, suite, components, keyrings }: Archive, into: string): Promise<void> {
  const keyring = keyrings.find((path) => existsSync(path));
  await mustRun(
    'unshare',
    [
      ...['--mount', 'debootstrap', '--variant=minbase'],
      `--include=${packages.join(',')}`,
      `--components=${components.join(',')}`,
      ...(keyring === undefined ? [] : [`--keyring=${keyring}`]),
      suite,
      into,
      uri,
    ],
    { timeoutMs: makeMsMax },
  );
}

/** Returns the mirror that this machine's apt uses, as detected by the setup script. */
async function ownArchive(): Promise<Archive> {
  const module = (await import(join(checkoutDir, 'scripts', 'setup', 'debian-mirror.mjs'))) as {
    ownArchive(): Archive | undefined;
  };
  const archive = module.ownArchive();
  if (archive === undefined) throw new Error('no Debian archive is configured for apt');
  return archive;
}
