import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { noProxyCommands } from './env-command.js';

it.each([
  [{}, ',10.0.0.1'],
  [{ no_proxy: 'a.example' }, 'a.example,10.0.0.1'],
  [{ NO_PROXY: 'b.example', no_proxy: 'a.example' }, 'b.example,10.0.0.1'],
])('env adds the endpoints to NO_PROXY, even under set -u: %j', (env, expected) => {
  const script = [...noProxyCommands('10.0.0.1'), 'echo "$NO_PROXY"'].join('\n');
  expect(execFileSync('/bin/sh', ['-euc', script], { env, encoding: 'utf8' })).toBe(`${expected}\n`);
});
