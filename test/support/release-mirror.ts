/** An HTTPS stand-in for etcd's release server. Its archives contain the real binaries that the tests use. */
import { createReadStream, statSync } from 'node:fs';
import { createServer } from 'node:https';
import { basename } from 'node:path';
import { pipeline } from 'node:stream';
import { type EtcdArchive, etcdArchive } from './etcd-archive.js';
import type { EtcdVersion } from './etcd-binaries.js';
import { listenOnFreePort, selfSignedCertificate } from './s3-fault-proxy.js';

export interface ReleaseMirror {
  readonly port: number;
  readonly certificate: string;
  /** The paths that were requested. */
  readonly requests: string[];
  readonly archives: Map<string, EtcdArchive>;
  stop(): Promise<void>;
}

/** Like GitHub, redirects each download. `address` is the one in the certificate. */
export async function startReleaseMirror(
  directory: string,
  versions: readonly EtcdVersion[],
  address = '127.0.0.1',
): Promise<ReleaseMirror> {
  const archives = new Map<string, EtcdArchive>(versions.map((each) => [each, etcdArchive(directory, each)]));
  const requests: string[] = [];
  const pem = selfSignedCertificate(address);
  const server = createServer({ key: pem, cert: pem }, ({ url = '' }, response) => {
    const [, version = '', name, query] = /^\/v([^/]+)\/([^?]+)(\?signed)?$/.exec(url) ?? [];
    const archive = archives.get(version);
    if (query === undefined) requests.push(url);
    if (archive === undefined || ![basename(archive.file), 'SHA256SUMS'].includes(name!))
      response.writeHead(404).end();
    else if (query === undefined) response.writeHead(302, { location: `${url}?signed` }).end();
    else if (name === 'SHA256SUMS') response.end(`${archive.sha256}  ${basename(archive.file)}\n`);
    else {
      response.writeHead(200, { 'content-length': statSync(archive.file).size });
      pipeline(createReadStream(archive.file), response, () => {});
    }
  });
  const certificate = pem.slice(pem.indexOf('-----BEGIN CERTIFICATE'));
  return { ...(await listenOnFreePort(server)), certificate, requests, archives };
}
