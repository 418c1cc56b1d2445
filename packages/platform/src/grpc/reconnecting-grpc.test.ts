import { once } from 'node:events';
import { createServer, type Http2Session, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, createServer as createTcpServer, type Server, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { openReconnectingGrpc } from './reconnecting-grpc.js';

async function clientOf(server: Server, scheme: string) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs };
  const endpoint = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const calls = openReconnectingGrpc({ endpoint }, clock);
  onTestFinished(() => {
    calls.close();
    server.close();
  });
  return {
    clock,
    calls,
    call: (path: string) => calls.call(path, new Uint8Array(0), path === '/hang' ? 50 : 20_000),
  };
}

async function world() {
  const sessions: Http2Session[] = [];
  const paths: unknown[] = [];
  const server = createServer().on('session', (session) => sessions.push(session));
  server.on('stream', (stream: ServerHttp2Stream, { ':path': path }) => {
    paths.push(path);
    stream.on('error', () => {});
    if (path === '/hang') return;
    if (path === '/crash') return stream.session!.destroy();
    if (path === '/drain') stream.session!.goaway();
    stream.respond({ ':status': 200, 'grpc-status': '0' });
    stream.end(Buffer.alloc(5));
  });
  return { sessions, paths, ...(await clientOf(server, 'http')) };
}

test('the client reconnects after a lost connection without retrying the failed call, and stops reconnecting once closed', async () => {
  const { call, calls, paths, sessions } = await world();
  await expect(call('/crash')).rejects.toThrow(/^14 UNAVAILABLE/);
  await expect.poll(() => call('/ok'), { timeout: 20_000 }).toHaveLength(0);
  calls.close();
  await expect(call('/ok')).rejects.toThrow(/^14 UNAVAILABLE/);
  expect([paths, sessions.length]).toEqual([['/crash', '/ok'], 2]);
});

test('uses a new connection after the server has announced its shutdown', async () => {
  const { call, sessions } = await world();
  await call('/drain');
  await call('/ok');
  expect(sessions).toHaveLength(2);
});

test('replaces a connection only after its calls have timed out for ten seconds', async () => {
  const { call, clock, sessions } = await world();
  const hangFor = async (ms: number) => {
    await expect(call('/hang')).rejects.toThrow(/^4 DEADLINE/);
    clock.nowMs += ms;
    await expect(call('/hang')).rejects.toThrow(/^4 DEADLINE/);
    await call('/ok');
    return sessions.length;
  };
  await call('/ok');
  expect([await hangFor(9_000), await hangFor(9_000), await hangFor(10_000)]).toEqual([1, 1, 2]);
});

test('closes the socket of a handshake that a frozen server never completes', async () => {
  const server = createTcpServer();
  const accepted = once(server, 'connection') as Promise<[Socket]>;
  const { call, clock } = await clientOf(server, 'https');
  const [socket] = await accepted;
  const closed = new Promise((resolve) =>
    socket
      .on('error', () => {})
      .resume()
      .on('close', resolve),
  );
  await expect(call('/hang')).rejects.toThrow(/no connection/);
  clock.nowMs += 60_000;
  await expect(call('/hang')).rejects.toThrow(/no connection/);
  await closed;
});
