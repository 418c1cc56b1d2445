import * as platform from '@etcd-agent/platform';
import { afterEach, expect, test, vi } from 'vitest';
import { bareHost } from '../../adopt/testing/layouts.js';
import { testIdentity } from '../../certificates/testing/test-pki.js';
import * as peerLinks from '../../rpc/peer-links.js';
import * as service from '../observe-service.js';
import { requestDrain } from './local-agent.js';

afterEach(() => vi.restoreAllMocks());

const nodes = [
  'is not enrolled',
  'is enrolled',
  'has left the topology',
  'was removed by an operator',
] as const;

/** The agent of a removed member reports `noMember`. If its etcd still runs, it has PID 7. */
async function drain(node: (typeof nodes)[number], processes: Record<number, string>) {
  const { host, spec } = bareHost();
  const isRemoved = node === 'was removed by an operator';
  if (node !== 'is not enrolled') await host.store.saveIdentity(testIdentity);
  if (node === 'has left the topology') await host.store.saveSpec({ ...spec, unwanted: [spec.node] });
  if (isRemoved) await host.store.saveSpec(spec);
  vi.spyOn(service, 'observeService').mockResolvedValue(
    isRemoved ? { kind: 'active', pid: 7 } : { kind: 'inactive' },
  );
  const agent = { call: async () => ({ kind: 'noMember' }), close() {} };
  vi.spyOn(peerLinks, 'connectToOwnAgent').mockResolvedValue(agent as never);
  const running = Object.entries(processes).map(([pid, line]) => ({
    pid: Number(pid),
    argv: line.split(' '),
  }));
  vi.spyOn(platform, 'runningPrograms').mockImplementation(
    async (name) => running.filter(({ argv }) => name.test(argv[0]!)) as never,
  );
  const config = { ...host.config, serviceManager: 'process' } as const;
  return requestDrain(config, { forMs: 60_000, allowsDowntime: true }, () => {});
}

test.each(nodes)('a host that %s may not go down while it runs an unmanaged etcd', async (node) => {
  for (const command of ['etcd', 'etcd3 --name a', 'etcd-v3.5.16 --config-file etcd.yml'])
    expect(await drain(node, { 9: command })).toMatchObject({
      kind: 'blocked',
      reason: expect.stringContaining('PID 9'),
      next: expect.stringContaining('adopt'),
      isFinal: true,
    });
});

test.each(nodes)('a host that %s may go down if it runs no etcd server', async (node) => {
  const others = { 9: 'etcd grpc-proxy start', 10: 'etcdctl watch a', 11: 'etcd-agent run' };
  expect(await drain(node, others)).toMatchObject({ kind: 'noMember' });
});

test("a removed member's own etcd does not keep its host up", async () => {
  expect(await drain('was removed by an operator', { 7: 'etcd' })).toMatchObject({ kind: 'noMember' });
});
