import { execFileSync, spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { expect, it, vi } from 'vitest';
import * as sudo from '../../base/sudo.js';
import { certifiedCluster } from '../../testing/certified-cluster.js';
import { envHandler, noProxyCommands } from './env-command.js';

it.each([
  [{}, ',10.0.0.1'],
  [{ no_proxy: 'a.example' }, 'a.example,10.0.0.1'],
  [{ NO_PROXY: 'b.example', no_proxy: 'a.example' }, 'b.example,10.0.0.1'],
])('env adds the endpoints to NO_PROXY, even under set -u: %j', (env, expected) => {
  const script = [...noProxyCommands('10.0.0.1'), 'echo "$NO_PROXY"'].join('\n');
  expect(execFileSync('/bin/sh', ['-euc', script], { env, encoding: 'utf8' })).toBe(`${expected}\n`);
});

it('under sudo, the output warns a shell that cannot read the key, and names sudo -s', async () => {
  const { context, state } = await certifiedCluster();
  vi.spyOn(sudo, 'sudoUser').mockReturnValue('ann');
  const { table = '' } = await envHandler(context);
  const evaluate = () => spawnSync('/bin/sh', ['-euc', table], { encoding: 'utf8' });
  expect(evaluate()).toMatchObject({ status: 0, stderr: '' });
  const key = state.file('admin', 'etcd-client-key.pem');
  // Root can read any file that exists.
  rmSync(key);
  expect(evaluate()).toMatchObject({
    status: 0,
    stderr: expect.stringContaining(`only root can read ${key}; run sudo -s`),
  });
});
