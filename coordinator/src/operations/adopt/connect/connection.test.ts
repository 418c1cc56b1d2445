import { inspect } from 'node:util';
import { expect, it } from 'vitest';
import type { Failure } from '../../../base/failure.js';
import { type ForeignClusterOptions, resolveForeignConnection } from './connection.js';

it('--endpoints overrides ETCDCTL_ENDPOINTS, and the endpoints are normalized and deduplicated', async () => {
  const env = { ETCDCTL_ENDPOINTS: 'http://other:1' };
  const { endpoints } = await resolveForeignConnection(
    { endpoints: 'A:2379, https://[::1]:443/,http://a:2379' },
    env,
    undefined,
  );
  expect(endpoints).toEqual(['http://a:2379', 'https://[::1]:443']);
});

it.each([
  [{ ETCDCTL_USER: 'ann:hunter2:x' }, 'hunter2:x'],
  [{ ETCDCTL_USER: 'ann', ETCDCTL_PASSWORD: 'hunter2' }, 'hunter2'],
  [{ ETCDCTL_USER: 'ann' }, 'hunter2 typed'],
])(
  'with the environment %j, the password is read but never appears in the serialized connection',
  async (env, password) => {
    const connection = await resolveForeignConnection({ endpoints: 'a:1' }, env, async () => 'hunter2 typed');
    expect([connection.login?.name, connection.login?.password()]).toEqual(['ann', password]);
    expect(inspect(connection) + JSON.stringify(connection)).not.toContain('hunter2');
  },
);

it.each<ForeignClusterOptions>([
  { endpoints: '' },
  { endpoints: 'a' },
  { endpoints: 'unix://a:1' },
  { endpoints: 'http://a:99999' },
  { endpoints: 'http://ann:hunter2@a:1' },
  { user: 'ann:hunter2' },
  { user: 'ann', password: 'hunter2' },
  { user: 'ann' },
  { cert: import.meta.filename },
  { cacert: import.meta.filename },
  { cacert: '/nonexistent' },
])('the connection options %j are a usage error that reveals no password', async (options) => {
  const { parts } = (await resolveForeignConnection({ endpoints: 'a:1', ...options }, {}, undefined).catch(
    (error) => error,
  )) as Failure;
  expect(parts.exit).toBe('usage');
  expect(JSON.stringify(parts)).not.toContain('hunter2');
});
