/** Refuses a restore that would harm the applications of a working cluster. Without a quorum, there is no such refusal. */
import { kubernetes } from '@etcd-agent/etcd';
import { refuseHarm, type Warning } from '../../../../base/advice/warning.js';
import { patronictlCommand, patronictlHint } from '../../../../cluster/patroni/plan/patronictl.js';
import type { LockReport } from '../../locks/plan/lock-report.js';
import { watchingClientsText } from './revisions.js';

export interface Risk {
  readonly what: string;
  readonly next: string;
}

/** The clients that are using the cluster. A client whose query has failed is omitted. */
export interface RunningClients {
  readonly isControllerManagerRunning: boolean;
  /** The open watches, except one for each Patroni member, which reloads its keys when it reconnects. */
  readonly watches: number;
  /** The printable `clusterdata` keys of the Stolon clusters that have a registered keeper. */
  readonly stolon: readonly string[];
}

/** Names every risk at once, because `--force` accepts them all. */
export function refuseRisks(what: string, risks: readonly Risk[], force: boolean): Warning[] {
  if (risks.length === 0) return [];
  return [
    refuseHarm(
      {
        what: force ? '--force accepts these risks:' : what,
        where: risks.map((risk) => risk.what),
        next: [...new Set(risks.map(({ next }) => next)), 'then run the command again'].join('\n'),
      },
      { flag: '--force', isGiven: force, effect: 'accepts these risks' },
    ),
  ];
}

/** @param goesBack whether the restore reuses revisions that clients have seen */
export function runningClientRisks(
  clients: RunningClients | undefined,
  locks: LockReport,
  goesBack: boolean,
): Risk[] {
  if (clients === undefined) return [];
  const risks: Risk[] = [];
  if (clients.isControllerManagerRunning)
    risks.push({
      what: 'the Kubernetes controller manager is running, and its garbage collector can delete restored objects',
      next: kubernetes.stopControllersAdvice,
    });
  if (goesBack && clients.watches > 0)
    risks.push({
      what: `clients have ${clients.watches === 1 ? 'a watch' : `${clients.watches} watches`} open, and would miss writes after the revision has moved backward`,
      next: `stop ${watchingClientsText}`,
    });
  for (const key of clients.stolon)
    risks.push({
      what: `Stolon is running, and can promote a standby if ${key} changes`,
      next: "stop Stolon's sentinels, keepers and proxies",
    });
  for (const { prefix, mode, currentLeader } of locks.patroni)
    if (mode === 'unlock' && currentLeader !== null)
      risks.push({
        what: `Patroni cluster ${prefix} has no valid config key, so the restore cannot pause it, and it can promote a replica`,
        next: `${patronictlCommand('pause --wait', prefix)}\n${patronictlHint}`,
      });
  return risks;
}
