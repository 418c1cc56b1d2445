/**
 * Name resolution that a test controls. In a private mount namespace, two files of the test cover /etc/hosts and
 * /etc/nsswitch.conf, so the machine's own files are untouched and no DNS server is queried.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createWorkspace } from '../../support/workspace.js';

const hostsVariable = 'ETCD_AGENT_TEST_HOSTS_FILE';
const localhost = '127.0.0.1 localhost\n';

export function hasPrivateHostsFile(): boolean {
  return process.env[hostsVariable] !== undefined;
}

/** Runs this program again in such a namespace and returns its exit code. Requires root. */
export function rerunWithPrivateHostsFile(): number {
  const dir = createWorkspace('names');
  const hosts = join(dir, 'hosts');
  const nsswitch = join(dir, 'nsswitch.conf');
  writeFileSync(hosts, localhost);
  writeFileSync(nsswitch, readFileSync('/etc/nsswitch.conf', 'utf8').replace(/^hosts:.*/m, 'hosts: files'));
  const script =
    'mount --bind "$1" /etc/hosts && mount --bind "$2" /etc/nsswitch.conf && shift 2 && exec "$@"';
  const program = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const { status } = spawnSync(
    'unshare',
    ['--mount', 'sh', '-c', script, 'sh', hosts, nsswitch, ...program],
    {
      stdio: 'inherit',
      env: { ...process.env, [hostsVariable]: hosts },
    },
  );
  rmSync(dir, { recursive: true });
  return status ?? 1;
}

export function privateHostsFile(): { publish(names: readonly string[]): void } {
  const file = process.env[hostsVariable];
  if (file === undefined) throw new Error('a DNS outage requires the mount namespace of npm run test:pairs');
  return {
    publish: (names) => writeFileSync(file, localhost + names.map((name) => `127.0.0.1 ${name}\n`).join('')),
  };
}
