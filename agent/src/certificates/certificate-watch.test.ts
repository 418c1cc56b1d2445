import { createAuthority } from '@etcd-agent/pki';
import { expect, test } from 'vitest';
import type { AgentHost } from '../host/agent-host.js';
import type { EventLog } from '../host/state/events.js';
import { CertificateWatch } from './certificate-watch.js';

test('records one event per certificate at each expiry threshold', async () => {
  const issuedAt = new Date('2026-01-01T00:00:00Z');
  const key = { algo: 'ecdsa', size: 256 } as const;
  const subject = { CN: 'a node', names: [] };
  const { certificate } = await createAuthority({ subject, key, expiry: '2400h', now: issuedAt });
  let day = 0;
  const host = {
    clock: { now: () => new Date(issuedAt.getTime() + day * 24 * 3_600_000) },
    store: {
      retirement: async () => undefined,
      identity: async () => ({ certificate, agentCa: certificate }),
    },
    paths: { certificatesDir: '/none' },
    files: { exists: async () => false, read: async () => undefined, readText: async () => undefined },
  } as unknown as AgentHost;
  const events: string[] = [];
  const record = async (_kind: string, _rule: string, message: string) => void events.push(message);
  const watch = new CertificateWatch(host, { record } as unknown as EventLog);
  for (day of [0, 70, 76, 77, 90, 101, 102]) await watch.poll();
  const of = (name: string) => events.filter((message) => message.includes(`"${name}"`));
  expect(of('agent')).toEqual([
    expect.stringContaining('expires at 2026-04-10'),
    expect.stringContaining('expires at 2026-04-10'),
    expect.stringContaining('expired at 2026-04-10'),
  ]);
  expect(events).toHaveLength(6);
});
