/** Refuses `latest` if it would lose archived writes that the operator has not chosen to discard. */
import { rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import type { Omission } from '../../../backup/history/writes-after-snapshot.js';
import type { RestoreNodeFacts } from './plan-restore.js';

interface SelectedSnapshot {
  /** Set if the operator typed `latest` or `s3:latest`, which `rerunCommand` repeats as the snapshot's name. */
  readonly alias?: string | undefined;
  readonly omission?: Omission | undefined;
}

/** While a member runs on its data, `latest` undoes a change. Otherwise the operator wants the newest data. */
export function refuseOutdatedLatest(
  { alias, omission }: SelectedSnapshot,
  nodes: readonly RestoreNodeFacts[],
): void {
  if (alias === undefined || omission === undefined) return;
  if (
    nodes.some((node) => node.kind === 'linked' && node.data.kind === 'ours' && node.revision !== undefined)
  )
    return;
  throw new Failure({
    exit: 'refused',
    what: `${alias} ${omission.what}`,
    cause:
      "no member is running on the cluster's data, so the archive may have the only copy of those writes",
    next: `${omission.command}   # keeps them\nor: ${rerunCommand()}   # restores only the snapshot`,
  });
}
