/** The commands that come before `adopt take`. The hosts run the agent from this checkout. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { LabHost } from '../lab/host.js';
import type { Lab } from '../lab/lab.js';
import { runDir } from '../lab/paths.js';
import { buildSmallDeb } from '../lab/small-deb.js';
import * as ssh from '../lab/ssh.js';
import { connectionOptions, type EtcdClientConfig } from './layout.js';

export const topologyFile = join(runDir, 'cluster.yaml');

/** Pass this to `hostSuite` as `prepare`, so that `coordinator install` finds no agent. */
export function withoutAgent(host: LabHost): void {
  rmSync(host.path('/usr/bin/etcd-agent'), { force: true });
}

/** The connection options for `coordinator adopt`. */
export function adoptOptions(client: EtcdClientConfig): string[] {
  if (client.login === undefined) return connectionOptions(client);
  const file = join(runDir, 'password');
  writeFileSync(file, client.login.password, { mode: 0o600 });
  return [...connectionOptions(client), `--user=${client.login.user}`, `--password-file=${file}`];
}

/** Runs `adopt inspect --write` and `init`, and gives the operator ssh access to the hosts. */
export async function inspectAndInit(lab: Lab, admin: EtcdClientConfig): Promise<void> {
  const inspected = await lab.coordinator([
    'adopt',
    'inspect',
    ...adoptOptions(admin),
    '--write',
    topologyFile,
  ]);
  expect([0, 3], inspected.stderr).toContain(inspected.code);
  const initialized = await lab.coordinator(['init', '-f', topologyFile]);
  expect(initialized.code, initialized.stderr).toBe(0);
  await ssh.allowRootLogin(lab.hosts);
}

/** Runs `install` on the named nodes, or on all of them. */
export async function installAgents(lab: Lab, ...nodes: string[]): Promise<void> {
  const options = ['--package', await buildSmallDeb('0.1.0'), '--ssh-config', ssh.sshConfig];
  const { code, stdout, stderr } = await lab.coordinator(['install', ...nodes, ...options]);
  expect(code, stdout + stderr).toBe(0);
}
