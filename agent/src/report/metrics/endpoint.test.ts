import { X509Certificate } from 'node:crypto';
import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createRevocationList, serialsOf } from '@etcd-agent/pki';
import { expect, onTestFinished, test, vi } from 'vitest';
import { newLeaf, otherCa, testCa, testIdentity } from '../../certificates/testing/test-pki.js';
import { FakeNode, writeFile } from '../../member/testing/fake-node.js';
import * as collector from './collector.js';
import { MetricsEndpoint } from './endpoint.js';

const { certificate: monitor } = await newLeaf({ uris: ['etcd-agent://c/monitor/prometheus'] });
const serial = serialsOf(monitor)[0]!;
const certificate = new X509Certificate(monitor).raw;
const crl = await createRevocationList(
  testCa,
  [{ serial: Buffer.from(serial, 'hex'), at: new Date() }],
  new Date(),
);

/** The sockets are never connected, so a scrape stays in progress until the test emits `close`. */
function metricsNode() {
  const node = new FakeNode();
  const facts = {
    identity: testIdentity,
    now: new Date(),
    hasSpec: true,
    isRetired: false,
    body: '',
    revokedOnPeer: [] as string[],
    crlPath: join(node.paths.certificatesDir, 'etcd.crl'),
  };
  node.blockingSleepMs = 0;
  const monitoring = async ({ name }: { name: string }) => {
    for (let turn = 0; turn < 50; turn++) await nextTurn();
    if (name === 'etcd0') throw new Error('unreachable');
    return { revoked: facts.revokedOnPeer, offsetMs: 0, roundTripMs: 0 };
  };
  const host = {
    ...node.host,
    clock: { ...node.host.clock, now: () => facts.now },
    store: {
      retirement: async () => (facts.isRetired ? {} : undefined),
      spec: async () => (facts.hasSpec ? node.spec : undefined),
    },
    peers: { monitoring },
  };
  const spy = vi.spyOn(collector, 'openMetricsCollector').mockReturnValue({
    render: async () => ({ contentType: 'text/plain', text: 'up 1' }),
    etcdTarget: async () => undefined,
  } as unknown as collector.MetricsCollector);
  const endpoint = new MetricsEndpoint({ host } as unknown as collector.MetricSources, () => facts.identity);
  onTestFinished(() => {
    endpoint.close();
    spy.mockRestore();
  });

  /** Resolves to undefined if the endpoint does not handle the path. */
  function scrape({ path = '/metrics', method = 'GET', socket = new Socket() } = {}) {
    return new Promise<ServerResponse | undefined>((resolve) => {
      const request = Object.assign(new IncomingMessage(socket), { method });
      const response = new ServerResponse(request);
      Object.assign(response, {
        end(body: string) {
          facts.body = body;
          resolve(response);
        },
      });
      const arrival = { path, remoteAddress: '127.0.0.1', verified: { kind: 'yes' } as const, certificate };
      if (!endpoint.handle(arrival, request, response)) resolve(undefined);
    });
  }
  const status = async (request?: Parameters<typeof scrape>[0]) => (await scrape(request))?.statusCode;
  return { facts, scrape, status };
}

type Refusal = [string, (facts: ReturnType<typeof metricsNode>['facts']) => unknown, number];

test('only GET requests for the metrics paths are served', async () => {
  const { status } = metricsNode();
  expect(await status({ path: '/metrics?job=etcd' })).toBe(200);
  expect(await status({ path: '/metrics/other' })).toBeUndefined();
  expect(await status({ method: 'POST' })).toBe(405);
});

test.each<Refusal>([
  ['the node has no spec', (facts) => Object.assign(facts, { hasSpec: false }), 503],
  ['the revocation list is unreadable', ({ crlPath }) => writeFile(crlPath, 'damaged'), 503],
  ['only one peer knows of the revocation', ({ revokedOnPeer }) => revokedOnPeer.push(serial), 403],
])('the first scrape is refused if %s', async (_, change, expected) => {
  const { facts, status } = metricsNode();
  change(facts);
  expect(await status()).toBe(expected);
  expect(await status({ path: '/metrics/etcd' })).toBe(expected);
});

test.each<Refusal>([
  ['is revoked', ({ crlPath }) => writeFile(crlPath, crl), 403],
  ['expires', (facts) => Object.assign(facts, { now: new Date(Date.now() + 48 * 3_600_000) }), 401],
  [
    'is no longer trusted',
    (facts) => Object.assign(facts, { identity: { ...testIdentity, agentCa: otherCa.certificate } }),
    401,
  ],
])('an open connection is refused and closed once its certificate %s', async (_, change, expected) => {
  const { facts, scrape, status } = metricsNode();
  const socket = new Socket();
  expect(await status({ socket })).toBe(200);
  change(facts);
  const response = await scrape({ socket });
  expect([response?.statusCode, response?.getHeader('connection')]).toEqual([expected, 'close']);
});

test.each(['response', 'socket', 'socket and response'])(
  'each path allows eight concurrent scrapes, and a closed %s frees one slot',
  async (closed) => {
    const { scrape, status } = metricsNode();
    const socket = new Socket();
    const response = await scrape({ socket });
    for (let count = 1; count < 8; count++) expect(await status()).toBe(200);
    expect(await status()).toBe(429);
    expect(await status({ path: '/metrics/etcd' })).toBe(502);
    if (closed.includes('socket')) socket.emit('close', false);
    if (closed.includes('response')) response?.emit('close');
    expect([await status(), await status()]).toEqual([200, 429]);
  },
);

test('clients that disconnect during authorization occupy no slots', async () => {
  const { scrape, status } = metricsNode();
  for (let count = 0; count < 8; count++) {
    const socket = new Socket();
    void scrape({ socket });
    socket.destroy();
  }
  expect([await status(), await status()]).toEqual([200, 200]);
});

test('at most 16 connections stay open between scrapes', async () => {
  const { scrape } = metricsNode();
  const isKept = async (socket = new Socket()) => {
    const response = await scrape({ socket });
    response?.emit('close');
    return response?.getHeader('connection') !== 'close';
  };
  const sockets = Array.from({ length: 16 }, () => new Socket());
  for (const socket of sockets) expect(await isKept(socket)).toBe(true);
  expect([await isKept(), await isKept(sockets[0])]).toEqual([false, true]);
  sockets[0]!.emit('close', false);
  expect(await isKept()).toBe(true);
});

test('finished scrapes do not accumulate listeners on their connection', async () => {
  const { scrape } = metricsNode();
  const socket = new Socket();
  (await scrape({ socket }))?.emit('close');
  const listeners = socket.listenerCount('close');
  (await scrape({ socket }))?.emit('close');
  expect(socket.listenerCount('close')).toBe(listeners);
});

test('a retired node reports only that no member is expected, and still enforces its revocations', async () => {
  const { facts, status } = metricsNode();
  Object.assign(facts, { hasSpec: false, isRetired: true });
  expect([await status(), facts.body.match(/^\w.*/gm)]).toEqual([200, ['etcd_agent_member_expected 0']]);
  expect([await status({ path: '/metrics/etcd' }), facts.body.trim()]).toEqual([200, '']);
  writeFile(facts.crlPath, crl);
  expect(await status()).toBe(403);
});
