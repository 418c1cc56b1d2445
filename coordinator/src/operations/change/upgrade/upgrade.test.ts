import { parseEtcdVersion } from '@etcd-agent/etcd';
import { expect, onTestFinished, test, vi } from 'vitest';
import { readClusterRecord } from '../../../cluster/record/open-cluster.js';
import * as authority from '../../../store/ca/authority.js';
import { bootstrappedTestCluster, fakeConnections, fakeLink } from '../../../testing/fake-agents.js';
import { upgradeChange } from './upgrade.js';

const upgraded = { kind: 'answering', version: '3.6.18' };

test.each([
  ['misses a status request', '3.6.18', { kind: 'unreachable', why: 'deadline' }],
  ['reports an older version', '3.5.37', { kind: 'answering', version: '3.5.37' }],
])('if a member %s at the end of an upgrade, etcd %s is recorded', async (_, etcdVersion, last) => {
  const { cluster } = await bootstrappedTestCluster();
  const credentials = vi.spyOn(authority, 'readAdminCredentials').mockResolvedValue({} as never);
  onTestFinished(() => credentials.mockRestore());
  const links = [upgraded, upgraded, last].map((etcd, at) =>
    fakeLink(cluster.nodeAddresses[at]!, { 'node.observe': () => ({ etcd }) as never }),
  );
  await upgradeChange({ stateDir: cluster.state.path } as never, {} as never).execute(
    { members: [], steps: [{ kind: 'record' }], warnings: [] },
    { connections: fakeConnections(links), target: { version: parseEtcdVersion('3.6.18') } } as never,
    { step: (_name: string, act: () => unknown) => act() } as never,
  );
  expect(await readClusterRecord(cluster.state)).toMatchObject({ etcdVersion });
});
