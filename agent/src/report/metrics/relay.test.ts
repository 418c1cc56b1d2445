import { once } from 'node:events';
import { createServer as createHttpServer, type RequestListener, type Server } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import {
  createAuthority,
  createCsr,
  generateKey,
  issueCertificate,
  readCertificateRequest,
} from '@etcd-agent/pki';
import { expect, onTestFinished, test } from 'vitest';
import { EtcdMetricsRelay } from './relay.js';

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

/** Returns a function that scrapes `etcd` through a relay. */
async function relayTo(etcd: RequestListener, msMax = 60_000) {
  const spec = { algo: 'ecdsa', size: 256 } as const;
  const subject = { CN: 'etcd', names: [] };
  const now = new Date();
  const authority = await createAuthority({ subject: { CN: 'ca', names: [] }, key: spec, expiry: '1h', now });
  const key = await generateKey(spec);
  const { publicKey } = await readCertificateRequest(await createCsr({ key, subject }));
  const names = { subject, hosts: ['127.0.0.1'], uris: [] };
  const cert = await issueCertificate({
    ...names,
    authority,
    publicKey,
    usages: ['signing', 'server auth'],
    expiry: '1h',
    now,
  });
  const endpoint = `https://127.0.0.1:${await listen(createServer({ cert, key }, etcd))}`;
  const relay = new EtcdMetricsRelay({ msMax, bytesMax: 1_000 });
  onTestFinished(() => relay.close());
  const target = { endpoint, ca: authority.certificate, cert, key };
  const port = await listen(
    createHttpServer(({ headers }, response) => relay.relay(target, headers, response)),
  );
  return async () => {
    const response = await fetch(`http://127.0.0.1:${port}/x?y`, { headers: { accept: 'a/b', cookie: 'c' } });
    return { status: response.status, text: await response.text() };
  };
}

test('the relay forwards the Accept header but no cookie or path, and reuses one connection', async () => {
  const sockets = new Set<unknown>();
  const scrape = await relayTo(({ url, headers, socket }, response) => {
    sockets.add(socket);
    response.end(`${url} ${headers.accept} ${headers.cookie}`);
  });
  await scrape();
  expect(await scrape()).toEqual({ status: 200, text: '/metrics a/b undefined' });
  expect(sockets.size).toBe(1);
});

test('an HTTP error, a closed connection and a timeout become gateway errors', async () => {
  const failing = await relayTo((_, response) => response.writeHead(500).end());
  const closing = await relayTo(({ socket }) => socket.destroy());
  const hanging = await relayTo(() => {}, 50);
  const responses = await Promise.all([failing(), closing(), hanging()]);
  expect(responses.map(({ status }) => status)).toEqual([502, 502, 504]);
});

test("the metrics relay fails the response if etcd's body is oversized or truncated, so that it never looks complete", async () => {
  const oversized = await relayTo((_, response) => response.end('x'.repeat(1_001)));
  const truncated = await relayTo(({ socket }, response) => response.write('x', () => socket.end()));
  await expect(oversized()).rejects.toThrow();
  await expect(truncated()).rejects.toThrow();
});
