/** Builds etcd archives with the layout of the upstream releases. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type EtcdVersion, etcdBinaries } from './etcd-binaries.js';

export interface EtcdArchive {
  readonly file: string;
  readonly sha256: string;
}

/** Creates the archive in `directory`. Minimal compression is fast, and makes an upload take many chunks. */
export function etcdArchive(directory: string, version: EtcdVersion): EtcdArchive {
  const { etcd, etcdctl } = etcdBinaries(version);
  const etcdutl = join(dirname(etcd), 'etcdutl');
  const name = `etcd-v${version}-linux-amd64`;
  const content = join(directory, name);
  mkdirSync(content, { recursive: true });
  copyFileSync(etcd, join(content, 'etcd'));
  copyFileSync(etcdctl, join(content, 'etcdctl'));
  if (existsSync(etcdutl)) copyFileSync(etcdutl, join(content, 'etcdutl'));
  const archive = createTar(join(directory, `${name}.tar.gz`), directory, name);
  rmSync(content, { recursive: true });
  return archive;
}

/** Archives `names` from `directory`, preserving links. */
export function createTar(file: string, directory: string, ...names: string[]): EtcdArchive {
  execFileSync('tar', ['-I', 'gzip -1', '-cf', file, '-C', directory, ...names]);
  return { file, sha256: sha256Of(file) };
}

function sha256Of(file: string): string {
  return createHash('sha256').update(readFileSync(file)).digest('hex');
}
