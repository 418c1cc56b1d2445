/** Rejects topology changes that `apply` does not support, and suggests an alternative for each. */
import { refusals } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { Difference } from '../../../store/topology/differences.js';
import { changeLine } from '../../../store/topology/differences.js';
import {
  isAddressChange,
  isOwnCaChange,
  needsRestart,
  notApplicable,
} from '../../../store/topology/may-apply.js';
import { addedNodes, droppedNodes } from '../../../store/topology/node-changes.js';

/** Throws Failure if a change is not allowed. */
export function refuseChanges(
  changes: readonly Difference[],
  record: ClusterRecord | undefined,
  { file, leaving }: { readonly file: string; readonly leaving: readonly string[] },
): void {
  if (record?.resetting === true && changes.length > 0)
    throw new Failure({
      exit: 'refused',
      what: 'cannot change the topology while a bootstrap reset is in progress',
      ...refusals.resetUnderWay(),
    });
  const stage = record?.completedAt === undefined ? 'made' : 'running';
  const stillWanted = droppedNodes(changes).filter(
    (name) => record?.unwanted.includes(name) !== true && !leaving.includes(name),
  );
  if (stage === 'running' && stillWanted.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `${stillWanted.join(', ')} ${stillWanted.length === 1 ? 'is still a member but is' : 'are still members but are'} missing from ${file}`,
      ...refusals.nodeStillMember({ nodes: stillWanted }),
    });
  const restarts = changes.filter((change) => needsRestart(change) || isAddressChange(change));
  if (stage === 'running' && addedNodes(changes).length > 0 && restarts.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `${file} adds nodes and changes others; members cannot restart while others are joining`,
      where: restarts.map(changeLine),
      ...refusals.settingsFirst({ file }),
    });
  const others = notApplicable(changes, stage).filter(
    (change) => record !== undefined || !isOwnCaChange(change),
  );
  if (others.length === 0) return;
  const where = others.map(changeLine);
  throw new Failure(
    stage === 'made'
      ? {
          exit: 'refused',
          what: `${file} changes settings that are immutable once the CAs have been created`,
          where,
          ...refusals.certificatesMade({ file }),
        }
      : {
          exit: 'refused',
          what: `${file} contains changes that cannot be applied to a running cluster`,
          where,
          ...refusals.notForApply({ file }),
        },
  );
}
