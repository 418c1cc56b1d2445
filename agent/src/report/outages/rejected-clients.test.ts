import { rejectedClientsMax } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { readRejectedClients } from './rejected-clients.js';

const nowMs = Date.parse('2026-01-01T12:00:00Z');

function line(secondsAgo: number, address = '192.0.2.1'): string {
  return JSON.stringify({
    ts: new Date(nowMs - secondsAgo * 1_000),
    msg: 'rejected connection on client endpoint',
    'remote-addr': `${address}:4000`,
    error: "tls: client didn't provide a certificate",
  });
}

function read(readTail: () => Promise<string>, upMs = 3_600_000) {
  const host = {
    services: { describe: () => ({ name: 'etcd', logFile: 'etcd.log' }) },
    files: { readTail },
    clock: { now: () => new Date(nowMs) },
  };
  const healer = { lastAssessment: () => ({ observed: { wallMs: nowMs, service: { upMs } } }) };
  return readRejectedClients(...([host, healer] as unknown as Parameters<typeof readRejectedClients>));
}

test('only the rejections of the last five minutes and of the running etcd are counted', async () => {
  const log = async () => [line(301), line(200), line(7)].join('\n');
  expect(await read(log)).toEqual([
    { address: '192.0.2.1', reason: 'noCertificate', count: 2, ageMs: 7_000 },
  ]);
  expect(await read(log, 60_000)).toMatchObject([{ count: 1 }]);
});

test('a flood from many addresses yields a bounded list that starts with the most frequent', async () => {
  const flood = Array.from({ length: 200 }, (_, host) => line(1, `198.51.100.${host}`));
  const clients = await read(async () => [...flood, line(1), line(1)].join('\n'));
  expect(clients).toHaveLength(rejectedClientsMax);
  expect(clients[0]?.address).toBe('192.0.2.1');
});

test('a log that cannot be read, or not within a second, yields no clients', async () => {
  expect(await read(() => Promise.reject(new Error('EIO')))).toEqual([]);
  const late = () => new Promise<string>((resolve) => setTimeout(resolve, 1_200, line(1)));
  expect(await read(late)).toEqual([]);
});
