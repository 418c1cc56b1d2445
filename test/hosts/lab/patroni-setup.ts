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
function patroniSetup({ address }: LabHost): string {
  const values = { '10.0.0.2': address, '10.0.0.0': address.replace(/\d+$/, '0') };
  const guide = new ManualPage('docs/guides/patroni.md', { values });
  return ['address=', 'systemctl enable --now patroni', 'rm -rf db1 db1.yml']
    .map((command) => guide.step(command).text)
    .join('');
}

/** Follows the guide's first section from the coordinator's host, and starts the writes. `edit` runs before the files are copied. */
export async function setUpFromGuide(
  operator: LabHost,
  database: PatroniHosts,
  edit = 'true',
): Promise<void> {
  const guide = new ManualPage('docs/guides/patroni.md');
  const run = (host: LabHost, block: string) =>
    replayShellBlock(host, block.replaceAll('db1', database.scope));
  const addresses = database.hosts.map(({ address }) => address).join(' ');
  await run(operator, guide.step('coordinator certs client').text);
  await run(operator, edit);
  await run(operator, guide.step('scp -r').text.replace('10.0.0.2 10.0.0.4', addresses));
  for (const host of database.hosts) {
    await run(host, patroniSetup(host));
    await database.waitForLog(host, /INFO: no action/);
  }
  await database.startWrites();
}

/** Edits the installation guide's commands, so that Debian's Patroni runs on an open cluster as with 0.6.0. */
export function withoutAuthentication(block: string): string {
  return block.replace(/^coordinator apply /m, "sed -i '/^authentication:/d' cluster.yaml\n$&");
}
