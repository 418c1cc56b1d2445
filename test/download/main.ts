/**
 * `npm run test:download [-- MIRROR]`: downloads the template's etcd release with the coordinator's code, and runs it.
 * Without a mirror, this contacts GitHub, so only the workflow runs it that way.
 */
import { execFileSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import { loadReleaseDownload, silentContext } from '@etcd-agent/coordinator';
import { recommendedVersion } from '@etcd-agent/etcd';

const { fetchRelease, removeTemporaryDirectories } = await loadReleaseDownload();
const [mirror] = process.argv.slice(2);
const release = { from: 'release', version: recommendedVersion, ...(mirror && { mirror }) } as const;
const hosts = [{ node: 'this host', architecture: process.arch }];
try {
  const { path, sha256 } = await fetchRelease(silentContext('').progress, undefined, release, hosts);
  execFileSync('tar', ['-xzf', path, '--strip-components=1', '-C', dirname(path)]);
  const reported = execFileSync(join(dirname(path), 'etcd'), ['--version'], { encoding: 'utf8' });
  if (!reported.includes(`etcd Version: ${recommendedVersion}\n`))
    throw new Error(`the archive of ${recommendedVersion} contains another version: ${reported}`);
  process.stdout.write(`etcd ${recommendedVersion} runs; its archive has SHA-256 ${sha256}\n`);
} finally {
  removeTemporaryDirectories();
}
