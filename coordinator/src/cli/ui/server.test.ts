import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { LiveStatusDocument } from '../../cluster/live/document.js';
import { liveSamples } from '../../testing/live-samples.js';
import { startUiServer, uiLimits } from './server.js';

const longTimeout = { timeout: 20_000 };

async function setUp() {
  const listeners = new Set<(document: LiveStatusDocument) => void>();
  const server = await startUiServer({
    port: 0,
    assets: new Map([['index.html', { type: 'text/html', body: Buffer.from('page') }]]),
    source: {
      subscribe(listener) {
        listeners.add(listener);
        return () => void listeners.delete(listener);
      },
    },
  });
  onTestFinished(() => server.close());
  const { headers } = await fetch(server.newLink(), { redirect: 'manual' });
  const base = headers.get('location')!;
  const cookie = headers.get('set-cookie')!.split(';')[0]!;
  const open = (file: string) =>
    new Promise<IncomingMessage>((resolve, reject) => {
      const options = {
        host: '127.0.0.1',
        port: server.port,
        path: base + file,
        headers: { cookie },
        agent: false,
      };
      get(options, (response) => resolve(response.on('error', () => {}))).on('error', reject);
    });
  return { server, listeners, base, cookie, open };
}

test('only the listed files are served, and every response has the content security policy', async () => {
  const { open } = await setUp();
  const responses = await Promise.all(['', 'events', '../../etc/passwd', 'constructor'].map(open));
  expect(responses.map(({ statusCode }) => statusCode)).toEqual([200, 200, 404, 404]);
  for (const { headers } of responses)
    expect(headers['content-security-policy']).toMatch(/^default-src 'none'; script-src 'self';/);
});

test('the number of streams is limited, and a closed stream unsubscribes', async () => {
  const { listeners, open } = await setUp();
  const streams = await Promise.all(Array.from({ length: uiLimits.streamsMax }, () => open('events')));
  expect((await open('events')).statusCode).toBe(503);
  for (const stream of streams) stream.destroy();
  await vi.waitFor(() => expect(listeners.size).toBe(0), longTimeout);
  expect((await open('events')).statusCode).toBe(200);
});

test('pipelined streams unsubscribe when their connection closes', async () => {
  const { server, listeners, base, cookie } = await setUp();
  const socket = connect(server.port, '127.0.0.1');
  socket.write(`GET ${base}events HTTP/1.1\r\nHost: localhost\r\nCookie: ${cookie}\r\n\r\n`.repeat(2));
  await vi.waitFor(() => expect(listeners.size).toBe(2), longTimeout);
  socket.destroy();
  await vi.waitFor(() => expect(listeners.size).toBe(0), longTimeout);
});

test('a client that stops reading is disconnected', async () => {
  const { listeners, open } = await setUp();
  await open('events');
  const large = { ...liveSamples.healthy, error: { what: 'x'.repeat(1024 ** 2), next: [] } };
  await vi.waitFor(
    () => {
      for (const listener of listeners) listener(large);
      expect(listeners.size).toBe(0);
    },
    { ...longTimeout, interval: 5 },
  );
});

test('a request without a session gets no stream', async () => {
  const { server, base, listeners } = await setUp();
  expect((await fetch(`http://127.0.0.1:${server.port}${base}events`)).status).toBe(401);
  expect(listeners.size).toBe(0);
});

test('connections beyond the limit are closed without a response', async () => {
  const server = await startUiServer({ port: 0, assets: new Map(), source: { subscribe: () => () => {} } });
  onTestFinished(() => server.close());
  const sockets: Socket[] = [];
  while (sockets.length <= uiLimits.connectionsMax) {
    const socket = connect(server.port, '127.0.0.1').on('error', () => {});
    sockets.push(socket);
    await once(socket, 'connect');
  }
  const responseOn = (socket: Socket) =>
    text(socket.end('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n')).catch(() => '');
  expect(await responseOn(sockets.pop()!)).toBe('');
  expect(await responseOn(sockets.pop()!)).toContain('HTTP/1.1');
});
