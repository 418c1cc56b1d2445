/**
 * Obtains and verifies the archive of an official etcd release. A download goes to a temporary directory, so that a plan
 * can depend on it without changing the state directory, which may not exist yet.
 */
import { createWriteStream } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { checkVersionSupport, parseEtcdVersion } from '@etcd-agent/etcd';
import { isOffsiteError, type OffsiteError, type OffsiteErrorKind } from '@etcd-agent/offsite/formats';
import { sha256OfFile } from '@etcd-agent/platform';
import { rerunAdvice } from '../../base/advice/retry.js';
import { Failure, type FailureDetails } from '../../base/failure.js';
import { type Progress, throttleByPercent } from '../../base/progress.js';
import { createTemporaryDirectory } from '../../base/temporary-directories.js';
import { readReleaseDigest } from '../../store/state/release-digests.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { findEtcdBinary } from './architecture.js';
import { isEtcdFileStored, type VerifiedEtcdFile } from './etcd-file.js';
import {
  checksumsFileName,
  commonArchiveName,
  type HostArchitecture,
  mixedArchitecturesFailure,
  publishedDigest,
  type ReleaseSource,
  releaseFileUrl,
} from './plan/release-files.js';

/** An archive has about 25 MB. The limit is low, because the temporary directory may be in memory. */
const archiveBytesMax = 128 * 2 ** 20;
const checksumsBytesMax = 2 ** 20;
const percentStep = 5;

interface Archive {
  readonly release: ReleaseSource;
  readonly name: string;
  readonly expected: Digest | undefined;
}

interface Digest {
  readonly sha256: string;
  readonly origin: 'topology' | 'record' | 'server';
}

/** The verified downloads of this process, by URL. The plan and the later stages of a command share them. */
const downloads = new Map<string, VerifiedEtcdFile>();

/**
 * Returns the archive for these hosts. It needs no network if `state` has an intact copy. Throws Failure if the archive
 * cannot be obtained or verified.
 */
export async function fetchRelease(
  progress: Progress,
  state: StateDir | undefined,
  release: ReleaseSource,
  hosts: readonly HostArchitecture[],
): Promise<VerifiedEtcdFile> {
  const support = checkVersionSupport(parseEtcdVersion(release.version)!);
  if (support.kind === 'refuse')
    throw new Failure({ exit: 'refused', what: support.why, next: 'change etcd.install.version' });
  const name = commonArchiveName(release, hosts);
  if (name === undefined) throw mixedArchitecturesFailure(hosts);
  const expected = await expectedDigest(state, release, name);
  const archive = { release, name, expected };
  if (state !== undefined && expected !== undefined && (await isEtcdFileStored(state, expected.sha256)))
    return requireContents(archive, state.file('etcd', expected.sha256), expected.sha256);

  const { href } = releaseFileUrl(release, name);
  const earlier = downloads.get(href);
  if (earlier !== undefined && (expected === undefined || earlier.sha256 === expected.sha256)) return earlier;
  const file = await progress.phase(`Download ${name}`, (report) =>
    downloadArchive(
      archive,
      throttleByPercent(percentStep, (percent) => report.note(`${percent} %`)),
    ),
  );
  downloads.set(href, file);
  return file;
}

/** Only an explicit `sha256` in the topology replaces a recorded digest. */
export async function expectedDigest(
  state: StateDir | undefined,
  { sha256 }: ReleaseSource,
  name: string,
): Promise<Digest | undefined> {
  if (sha256 !== undefined) return { sha256, origin: 'topology' };
  const recorded = state && (await readReleaseDigest(state, name));
  return recorded === undefined ? undefined : { sha256: recorded, origin: 'record' };
}

async function downloadArchive(
  archive: Archive,
  onProgress: (done: number, total: number) => void,
): Promise<VerifiedEtcdFile> {
  const { download } = await import('./download.js');
  const expected = archive.expected ?? (await downloadDigest(archive));
  const url = releaseFileUrl(archive.release, archive.name);
  let path: string;
  try {
    path = join(createTemporaryDirectory('etcd-release-'), archive.name);
    await pipeline(download(url, archiveBytesMax, onProgress), createWriteStream(path, { flags: 'wx' }));
  } catch (error) {
    throw downloadFailure({ ...archive, expected }, url, error);
  }
  const found = await sha256OfFile(path);
  if (found === expected.sha256) return requireContents(archive, path, found);
  throw releaseFailure(archive, {
    exit: 'failed',
    what: `${url} has SHA-256 ${found}, expected ${expected.sha256}`,
    ...mismatchAdvice[expected.origin],
  });
}

