/** What operators do by hand on a host. The hosts are real, so the command of each task is run as printed. */
import { pollUntilMatches } from '../../../hosts/lab/commands.js';
import type { Lab } from '../../../hosts/lab/lab.js';
import type { Repair } from '../follower.js';
import { degraded, type Incident, type Site } from '../incident.js';

export interface LabSite extends Site {
  readonly lab: Lab;
}

/** They run in order on one lab. */
export const systemdIncidents: readonly Omit<Incident<LabSite>, 'open'>[] = [
  {
    name: 'systemctl-stop-agent',
    expected: degraded('agentDown', 'etcd0'),
    stage: typeOn('etcd0', 'systemctl stop etcd-agent'),
  },
  {
    name: 'systemctl-stop-etcd',
    expected: degraded('etcdStopped', 'etcd1'),
    stage: typeOn('etcd1', 'systemctl stop etcd'),
  },
  {
    name: 'systemctl-mask-etcd',
    expected: degraded('etcdMasked', 'etcd2'),
    stage: typeOn('etcd2', 'systemctl mask --now etcd'),
  },
  {
    name: 'systemctl-stop-both',
    expected: degraded('hostDown', 'etcd0'),
    stage: typeOn('etcd0', 'systemctl stop etcd-agent etcd'),
  },
  {
    // An offline defragmentation as root has this effect.
    name: 'database-owned-by-root',
    expected: degraded('dataDirForbidden', 'etcd1'),
    async stage({ lab }) {
      const host = lab.host('etcd1');
      await host.sh(
        'chown root: /var/lib/etcd/default.etcd/member/snap/db && systemctl restart --no-block etcd',
      );
      const warnings = () => host.sh('journalctl -u etcd-agent -p warning -o cat');
      await pollUntilMatches(/"problem":"dataDirForbidden"/, warnings);
      return [{ hosts: ['etcd1'], task: 'chown', perform: ({ command }) => host.sh(command!) }];
    },
  },
];

function typeOn(name: 'etcd0' | 'etcd1' | 'etcd2', line: string) {
  return async ({ lab }: LabSite): Promise<Repair[]> => {
    const host = lab.host(name);
    await host.sh(line);
    const pasteTask = (): Repair => ({
      hosts: [name],
      task: 'systemctl',
      perform: ({ command }) => host.sh(command!),
    });
    // The agent and etcd may each need a task.
    return [pasteTask(), pasteTask()];
  };
}
