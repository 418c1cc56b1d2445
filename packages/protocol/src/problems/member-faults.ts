/** Faults of a member's data or process. The agent repairs most of them, unless something prevents it. */
import { moveDataAsideCommand } from '../text/move-aside.js';
import {
  type Action,
  type Actions,
  commandAction,
  conditional,
  hostCommand,
  taskAction,
  waitAction,
} from './action.js';
import {
  type ActionContext,
  acceptDisk,
  type CatalogEntry,
  fixLoggedError,
  replaceMembers,
  restorePreviousDisk,
  resumeHealing,
} from './catalog-entry.js';

const manualStart = 'systemctl start --no-block etcd';
const wrongKeys = 'Keys may be wrong or missing on this member';

/** A member with one of these faults cannot help to form a quorum. */
export const dataFaults = {
  memberJoining: {
    cause: 'the member is being replaced or added',
    consequence: 'The member already serves',
    actions: (context) => [
      blockedRepair(context) ?? waitAction('the member votes as soon as it has caught up'),
    ],
  },
  restoredByHand: {
    cause: 'the data was replaced by hand, probably with etcdutl snapshot restore',
    isBrief: true,
    actions: ({ coordinator, recovery, ...context }) => [
      recovery === undefined
        ? moveDataAside(context)
        : commandAction(
            `${coordinator} restore FILE`,
            'FILE is your snapshot; asks before it moves this data aside',
          ),
    ],
  },
  foreignData: {
    cause: 'the data directory contains data from another cluster or member',
    isBrief: true,
    actions: (context) => [context.recovery ?? moveDataAside(context)],
  },
  dataMissing: { cause: "the member's data is gone", isBrief: true, actions: repairMissingData },
  dataDamaged: {
    cause: "the member's database or WAL is damaged",
    consequence: wrongKeys,
    isBrief: true,
    actions: (context) => afterPreviousDisk(context, repair(context, context.evidence.override)),
  },
  diskRolledBack: {
    cause:
      "the member's raft log is behind its last known position; the disk was restored from a VM snapshot or a copy",
    isBrief: true,
    actions: (context) => afterPreviousDisk(context, repairRollback(context)),
  },
  dataOutdated: { cause: "the member's data predates a restore of the cluster", actions: repair },
  dataDiffers: {
    cause: "this member's keys differ from those of the other members",
    consequence: wrongKeys,
    actions: repair,
  },
} satisfies Record<string, CatalogEntry>;

export const memberFaults = {
  missedRestore: {
    cause: 'a restore or recovery has not finished on this node',
    consequence: 'Healing is suspended there',
    isBrief: true,
    actions: ({ coordinator }) => [commandAction(`${coordinator} restore --resume`, 'updates the node')],
  },
  duplicateHost: {
    cause: "another etcd is running with this node's peer URL; two hosts may have the same name",
    actions: () => [
      taskAction([], 'shut down the other host, or run there', 'systemctl disable --now etcd-agent etcd'),
    ],
  },
  damageNotRepaired: {
    cause: 'etcd is running on a damaged database',
    consequence: wrongKeys,
    actions: (context) => [
      requestReplacement(context),
      conditional(
        'if you started it anyway and the keys are correct',
        hostCommand(context.hosts, `rm ${context.dataDir}/member/ignore-damage`),
      ),
    ],
  },
  memberRemoved: {
    cause:
      "this node's member was removed from the member list, by etcdctl or by --force-new-cluster on another host",
    // The agent first checks that the member has no writes that the cluster lacks.
    actions: repair,
  },
  memberListMismatch: {
    cause: "this node's entry in the member list does not match etcd's startup configuration",
    actions: (context) => [requestReplacement(context)],
  },
  memberNotPromoted: {
    cause: 'the member is still a learner',
    actions: (context) => [request(context, replaceMembers(context)) ?? waitAction('the agent promotes it')],
  },
  etcdCrashing: {
    cause: 'etcd keeps exiting shortly after startup',
    // systemd reports an OOM kill only with cgroup v2.
    actions: (context) => [
      fixLoggedError(context),
      conditional(
        'if it was killed without an error',
        taskAction(context.nodes, 'check whether memory ran out', 'journalctl -k | grep -i oom'),
      ),
    ],
  },
  etcdHung: {
    cause: 'etcd is running but not responding',
    actions: (context) =>
      context.healing === 'on' && context.blocker !== 'quorum'
        ? [
            waitAction('the agent restarts etcd, normally within a minute, unless it is only busy'),
            conditional('to restart it now', restart(context)),
          ]
        : [restart(context), conditional('if it hangs again', fixLoggedError(context))],
  },
  etcdStopped: { cause: 'etcd is not running', actions: start },
  filesChanged: {
    cause: "etcd's configuration or TLS files were changed or deleted",
    actions: (context) => [
      request(context, restart(context)) ?? waitAction('the agent restores them within seconds'),
    ],
  },
} satisfies Record<string, CatalogEntry>;

/** @param override the command that starts etcd on the data as it is */
function repair(context: ActionContext, override?: string | number | boolean): Actions {
  const { recovery, blocker, hosts } = context;
  if (recovery !== undefined && override !== undefined) {
    const startAnyway = taskAction(hosts, 'copy the data directory, then run', String(override));
    return [recovery, conditional('to start etcd anyway, possibly with wrong or missing keys', startAnyway)];
  }
  const step = blockedRepair(context) ?? request(context, replaceMembers(context));
  if (step !== undefined) return [step];
  if (blocker === 'notFlapping')
    return [
      conditional('the member keeps failing, so check its disk and memory first', replaceMembers(context)),
    ];
  if (blocker === 'lastCopy')
    return [
      taskAction(
        [],
        'start or reconnect the other agents, to rule out that only this member has some writes',
      ),
      conditional('to replace the member anyway, and keep its data', replaceMembers(context)),
    ];
  return [waitAction('the agent replaces the member, normally within a minute')];
}

