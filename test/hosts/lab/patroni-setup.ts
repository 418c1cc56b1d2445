/** Starts a Patroni cluster with the commands of docs/guides/patroni.md. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { ManualPage } from '../../support/manual/page.js';
import type { LabHost } from './host.js';
import type { Lab } from './lab.js';
import { runDir } from './paths.js';
import type { PatroniHosts } from './patroni-hosts.js';
import { replayShellBlock } from './replay.js';

/** Disables `failsafe_mode`, which would hide an etcd outage. */
export async function setUpWithoutFailsafe(lab: Lab, database: PatroniHosts): Promise<void> {
  const out = join(runDir, 'db1');
  const { stdout } = await lab.expect(0, 'certs', 'client', 'db1', '--for', 'patroni', '--out', out);
  for (const host of database.hosts) {
    cpSync(out, host.path('/root/db1'), { recursive: true });
    host.write('/root/db1.yml', stdout);
    await replayShellBlock(host, patroniSetup(host).replace('failsafe_mode: true', 'failsafe_mode: false'));
    await database.waitForLog(host, /INFO: no action/);
  }
}

/** Returns the guide's commands for a database host that has the packages and the certificate. */
export function patroniSetup({ address }: LabHost): string {
  const values = { '10.0.0.2': address, '10.0.0.0': address.replace(/\d+$/, '0') };
  const guide = new ManualPage('docs/guides/patroni.md', { values });
  return ['address=', 'systemctl enable --now patroni', 'rm -rf db1 db1.yml']
    .map((command) => guide.step(command).text)
    .join('');
}
