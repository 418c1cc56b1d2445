import { setTimeout } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { RpcChannelFactory } from '../client/rpc.js';
import { encodeMessage } from '../protobuf.js';
import { readApplications } from './read-applications.js';

const connection = { endpoint: 'https://127.0.0.1:2379', ca: '', cert: '', key: '', deadlineMs: 1 };
const version = { major: 3, minor: 6, patch: 9, text: '3.6.9' };

function member(isAuthEnabled: boolean, listLeases: () => Promise<Uint8Array>): RpcChannelFactory {
  return () => ({
    close: () => {},
    call: async (path) => {
      if (path.endsWith('/AuthStatus')) return encodeMessage(undefined, isAuthEnabled ? 1n : 0n);
      return path.endsWith('/LeaseLeases') ? listLeases() : encodeMessage();
    },
  });
}

const failing = () => Promise.reject(new Error('14 UNAVAILABLE: connection refused'));
const slow = () => setTimeout(20, encodeMessage(undefined, encodeMessage(7n)));

it('fails with the search for Patroni only if authentication is enabled', async () => {
  await expect(readApplications(connection, version, member(true, failing))).rejects.toThrow('refused');
  const { isAuthEnabled, patroni } = await readApplications(connection, version, member(false, failing));
  expect(isAuthEnabled).toBe(false);
  expect(patroni.problem).toContain('refused');
});

it('completes a search that outlasts the deadline of one request, unless the caller limits it', async () => {
  expect((await readApplications(connection, version, member(true, slow))).patroni.problem).toBeNull();
  expect((await readApplications(connection, version, member(true, slow), 1)).patroni.problem).toContain(
    'takes more than',
  );
});
