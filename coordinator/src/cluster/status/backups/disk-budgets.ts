/** Summarizes the agents' disk budgets for `status`. They do not affect the verdict. */
import { type DiskBudgetView, formatBytes } from '@etcd-agent/protocol';

export type DiskBudgetRow = { readonly node: string } & DiskBudgetView;

export function retentionLines(budgets: readonly DiskBudgetRow[]): string[] {
  return budgets.flatMap(({ node, shortRetention }) => {
    if (shortRetention === null) return [];
    const { directory, fits, keep, missingBytes } = shortRetention;
    return `retention: ${node} has disk space for ${fits} of ${keep} snapshots; add ${formatBytes(missingBytes)} to ${directory}`;
  });
}

const reasons = {
  latestRepair: 'until the next repair',
  operator: "until you delete it; restore undo needs the last restore's",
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
