/** Starts a Patroni cluster with the commands of docs/guides/patroni.md. */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { LabHost } from './host.js';
import type { Lab } from './lab.js';
import { checkoutDir, runDir } from './paths.js';
import type { PatroniHosts } from './patroni-hosts.js';
import { replayShellBlock } from './replay.js';

export async function setUpWithoutFailsafe(lab: Lab, database: PatroniHosts): Promise<void> {
  const out = join(runDir, 'db1');
  const { stdout } = await lab.expect(0, 'certs', 'client', 'db1', '--for', 'patroni', '--out', out);
  for (const host of database.hosts) {
    cpSync(out, host.path('/root/db1'), { recursive: true });
    host.write('/root/db1.yml', stdout);
    await replayShellBlock(host, patroniSetup(host));
    await database.waitForLog(host, /INFO: no action/);
  }
}

/** Returns the guide's commands for a database host, without `failsafe_mode`, which would hide an etcd outage. */
function patroniSetup({ address }: LabHost): string {
  const guide = readFileSync(join(checkoutDir, 'docs/guides/patroni.md'), 'utf8');
  const commands = /^address=[\s\S]*?(?=^```$)/m.exec(guide)?.[0] ?? '';
  return commands
    .replace('10.0.0.2', address)
    .replace('10.0.0.0', address.replace(/\d+$/, '0'))
    .replace('failsafe_mode: true', 'failsafe_mode: false');
}
