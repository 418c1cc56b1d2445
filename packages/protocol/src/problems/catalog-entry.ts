/** Defines an entry of the catalog of problems that agents report, and the steps that several entries share. */
import type { DecisionEvidence } from '../schemas/member/healing.js';
import { shellQuote } from '../text/shell-quote.js';
import { type Action, type Actions, commandAction, conditional, taskAction } from './action.js';

export interface CatalogEntry {
  readonly cause: string;
  /** The consequence while the member still serves. Otherwise, it is `ClusterContext.outage`. */
  readonly consequence?: string;
  /** Omits the end of the agent's reason, which has advice or repeats the state of the cluster. */
  readonly isBrief?: true;
  readonly actions: (context: ActionContext) => Actions;
}

export interface ClusterContext {
  /** The prefix of coordinator commands, which may include `--state`. */
  readonly coordinator: string;
  /** The command that applies the topology file. */
  readonly apply: string;
  readonly hasQuorum: boolean;
  /** What a member's failure means for clients. */
  readonly outage: string;
  /** Whether the topology sets `etcd.install`. */
  readonly canInstall?: boolean;
  /** The remedy for lost data, if too few other members have data to repair it. */
  readonly recovery?: Action | undefined;
  /** The rolled-back members to start if the operator does not want a recovery. A single host cannot know them. */
  readonly releasable?: readonly string[];
}

export interface ActionContext extends ClusterContext {
  readonly nodes: readonly string[];
  /** The first node, and the others for which `dataDir` and the commands in `evidence` are the same. */
  readonly hosts: readonly string[];
  /** The data directory of `hosts`. `dataDir` is `path`, quoted for the shell. */
  readonly path: string;
  readonly dataDir: string;
  /** One for each of `nodes`. */
  readonly dataDirs: readonly string[];
  readonly ports: readonly number[];
  readonly evidence: DecisionEvidence;
  /** The cause of the agent's wait. */
  readonly blocker: string | undefined;
  readonly healing: HealingState;
}

export type HealingState = 'on' | 'paused' | 'watch';

/** Returns the command line that runs a subcommand once for each node. */
export function forEachNode({ coordinator, nodes }: ActionContext, subcommand: string): string {
  return nodes.map((node) => `${coordinator} ${subcommand} ${node}`).join(' && ');
}

export function replaceMembers(context: ActionContext): Action {
  return commandAction(
    forEachNode(context, 'member replace'),
    "moves the member's data aside, and copies the others'",
  );
}

export function resumeHealing({ coordinator }: Pick<ClusterContext, 'coordinator'>): Action {
  return commandAction(`${coordinator} heal resume`, 'healing is paused');
}

export function editTopology({ apply }: Pick<ClusterContext, 'apply'>, change: string): Action {
  return taskAction([], `${change} in the topology, then run`, apply);
}

export function acceptDisk(context: ActionContext): Action {
  return conditional('if the disk was replaced', commandAction(forEachNode(context, 'node accept-disk')));
}

/** Makes the files on the previous disk visible again. The problem's detail names that disk. */
export function restorePreviousDisk({ hosts, dataDir, evidence: { mountPoint } }: ActionContext): Action {
  return mountPoint === undefined
    ? taskAction(hosts, 'put the previous disk or directory back in its place', `findmnt -T ${dataDir}`)
    : taskAction(
        hosts,
        'uncover the previous files: remove the new mount from /etc/fstab, and run',
        `umount ${shellQuote(String(mountPoint))}`,
      );
}

/** For advice that may need the log of an earlier boot. By default, EL keeps its journal only in memory. */
export const erasedJournalHint = 'see /var/log/messages if a reboot has erased the journal';

/** Hosts without systemd report their own log command. */
export function fixLoggedError({ hosts, evidence }: Pick<ActionContext, 'hosts' | 'evidence'>): Action {
  return taskAction(
    hosts,
    'fix the error in the etcd log',
    String(evidence.log ?? 'journalctl -u etcd -n 50'),
  );
}

export function freeDiskSpace(context: ActionContext): Actions {
  const { hosts, dataDir, evidence, blocker } = context;
  const path = `${dataDir}${evidence.disk === 'WAL' ? '/member/wal/' : ''}`;
  return blocker === 'noInodes'
    ? [taskAction(hosts, 'delete unneeded files, however small, but no etcd data', `df -i ${path}`)]
    : [
        taskAction(
          hosts,
          'free up disk space without deleting etcd data',
          `df -h ${path}; du -h -d 2 ${path}`,
        ),
      ];
}

export function freeMemory(hosts: readonly string[]): Action {
  return taskAction(
    hosts,
    "free up or add memory, or raise etcd's limit",
    'systemctl show etcd -p MemoryMax; ps -eo rss,pid,comm --sort=-rss | head',
  );
}
