/**
 * File system layers that add software to the distribution. Each is built once and cached under a hash of its contents.
 */
import { createHash } from 'node:crypto';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { mustRun } from './commands.js';
import { withBuildLock } from './locks.js';
import { agentPackage, coordinatorPackage } from './packages.js';
import { cacheDir, runDir } from './paths.js';

/**
 * `agent` and `coordinator`: the package, as `apt install` leaves it. `dnf`: Debian's rpm, dnf and createrepo-c, with no
 * RPM installed. `patroni`: Patroni and a PostgreSQL that has never started. `newestPatroni`: replaces that Patroni with
 * the release from PyPI.
 */
export type LayerName = 'agent' | 'coordinator' | 'dnf' | 'patroni' | 'newestPatroni';

export const newestPatroni = '4.1.6';

interface Layer {
  readonly name: LayerName;
  /** A cache key that changes with the contents. */
  readonly key: string;
  /** Modifies the root file system at `root`, which can be used with `chroot`. */
  make(root: string): Promise<void>;
}

/** An installation takes 30 s, or longer if the mirror is busy. */
const installMsMax = 600_000;

/** Returns the layers for overlayfs's `lowerdir`, uppermost first. */
export async function overlayLayers(root: string, names: readonly LayerName[]): Promise<string> {
  let below = root;
  for (const name of names) {
    const layer = await layers[name]();
    // One lock per layer, so that a slow installation delays only the labs that need it.
    const path = await withBuildLock(`layer-${name}`, () => layerOver(below, layer));
    below = `${path}:${below}`;
  }
  return below;
}

const layers: Readonly<Record<LayerName, () => Promise<Layer>>> = {
  agent: async () => ofDeb('agent', (await agentPackage()).deb),
  coordinator: async () => ofDeb('coordinator', await coordinatorPackage()),
  dnf: async () => ofPackages('dnf', ['rpm', 'dnf', 'createrepo-c']),
  patroni: async () =>
    ofPackages('patroni', ['patroni', 'python3-etcd', 'postgresql'], (root) => {
      const settings = join(root, 'etc', 'postgresql-common');
      mkdirSync(settings, { recursive: true });
      // Patroni creates its own cluster.
      writeFileSync(join(settings, 'createcluster.conf'), 'create_main_cluster = false\n');
    }),
  newestPatroni: async () => ({
    name: 'newestPatroni',
    key: newestPatroni,
    async make(root) {
      const venv = join(runDir, 'patroni-venv');
      const modules = join(root, 'usr/lib/python3/dist-packages');
      rmSync(join(modules, 'patroni'), { recursive: true });
      await mustRun('python3', ['-m', 'venv', venv], { timeoutMs: installMsMax });
      const install = [
        'install',
        '--no-deps',
        '--no-compile',
        '--target',
        modules,
        `patroni==${newestPatroni}`,
      ];
      await mustRun(join(venv, 'bin', 'pip'), install, { timeoutMs: installMsMax });
      rmSync(venv, { recursive: true });
    },
  }),
};

function ofDeb(name: LayerName, deb: string): Layer {
  return {
    name,
    // An unchanged package is not written again.
    key: String(statSync(deb).mtimeMs),
    async make(root) {
      const inHost = join('/var/tmp', basename(deb));
      copyFileSync(deb, join(root, inHost));
      await mustRun('chroot', [root, 'dpkg', '--force-unsafe-io', '-i', inHost], { timeoutMs: installMsMax });
      rmSync(join(root, inHost));
    },
  };
}

function ofPackages(
  name: LayerName,
  packages: readonly string[],
  before: (root: string) => void = () => {},
): Layer {
  return {
    name,
    key: JSON.stringify(packages),
    async make(root) {
      before(root);
      // This machine's apt downloads from the root file system's sources, and the root file system's dpkg installs.
      const apt = [`-oDir=${root}`, `-oDPkg::Chroot-Directory=${root}`, '-oAPT::Sandbox::User=root'];
      const options = [
        '-oDPkg::Options::=--force-confold',
        '-oDPkg::Options::=--force-unsafe-io',
        '--no-install-recommends',
      ];
      const timeoutMs = installMsMax;
      await mustRun('apt-get', [...apt, 'update', '-q'], { timeoutMs });
      await mustRun('apt-get', [...apt, 'install', '-y', '-q', ...options, ...packages], { timeoutMs });
      for (const waste of ['var/cache/apt/archives', 'var/lib/apt/lists']) {
        rmSync(join(root, waste), { recursive: true, force: true });
        mkdirSync(join(root, waste, 'partial'), { recursive: true });
      }
    },
  };
}

/**
 * Returns the layer's path. Builds the layer if it is missing, replacing older layers with the same name and release.
 */
async function layerOver(below: string, { name, key, make }: Layer): Promise<string> {
  const digest = createHash('sha256').update(`${below}\n${key}`).digest('hex').slice(0, 12);
  // Each release, and each position in the stack, has its own layers.
  const prefix = `layer-${below.split(':').length}-${name}-${/root-(\w+)/.exec(below)?.[1]}-`;
  const layer = join(cacheDir, `${prefix}${digest}`);
  if (existsSync(layer)) return layer;
  // Keeps layers that hosts in another slot have mounted.
  const mounts = readFileSync('/proc/self/mounts', 'utf8');
  for (const old of readdirSync(cacheDir).filter((each) => each.startsWith(prefix))) {
    if (!mounts.includes(join(cacheDir, old))) rmSync(join(cacheDir, old), { recursive: true, force: true });
  }
  const scratch = join(runDir, `making-${name}`);
  const part = (of: string) => join(scratch, of);
  for (const each of ['upper', 'work', 'root']) mkdirSync(part(each), { recursive: true });
  const options = `lowerdir=${below},upperdir=${part('upper')},workdir=${part('work')}`;
  await mustRun('mount', ['-t', 'overlay', 'overlay', '-o', options, part('root')]);
  try {
    await make(part('root'));
  } finally {
    await mustRun('umount', [part('root')]);
  }
  renameSync(part('upper'), layer);
  rmSync(scratch, { recursive: true, force: true });
  return layer;
}
