/** Members whose data conflicts, so that an operator must choose which to keep. */
import type { DecisionEvidence } from '../schemas/member/healing.js';
import { shellQuote } from '../text/shell-quote.js';
import { type Action, type Actions, commandAction, conditional, taskAction } from './action.js';
import { type ActionContext, type CatalogEntry, forEachNode, replaceMembers } from './catalog-entry.js';

const inconsistentReads = 'Clients can read different values from different members';

export const dataConflicts = {
  writesLost: {
    cause:
      'this member committed entries that the cluster lacks, which may be client writes, probably because a member was started with --force-new-cluster or a disk was rolled back',
    actions: chooseHistory,
  },
  logForked: {
    cause:
      "this member's raft log has forked from the cluster's, probably because of --force-new-cluster; the cluster has every client write",
    actions: (context) => [replaceMembers(context)],
  },
  dataDisputed: {
    cause:
      'the members have different data, and the agents cannot tell which is correct, so they replace no member',
    consequence: inconsistentReads,
    actions(context) {
      const [largest = [], ...others] = disputeSides(context.evidence);
      return [keepSide(largest, context), ...others.map((side) => keepSide(side, context))];
    },
  },
  membersDiverged: {
    cause:
      'the members have different keys, and a member that restarted during a NOSPACE alarm may be the only correct one',
    consequence: inconsistentReads,
    actions: ({ coordinator }) => [
      taskAction(
        [],
        'save the data of the one member that differs, and replace it',
        `${coordinator} snapshot save FILE --from NODE && ${coordinator} member replace NODE`,
      ),
      conditional(
        'afterward, if its data was the correct one',
        commandAction(`${coordinator} restore FILE`, 'later writes are lost'),
      ),
    ],
  },
} satisfies Record<string, CatalogEntry>;

function chooseHistory(context: ActionContext): Actions {
  const { coordinator, nodes, dataDirs, hasQuorum } = context;
  const copies = nodes.map((node, at) => `${dataDirs[at]} from ${node} to ./${node}-data`);
  const sources = nodes.map((node) => `--data-dir ${node}-data`).join(' ');
  const replace = forEachNode(context, 'member replace');
  return [
    taskAction(
      [],
      `save the data first, which changes nothing: copy ${copies.join(' and ')}, following symlinks, then run`,
      `${coordinator} snapshot save salvaged.db ${sources}`,
    ),
    conditional(
      'to continue without those writes afterward',
      hasQuorum
        ? commandAction(replace, "keeps the cluster's data; salvaged.db still has the member's keys")
        : taskAction([], 'start the other members, then run', replace),
    ),
    conditional(
      'to keep those writes instead',
      commandAction(
        `${coordinator} restore salvaged.db`,
        'discards everything that the cluster has written since the fork',
      ),
    ),
  ];
}

/** Returns the groups of nodes that have the same data, largest first. */
export function disputeSides(evidence: DecisionEvidence): string[][] {
  return Object.entries(evidence)
    .filter(([name]) => /^side\d+$/.test(name))
    .map(([, nodes]) => names(nodes));
}

function keepSide(side: readonly string[], { coordinator, evidence }: ActionContext): Action {
  const canReplace = evidence.canReplace === true;
  // `member move-leader` refuses during a CORRUPT alarm. The alarm also blocks writes, so a restore loses none.
  const isAlarmed = evidence.corruptAlarm === true;
  // A member that has returned since the comparison may have either side's data.
  const others = [...disputeSides(evidence).flat(), ...names(evidence.notCompared)].filter(
    (node) => !side.includes(node),
  );
  const commands =
    canReplace && !isAlarmed ? replaceOthers(side, others) : restoreFrom(side, names(evidence.unreachable));
  return conditional(
    `to keep the data of ${side.join(' and ')}`,
    commandAction(
      commands.map((command) => `${coordinator} ${command}`).join(' && '),
      canReplace || isAlarmed ? undefined : 'stop the clients first: later writes are lost',
    ),
  );
}

/**
 * A new member copies the leader, so leadership moves first. The largest side is replaced first, or it could outvote the
 * chosen member halfway through.
 */
function replaceOthers([kept = '']: readonly string[], others: readonly string[]): string[] {
  return [
    `member move-leader ${shellQuote(kept)}`,
    ...others.map((node) => `member replace ${shellQuote(node)}`),
  ];
}

function restoreFrom([kept = '']: readonly string[], unreachable: readonly string[]): string[] {
  const file = shellQuote(`keep-${kept}.db`);
  const without = unreachable.length === 0 ? '' : ` --without ${unreachable.map(shellQuote).join(' ')}`;
  return [`snapshot save ${file} --from ${shellQuote(kept)}`, `restore ${file}${without}`];
}

function names(list: DecisionEvidence[string] | undefined): string[] {
  return typeof list === 'string' && list !== '' ? list.split(' ') : [];
}
