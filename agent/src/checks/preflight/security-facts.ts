/** Inspects the host's security components. A failure to inspect one component does not hide the others. */
import { getFips } from 'node:crypto';
import { realpath } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { type Files, systemdServices } from '@etcd-agent/platform';
import type { HostSecurityFacts, HostSecurityQuery } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { readOptionalText } from '../../host/read-optional-text.js';
import { etcdBinaryPath, etcdVersionsDirectory, packagedEtcdPath } from '../../member/binary/etcd-binary.js';
import { listInstalledEtcd } from '../../member/install/install-file.js';
import { selinuxFacts } from '../../member/selinux/selinux-facts.js';
import { blockedByFapolicyd } from './fapolicyd-rules.js';
import { firewalldFacts } from './firewalld-facts.js';

/** `coordinator` is the address that the request came from. */
export async function securityFacts(
  host: AgentHost,
  query: HostSecurityQuery,
  coordinator: string,
): Promise<HostSecurityFacts> {
  const errors: HostSecurityFacts['errors'] = [];
  const attempt = <T>(of: (typeof errors)[number]['of'], facts: Promise<T>): Promise<T | undefined> =>
    facts.catch((error: Error) => void errors.push({ of, why: error.message }));
  const [selinux, fapolicyd, firewalld, fips] = await Promise.all([
    attempt('selinux', selinuxFacts(host, query)),
    attempt('fapolicyd', fapolicydFacts(host, query)),
    attempt('firewalld', firewalldFacts(host.files, query, coordinator)),
    attempt('fips', fipsFacts(host.files)),
  ]);
  return {
    ...(selinux && { selinux }),
    ...(fapolicyd && { fapolicyd }),
    ...(firewalld && { firewalld }),
    ...(fips && { fips }),
    errors,
  };
}

async function fipsFacts(files: Files): Promise<HostSecurityFacts['fips']> {
  const enabled = await readOptionalText(files, '/proc/sys/crypto/fips_enabled');
  return enabled?.trim() === '1' ? { agent: getFips() === 1 } : undefined;
}

const fapolicydDir = '/etc/fapolicyd';

/**
 * Finds the etcd binaries that fapolicyd does not trust. It trusts packaged files and those listed in its trust files.
 * Returns undefined if fapolicyd is not running.
 */
async function fapolicydFacts(
  host: AgentHost,
  // For 0.6.0: its coordinator first asks without `uploadsEtcd`. Afterward, require the field and drop this default.
  { uploadsEtcd = false }: HostSecurityQuery,
): Promise<HostSecurityFacts['fapolicyd']> {
  const { files, services } = host;
  if (services.kind !== 'systemd') return undefined;
  const config = await readOptionalText(files, join(fapolicydDir, 'fapolicyd.conf'));
  if (config === undefined) return undefined;
  if ((await systemdServices({ name: 'fapolicyd.service' }).observe()).kind !== 'active') return undefined;
  // Include inactive versions, because an upgrade or a rollback switches to them.
  const directory = etcdVersionsDirectory(host);
  const installed = (await listInstalledEtcd(files, directory)).map(({ name }) =>
    join(directory, name, 'etcd'),
  );
  const binaries = await Promise.all(
    [await etcdBinaryPath(host), ...installed].map((path) => realpath(path).catch(() => packagedEtcdPath)),
  );
  // fapolicyd prefers the single file of its older releases. It compiles rules.d when its service starts.
  const rules =
    (await readOptionalText(files, join(fapolicydDir, 'fapolicyd.rules'))) ??
    (await readOptionalText(files, join(fapolicydDir, 'compiled.rules')));
  return {
    permissive: /^\s*permissive\s*=\s*1/m.test(config),
    ...blockedByFapolicyd({
      rules: rules ?? '',
      trusted: await trustEntries(files),
      binaries: [...new Set(binaries)].filter((path) => path !== packagedEtcdPath),
      directory: await resolveSymlinks(directory),
      uploadsEtcd,
    }),
  };
}

/** Rules match real paths. The directory may not exist before the first upload. */
function resolveSymlinks(path: string): Promise<string> {
  return realpath(path).catch(async () => join(await resolveSymlinks(dirname(path)), basename(path)));
}

/** Each entry is a line of the form `PATH SIZE SHA256`. */
async function trustEntries(files: Files): Promise<string[]> {
  const directory = join(fapolicydDir, 'trust.d');
  const names = (await files.exists(directory)) ? await files.list(directory) : [];
  const paths = [join(fapolicydDir, 'fapolicyd.trust'), ...names.map((name) => join(directory, name))];
  const texts = await Promise.all(paths.map((path) => readOptionalText(files, path)));
  return texts.flatMap((text) => text?.split('\n') ?? []);
}
