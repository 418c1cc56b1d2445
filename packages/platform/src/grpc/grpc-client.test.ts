import { execFileSync, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createServer, type Http2Server, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it, onTestFinished } from 'vitest';
import { runProgram } from '../process/run-program.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { openGrpcClient } from './grpc-client.js';

const noPem = { ca: '', cert: '', key: '' };

async function serve(respond: (stream: ServerHttp2Stream) => void): Promise<string> {
  const server: Http2Server = createServer();
  server.on('stream', (stream: ServerHttp2Stream) => {
    stream.on('error', () => {});
    respond(stream);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function connected(endpoint: string) {
  const calls = openGrpcClient({ endpoint, ...noPem });
  onTestFinished(() => calls.close());
  return calls;
}

function message(bytes: Uint8Array): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt32BE(bytes.length, 1);
  return Buffer.concat([head, bytes]);
}

/** Responds with the given bytes and trailers. */
function respondWith(bytes: Uint8Array, trailers: Record<string, string>) {
  return (stream: ServerHttp2Stream) => {
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers(trailers));
    stream.end(bytes);
  };
}

const ok = { 'grpc-status': '0' };

it('concurrent calls share one connection and each gets its own response', async () => {
  const sessions = new Set<unknown>();
  const calls = connected(
    await serve((stream) => {
      sessions.add(stream.session);
      const received: Buffer[] = [];
      stream.on('data', (chunk: Buffer) => received.push(chunk));
      stream.on('end', () => respondWith(Buffer.concat(received), ok)(stream));
    }),
  );
  const requests = ['a', '', 'b'.repeat(100_000)].map((text) => Buffer.from(text));
  const responses = await Promise.all(requests.map((request) => calls.call('/a.B/C', request, 20_000)));
  expect(responses.map((respond) => Buffer.from(respond).toString())).toEqual(requests.map(String));
  expect(sessions.size).toBe(1);
});

it.each<[string, (stream: ServerHttp2Stream) => void, RegExp]>([
  [
    'an error status is reported with the server’s message',
    respondWith(Buffer.alloc(0), { 'grpc-status': '14', 'grpc-message': 'etcdserver: no%20leader' }),
    /^14 UNAVAILABLE: etcdserver: no leader/,
  ],
  [
    'a truncated message is an error',
    respondWith(message(Buffer.alloc(99)).subarray(0, 50), ok),
    /^14 UNAVAILABLE: .*not a single/,
  ],
  [
    'a response without a status is an error',
    respondWith(message(Buffer.alloc(9)), {}),
    /^14 UNAVAILABLE: .*cut off/,
  ],
  [
    'a response above the size limit is an error',
    respondWith(message(Buffer.alloc(5_000_000)), ok),
    /^8 RESOURCE_EXHAUSTED: .*larger than max \(4194304 bytes\)/,
  ],
  ['a lost connection is reported', (stream) => stream.session!.destroy(), /^14 UNAVAILABLE/],
  [
    'a response timeout is distinguished from a connection timeout',
    () => {},
    /^4 DEADLINE_EXCEEDED: context deadline exceeded after 300 ms/,
  ],
])('%s', async (_what, respond, why) => {
  const calls = connected(await serve(respond));
  const deadlineMs = String(why).includes('300 ms') ? 300 : 20_000;
  await expect(calls.call('/a.B/C', new Uint8Array(0), deadlineMs)).rejects.toThrow(why);
});

it('the server may send megabytes without waiting for a round trip', async () => {
  let windowBytes = 0;
  const calls = connected(
    await serve((stream) => {
      const { remoteSettings, state } = stream.session!;
      windowBytes = Math.min(remoteSettings.initialWindowSize!, state.remoteWindowSize!);
      respondWith(message(Buffer.alloc(0)), ok)(stream);
    }),
  );
  // The first request may precede the exchange of settings.
  for (let call = 0; call < 3; call += 1) await calls.call('/a.B/C', new Uint8Array(0), 20_000);
  expect(windowBytes).toBeGreaterThan(4e6);
});

it('a refused connection is reported by every call', async () => {
  const server = createTcpServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  const calls = connected(`http://127.0.0.1:${port}`);
  for (const _ of [1, 2])
    await expect(calls.call('/a.B/C', new Uint8Array(0), 20_000)).rejects.toThrow(
      /^14 UNAVAILABLE: No connection established\. Last error: connect ECONNREFUSED/,
    );
});

it('a server that never completes the TLS handshake causes a connection timeout', async () => {
  const server = createTcpServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  onTestFinished(() => void server.close());
  const calls = connected(`https://127.0.0.1:${(server.address() as AddressInfo).port}`);
  await expect(calls.call('/a.B/C', new Uint8Array(0), 300)).rejects.toThrow(
    /^4 DEADLINE_EXCEEDED: Deadline exceeded after 300 ms/,
  );
});

it('a rejected client certificate is reported by every call', async () => {
  const cwd = temporaryDirectory();
  const subject = ['-subj', '/CN=a', '-addext', 'subjectAltName=IP:127.0.0.1'];
  const opensslArgs = ['-x509', '-newkey', 'rsa:2048', '-nodes', '-keyout', 'key.pem', '-out', 'cert.pem'];
  execFileSync('openssl', ['req', ...opensslArgs, ...subject], { cwd, stdio: 'pipe' });
  // With TLS 1.3, the rejection arrives after the client has connected. Node's server does not send it this way, so use
  // OpenSSL.
  const listening = ['-accept', '127.0.0.1:0', '-cert', 'cert.pem', '-key', 'key.pem', '-alpn', 'h2'];
  const server = spawn('openssl', ['s_server', ...listening, '-Verify', '1', '-verify_return_error'], {
    cwd,
  });
  onTestFinished(() => void server.kill('SIGKILL'));
  const port = await new Promise<string>((resolve) => {
    let output = '';
    server.stdout.on('data', (chunk) => {
      output += chunk;
      const accepts = /ACCEPT .*:(\d+)\n/.exec(output);
      if (accepts !== null) resolve(accepts[1]!);
    });
  });
  const ca = readFileSync(`${cwd}/cert.pem`, 'utf8');
  const calls = openGrpcClient({ endpoint: `https://127.0.0.1:${port}`, ca, cert: '', key: '' });
  onTestFinished(() => calls.close());
  for (const _ of [1, 2])
    await expect(calls.call('/a.B/C', new Uint8Array(0), 20_000)).rejects.toThrow(/certificate required/);
});

it('an open connection does not keep earlier responses in memory', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const calls = connected(await serve(respondWith(message(Buffer.alloc(100_000)), ok)));
  const call = async () => new WeakRef(await calls.call('/a.B/C', new Uint8Array(0), 20_000));
  const first = await call();
  await call();
  const isCollected = () => {
    collect();
    return first.deref() === undefined;
  };
  await expect.poll(isCollected, { timeout: 20_000 }).toBe(true);
});

it('closing a client right after a response, with another call in flight, does not corrupt the heap', async () => {
  const respond = respondWith(message(Buffer.alloc(9)), ok);
  const endpoint = await serve(
    (stream) => stream.id !== 1 && stream.resume().on('end', () => respond(stream)),
  );
  const script = `
    import { openGrpcClient } from '${new URL('../../dist/grpc/grpc-client.js', import.meta.url)}';
    for (let round = 0; round < 100; round++) {
      const client = openGrpcClient({ endpoint: '${endpoint}' });
      const call = () => client.call('/a.B/C', new Uint8Array(0), 60_000);
      call().catch(() => {});
      await call();
      await call();
      client.close();
    }`;
  // With these settings, glibc soon notices a write to freed memory.
  const env = { GLIBC_TUNABLES: 'glibc.malloc.tcache_count=0:glibc.malloc.perturb=165' };
  const args = ['--input-type=module', '--eval', script];
  expect(await runProgram(process.execPath, args, { env, timeoutMs: 120_000 })).toMatchObject({
    code: 0,
    stderr: '',
  });
});
