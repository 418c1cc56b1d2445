/**
 * Runs units that depend on etcd on every host, so that every host test checks that the agent leaves them running. They
 * are not enabled, because they would start etcd at boot.
 */
import { pollUntil } from './commands.js';
import type { LabHost } from './host.js';

const dependencies = {
  'lab-bound.service': 'BindsTo=etcd.service\nAfter=etcd.service',
  'lab-indirect.service': 'PartOf=lab-bound.service',
  'lab-requires.service': 'Requires=etcd.service\nAfter=etcd.service',
};
export const dependentUnitNames = Object.keys(dependencies);
/** Keeps the units loaded while they are stopped, as enabling them would. */
const anchor = 'lab-anchor.target';

export function installDependents(host: LabHost): void {
  const directory = '/usr/local/lib/systemd/system';
  for (const [name, lines] of Object.entries(dependencies))
    host.write(`${directory}/${name}`, `[Unit]\n${lines}\n[Service]\nExecStart=/bin/sleep infinity\n`);
  host.write(`${directory}/${anchor}`, `[Unit]\nBefore=${dependentUnitNames.join(' ')}\n`);
}

/** Starts the units if etcd is running. */
export async function startDependents(host: LabHost): Promise<void> {
  if (host.expectsDependents || !(await areActive(host, 'etcd'))) return;
  const { code } = await host.run(
    'systemctl',
    'start',
    '--job-mode=ignore-dependencies',
    anchor,
    ...dependentUnitNames,
  );
  host.expectsDependents = code === 0;
}

/** Waits for the units, unless the test has stopped them itself or has left etcd or the agent down. */
export async function expectDependents(host: LabHost): Promise<void> {
  await pollUntil(`the units that depend on etcd run on ${host.name}`, 90_000, async () => {
    if (!host.expectsDependents || (await areActive(host, ...dependentUnitNames))) return { value: true };
    if (!(await areActive(host, 'etcd', 'etcd-agent'))) return { value: false };
    return { notYet: (await host.run('journalctl', '-n', '30', '_PID=1')).stdout };
  });
}

async function areActive(host: LabHost, ...units: string[]): Promise<boolean> {
  if (!host.isRunning) return false;
  const { stdout } = await host.run('systemctl', 'is-active', ...units);
  return stdout === 'active\n'.repeat(units.length);
}
