/** Advice for members whose data differs although no independent majority shows which side is correct. */
import type { DecisionEvidence } from '@etcd-agent/protocol';
import type { AdviceEntry } from '../advice-entry.js';
import { seeExplain } from '../healing-steps.js';
import { shellQuote } from '../shell-quote.js';
import { coordinator } from '../suggested-commands.js';

export const disputeAdvice: AdviceEntry = {
  cause:
    'the members have different data, and the agents cannot tell which is correct, so they replace no member',
  next: ({ node, evidence = {} }) => {
    const sides = disputeSides(evidence);
    const canReplace = evidence.canReplace === true;
    // `member move-leader` refuses during a CORRUPT alarm. The alarm also blocks writes, so a restore loses none.
    const isAlarmed = evidence.corruptAlarm === true;
    const choices = sides.map((side) => {
      // A member that has returned since the comparison may have either side's data.
      const others = [...sides.filter((each) => each !== side).flat(), ...names(evidence.notCompared)];
      const commands =
        canReplace && !isAlarmed
          ? replaceOthers(side, others)
          : restoreFrom(side, names(evidence.unreachable));
      const purpose = `to keep the data of ${side.join(' and ')}`;
      const warning = canReplace || isAlarmed ? '' : '   # stop the clients first: later writes are lost';
      return `${purpose}: ${commands.map((command) => `${coordinator()} ${command}`).join(' && ')}${warning}`;
    });
    const bringBack = `if a missing member can return, wait for it, which may avoid a restore: ${coordinator()} member list`;
    return [seeExplain('to list the keys that differ', node), ...(canReplace ? [] : [bringBack]), ...choices];
  },
};

/** Returns the groups of nodes that have the same data, largest first. */
export function disputeSides(evidence: DecisionEvidence): string[][] {
  return Object.entries(evidence)
    .filter(([name]) => /^side\d+$/.test(name))
    .map(([, nodes]) => names(nodes));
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
