/** A loopback stand-in for etcd's release server, whose archives contain only the ELF header of an x64 program. */
import { createHash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { RequestListener, Server } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { pack } from 'tar-stream';
import { onTestFinished, vi } from 'vitest';
import { removeTemporaryDirectories } from '../base/temporary-directories.js';
import type { Cluster } from '../cluster/record/open-cluster.js';
import { loopbackCredentials } from './grpc-server.js';
import { temporaryFile, x64Binary } from './referenced-files.js';

export interface ReleaseServer {
  readonly origin: string;
  /** Unique to the test, because the process remembers its downloads by URL. */
  readonly mirror: string;
  /** The file names that were requested. */
  readonly requests: string[];
  /** The responses, by file name. */
  readonly files: Record<string, Buffer | string | RequestListener>;
  /** Adds an archive and its checksum, and returns both. */
  publish(version: string, readme?: string): Promise<{ name: string; bytes: Buffer; sha256: string }>;
}

/** The server's CA is trusted until the test finishes. */
export async function startReleaseServer(cluster: Cluster): Promise<ReleaseServer> {
  const { ca, cert, key } = await loopbackCredentials(cluster);
  for (const name of ['https_proxy', 'HTTPS_PROXY', 'no_proxy', 'NO_PROXY']) vi.stubEnv(name, '');
  vi.stubEnv('SSL_CERT_FILE', temporaryFile(ca));
  onTestFinished(() => void vi.unstubAllEnvs());
  onTestFinished(removeTemporaryDirectories);
  const requests: string[] = [];
  const files: ReleaseServer['files'] = {};
  const port = await listenOnLoopback(
    createServer({ cert, key }, (request, response) => {
      const name = new URL(request.url!, 'https://host').pathname.split('/').at(-1)!;
      requests.push(name);
      const file = files[name];
      if (typeof file === 'function') file(request, response);
      else response.writeHead(file === undefined ? 404 : 200).end(file);
    }),
  );
  const origin = `https://127.0.0.1:${port}`;
  return {
    origin,
    mirror: `${origin}/${randomUUID()}`,
    requests,
    files,
    async publish(version, readme = 'text') {
      const directory = `etcd-v${version}-linux-amd64`;
      const archive = pack();
      archive.entry({ name: `${directory}/README.md` }, readme);
      archive.entry({ name: `${directory}/etcd` }, x64Binary().bytes);
      archive.finalize();
      const bytes = gzipSync(await buffer(archive));
      const sha256 = createHash('sha256').update(bytes).digest('hex');
      const name = `${directory}.tar.gz`;
      files[name] = bytes;
      files.SHA256SUMS = `${'0'.repeat(64)}  ${name}.asc\n${sha256}  ${name}\n`;
      return { name, bytes, sha256 };
    },
  };
}

/** Returns the port. The server stops when the test finishes. */
export async function listenOnLoopback(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}
