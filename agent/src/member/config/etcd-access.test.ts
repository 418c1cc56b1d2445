import { expect, it } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import { etcdFilePermissions } from './etcd-access.js';

const permissions = (etcdUser: string, kind = 'account') =>
  etcdFilePermissions({
    config: { etcdUser },
    accounts: { lookupAccount: async () => ({ kind, uid: 990, gid: 991 }) },
  } as unknown as AgentHost);

it("only etcd's group can read the keys, and only root can change the files", async () => {
  const owner = { uid: 0, gid: 991 };
  expect(await permissions('etcd')).toMatchObject({
    public: { mode: 0o644, owner },
    secret: { mode: 0o640, owner },
  });
});

it("the keys are private if etcd runs as the agent's user", async () => {
  expect((await permissions('')).secret).toEqual({ mode: 0o600 });
});

it('a missing account is an error', async () => {
  await expect(permissions('etcd', 'missing')).rejects.toThrow('does not exist');
});