const mismatchAdvice = {
  server: { cause: `the file does not match the release's ${checksumsFileName}`, next: rerunAdvice },
  topology: {
    cause: 'the file does not match etcd.install.sha256, which differs for each version and architecture',
    next: 'compare etcd.install.sha256 with the published checksum',
  },
  record: {
    cause: 'the file differs from the one that this cluster downloaded earlier',
    next: 'find out why the server changed it; to accept the new file, set etcd.install.sha256',
  },
};

async function downloadDigest(archive: Archive): Promise<Digest> {
  const { download } = await import('./download.js');
  const url = releaseFileUrl(archive.release, checksumsFileName);
  const checksums = await text(download(url, checksumsBytesMax)).catch((error: unknown) => {
    throw downloadFailure(archive, url, error);
  });
  const sha256 = publishedDigest(checksums, archive.name);
  if (sha256 !== undefined) return { sha256, origin: 'server' };
  throw releaseFailure(archive, {
    exit: 'failed',
    what: `${url} has no checksum for ${archive.name}`,
    next: 'set etcd.install.sha256',
  });
}

/** A checksum that was left from the previous version would otherwise select that version's stored archive. */
async function requireContents(archive: Archive, path: string, sha256: string): Promise<VerifiedEtcdFile> {
  const { name, expected } = archive;
  const file = { path, sha256, releaseName: name };
  if (expected?.origin === 'record') return file;
  const desired = name.replace(/\.tar\.gz$/, '/etcd');
  const found = (await findEtcdBinary(path))?.entry;
  if (found?.replace(/^\.\//, '') === desired) return file;
  throw releaseFailure(
    { ...archive, expected: undefined },
    {
      exit: 'refused',
      what: `the archive with SHA-256 ${sha256} contains ${JSON.stringify(found) ?? 'no release'}, not "${desired}"`,
      next: expected === undefined ? 'check etcd.install.mirror' : 'update or remove etcd.install.sha256',
    },
  );
}

const downloadAdvice: Partial<Record<OffsiteErrorKind, string>> = {
  notFound: 'check etcd.install.version and any mirror, and that the server has this file',
  untrustedCertificate: "add the server's CA to this host's CAs, or name its file in SSL_CERT_FILE",
  proxyFailed: 'check HTTPS_PROXY and NO_PROXY',
};

function downloadFailure(archive: Archive, url: URL, error: unknown): unknown {
  const { code } = error as NodeJS.ErrnoException;
  if (!isOffsiteError(error) && code === undefined) return error;
  const what = `cannot download etcd ${archive.release.version}`;
  if (!isOffsiteError(error))
    return releaseFailure(archive, {
      exit: 'failed',
      what: `${what}: cannot write to ${tmpdir()} (${code})`,
      next: `set TMPDIR to a directory with free space, and ${rerunAdvice}`,
    });
  return releaseFailure(archive, {
    exit: 'failed',
    what: `${what}: ${error.message}`,
    where: [url.href],
    next: nextAfterDownloadError(url, error),
  });
}

function nextAfterDownloadError(url: URL, { kind, proxyStatus }: OffsiteError): string {
  if (proxyStatus === 407)
    return "set the proxy's login in HTTPS_PROXY, as in http://USER:PASSWORD@HOST:PORT";
  if (proxyStatus !== undefined)
    return `the proxy blocks or cannot reach the server: allow ${url.host} and the hosts that it redirects to in the proxy, or set etcd.install.mirror`;
  const advice =
    downloadAdvice[kind] ??
    `${rerunAdvice}; if this host cannot reach the server, set HTTPS_PROXY or etcd.install.mirror`;
  // A mirror in an S3 bucket responds with 403 instead of 404.
  const mayLackChecksums =
    url.pathname.endsWith(`/${checksumsFileName}`) && ['notFound', 'serverError'].includes(kind);
  return mayLackChecksums
    ? `${advice}\nif the server has the archive but no ${checksumsFileName}, set etcd.install.sha256`
    : advice;
}

function releaseFailure({ name, expected }: Archive, details: FailureDetails): Failure {
  const fromFile = `{ from: file, file: ${name}, sha256: ${expected?.sha256 ?? 'HEX'} }`;
  const next = `${details.next}\nor copy the archive to this host, and set etcd.install to ${fromFile}`;
  return new Failure({ ...details, next });
}