/** After a manual stop, the operator may only be moving the data. */
function repairMissingData(context: ActionContext): Actions {
  if (context.blocker !== 'stoppedByHand') return repair(context);
  const startEtcd = conditional('if you put the data back', hostCommand(context.nodes, manualStart));
  if (blockedRepair(context) !== undefined) return [...repair(context), startEtcd];
  return [requestReplacement(context), startEtcd, ...keepStopped(context)];
}

/** Without a quorum, the previous disk may have the only copy of the latest writes. */
function afterPreviousDisk(context: ActionContext, steps: Actions): Actions {
  const { evidence, hasQuorum, recovery, blocker } = context;
  if (evidence.previousDisk === undefined) return steps;
  if (hasQuorum && recovery === undefined)
    return blocker === 'diskBehind' ? [restorePreviousDisk(context), acceptDisk(context)] : steps;
  const alternatives = steps.map((step) =>
    step.condition === null ? conditional('only if the previous disk is lost', step) : step,
  );
  return [restorePreviousDisk(context), ...alternatives];
}

function repairRollback(context: ActionContext): Actions {
  const { releasable, recovery, evidence } = context;
  const hosts = releasable ?? (recovery === undefined ? [] : context.hosts);
  if (hosts.length === 0 || evidence.override === undefined) return repair(context);
  const startAnyway = conditional(
    'to start etcd anyway, and lose the writes that no running member has',
    taskAction(hosts, `copy ${context.dataDir}, then run`, String(evidence.override)),
  );
  const caution =
    releasable === undefined ? 'only on the hosts that coordinator status names' : 'on no other host';
  return [...repair(context), { ...startAnyway, text: `${startAnyway.text}   # ${caution}` }];
}

/** These guards also refuse `member replace`. Another problem has the step that satisfies them. */
const repairPreconditions: Readonly<Record<string, string>> = {
  quorum: 'its agent reaches a quorum of the other members',
  diskBehind: 'its agent reaches a quorum of the other members',
  slowQuorum: 'reads no longer time out',
  forecast: 'every other member is connected or removed',
  nothingInFlight: 'no other member is joining',
  access: 'etcd accepts the agent',
  newCoordinator: 'every node has moved to the new coordinator',
};

function blockedRepair({ recovery, hasQuorum, blocker = '' }: ActionContext): Action | undefined {
  const precondition = repairPreconditions[hasQuorum ? blocker : 'quorum'];
  if (recovery !== undefined || precondition === undefined) return recovery;
  return waitAction(`the member can be repaired once ${precondition}`);
}

/** Returns the operator's step if healing is off. */
function request(context: ActionContext, command: Action): Action | undefined {
  if (context.healing === 'on') return undefined;
  return context.healing === 'paused' ? resumeHealing(context) : command;
}

function requestReplacement(context: ActionContext): Action {
  const replace = replaceMembers(context);
  return blockedRepair(context) ?? request(context, replace) ?? replace;
}

function restart({ coordinator, nodes }: ActionContext): Action {
  return commandAction(`${coordinator} restart ${nodes.join(' ')}`);
}

function start(context: ActionContext): Actions {
  const { nodes, blocker, healing } = context;
  if (blocker === 'otherWork') return [waitAction('the agent starts etcd after its defragmentation')];
  if (blocker === 'askingOthers')
    return [
      waitAction('the agent starts etcd once the other agents respond, or when its wait ends'),
      ...skipWait(context, 'which can lose acknowledged writes if this disk was restored from a copy'),
    ];
  if (blocker === undefined && context.evidence.check === 'unit')
    return [waitAction('systemd starts etcd after these checks, normally within a minute')];
  if (blocker === undefined && context.evidence.check === 'wal')
    return [
      waitAction('the agent starts etcd once it has read the WAL, which etcd must read too'),
      ...skipWait(context, 'which can lose acknowledged writes if this disk was restored from a copy'),
    ];
  if (blocker === undefined && context.evidence.override !== undefined)
    return [
      waitAction('the agent starts etcd after its database check, within a minute'),
      ...skipWait(context, 'which can serve wrong keys if the database is damaged'),
    ];
  if (blocker !== 'stoppedByHand')
    return [
      request(context, restart(context)) ?? waitAction('the agent starts etcd, normally within a minute'),
    ];
  const mayReplace = blockedRepair(context) === undefined && healing !== 'paused';
  return [
    hostCommand(nodes, manualStart),
    ...keepStopped(context),
    ...(mayReplace ? [conditional('to replace the member now', replaceMembers(context))] : []),
  ];
}

function keepStopped({ coordinator, healing }: ActionContext): Action[] {
  const pause = commandAction(`${coordinator} heal pause --for 2h --reason maintenance`);
  return healing === 'on' ? [conditional('to keep etcd stopped', pause)] : [];
}

function skipWait({ hosts, evidence: { override } }: ActionContext, risk: string): Action[] {
  return override === undefined
    ? []
    : [conditional(`to skip the wait, ${risk}`, hostCommand(hosts, String(override)))];
}

function moveDataAside({ hosts, path }: Pick<ActionContext, 'hosts' | 'path'>): Action {
  return hostCommand(hosts, moveDataAsideCommand(path));
}
