/** Reads an etcd's certificates and locates private keys. */
import { dirname, join } from 'node:path';
import { keyMatches, readCertificate, splitCertificates, toPkcs8 } from '@etcd-agent/pki';
import { type Files, userName } from '@etcd-agent/platform';
import type { RunningEtcd } from '@etcd-agent/protocol';

/** Limits that keep the search quick if certificates are stored in a large directory, such as /etc/ssl/certs. */
const entriesMax = 2_000;
const keyFileBytesMax = 64 * 1024;
const certificatesPerFileMax = 8;

/** `paths` maps each TLS file option to its path on the host. */
export async function inspectTlsFiles(
  files: Files,
  paths: ReadonlyMap<string, string>,
): Promise<Pick<RunningEtcd, 'certificates' | 'keys' | 'unreadable'>> {
  const certificates: RunningEtcd['certificates'] = [];
  const unreadable: string[] = [];
  const keyKinds = new Map<string, 'member' | 'ca'>();
  for (const [setting, path] of paths) {
    if (setting.endsWith('KEY_FILE')) {
      keyKinds.set(path, 'member');
      continue;
    }
    const pems = await readCertificates(files, path);
    if (pems.length === 0) unreadable.push(path);
    certificates.push(...pems.slice(0, certificatesPerFileMax).map((pem) => ({ setting, path, pem })));
  }
  const authorities = certificates.map(({ pem }) => pem).filter((pem) => readCertificate(pem).isCA);
  for (const path of await nearbyFiles(files, [...paths.values()]))
    if ((await findMatchingKey(files, path, authorities)) !== undefined) keyKinds.set(path, 'ca');
  const keys: RunningEtcd['keys'] = [];
  for (const [path, kind] of keyKinds) {
    const owned = await inspectPathOwnership(files, path);
    if (owned === null) unreadable.push(path);
    else keys.push({ ...owned, kind, isWorldReadable: await isOpenToOthers(files, path, 0o004) });
  }
  return { certificates, keys, unreadable };
}

/** Returns the certificates in a file, which may also contain a key. Returns none if the file is unreadable. */
export async function readCertificates(files: Files, path: string): Promise<string[]> {
  return blocks(await files.readText(path).catch(() => ''), 'CERTIFICATE')
    .filter((pem) => succeeds(() => readCertificate(pem)))
    .flatMap(splitCertificates);
}

/** Finds a key in the file that matches one of the certificates, and converts it to PKCS#8. */
export async function findMatchingKey(
  files: Files,
  path: string,
  certificates: readonly string[],
): Promise<{ readonly certificate: string; readonly key: string } | undefined> {
  for (const key of blocks(await files.readText(path).catch(() => ''), '(?:RSA |EC )?PRIVATE KEY')) {
    const certificate = certificates.find((each) => succeeds(() => keyMatches(each, key)));
    if (certificate !== undefined) return { certificate, key: toPkcs8(key) };
  }
  return undefined;
}

export async function inspectPathOwnership(files: Files, path: string): Promise<RunningEtcd['dataDir']> {
  const status = await files.stat(path).catch(() => undefined);
  if (status === undefined || !('uid' in status)) return null;
  return {
    path,
    owner: await userName(status.uid),
    mode: (status.mode & 0o7777).toString(8).padStart(4, '0'),
  };
}

/** Whether other users have the permission `bit` on `path` and can traverse every directory above it. */
async function isOpenToOthers(files: Files, path: string, bit: number): Promise<boolean> {
  const status = await files.stat(path);
  if (!('mode' in status) || (status.mode & bit) === 0) return false;
  return path === '/' || isOpenToOthers(files, dirname(path), 0o001);
}

/** Lists the small files in the directories of `paths` and in their immediate subdirectories. */
export async function nearbyFiles(files: Files, paths: readonly string[]): Promise<Set<string>> {
  const found = new Set<string>();
  const queue = [...new Set(paths.map((path) => dirname(path)))].map((directory) => ({
    directory,
    isTop: directory !== '/',
  }));
  let entries = 0;
  for (const { directory, isTop } of queue)
    for (const name of await files.list(directory).catch(() => [])) {
      if (++entries > entriesMax) return found;
      const path = join(directory, name);
      const status = await files.stat(path).catch(() => undefined);
      if (status?.kind === 'file' && status.size <= keyFileBytesMax) found.add(path);
      if (status?.kind === 'directory' && isTop) queue.push({ directory: path, isTop: false });
    }
  return found;
}

function blocks(text: string, label: string): string[] {
  return (
    text.match(new RegExp(`-----BEGIN ${label}-----[A-Za-z0-9+/=\\s]+-----END ${label}-----`, 'g')) ?? []
  );
}

function succeeds(check: () => unknown): boolean {
  try {
    return Boolean(check());
  } catch {
    return false;
  }
}
