/** Summarizes the agents' disk budgets for `status`. They do not affect the verdict. */
import { type DiskBudgetView, formatBytes } from '@etcd-agent/protocol';

export type DiskBudgetRow = { readonly node: string } & DiskBudgetView;

const reasons = {
  latestRepair: 'until the next repair',
  operator: "until you delete it; restore undo needs the last restore's copy",
} as const;

export function quarantineLines(budgets: readonly DiskBudgetRow[]): string[] {
  return Object.entries(reasons).flatMap(([reason, text]) => {
    const sizes = budgets.flatMap(({ node, kept }) => {
      const total = kept.filter((each) => each.reason === reason).reduce((sum, { bytes }) => sum + bytes, 0);
      return total === 0 ? [] : `${formatBytes(total)} on ${node}`;
    });
    return sizes.length === 0 ? [] : `quarantined data: ${sizes.join(', ')}; kept ${text}`;
  });
}

const copyUses = {
  command: 'a running command uses them',
  operation: 'an unfinished operation needs them',
  survivor: 'recover --resume has yet to download them',
  leftover: 'left by a killed command, and deleted once their space is needed or after a day',
} as const;

export function workingCopyLines(budgets: readonly DiskBudgetRow[]): string[] {
  return Object.entries(copyUses).flatMap(([use, text]) => {
    const sizes = budgets.flatMap(({ node, workingCopies = [] }) => {
      const copies = workingCopies.filter(
        (each) => (each.use === 'disconnected' ? 'leftover' : each.use) === use,
      );
      const total = copies.reduce((sum, { bytes }) => sum + bytes, 0);
      return copies.length === 0 ? [] : `${formatBytes(total)} on ${node}`;
    });
    return sizes.length === 0 ? [] : `working copies: ${sizes.join(', ')}; ${text}`;
  });
}
