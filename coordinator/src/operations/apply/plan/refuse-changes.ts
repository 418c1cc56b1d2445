/** What `apply` does not do with an edited topology, each with what to do instead. */
import { refusals } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { Difference } from '../../../store/topology/differences.js';
import { changeLine } from '../../../store/topology/differences.js';
import { isOwnCaChange, isPlace, needsRestart, notApplicable } from '../../../store/topology/may-apply.js';
import { addedNodes, droppedNodes } from '../../../store/topology/node-changes.js';

/** Throws Failure. */
export function refuseChanges(
  changes: readonly Difference[],
  record: ClusterRecord | undefined,
  { file, leaving }: { readonly file: string; readonly leaving: readonly string[] },
): void {
  if (record?.resetting === true && changes.length > 0)
    throw new Failure({
      exit: 'refused',
      what: 'a reset of the bootstrap has not ended, and goes by the topology that it began with',
      ...refusals.resetUnderWay(),
    });
  const stage = record?.completedAt === undefined ? 'made' : 'running';
  const stillWanted = droppedNodes(changes).filter(
    (name) => record?.unwanted.includes(name) !== true && !leaving.includes(name),
  );
  if (stage === 'running' && stillWanted.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `${file} is without ${stillWanted.join(', ')}, which the cluster still has`,
      ...refusals.nodeStillMember({ nodes: stillWanted }),
    });
  const restarts = changes.filter((change) => needsRestart(change) || isPlace(change));
  if (stage === 'running' && addedNodes(changes).length > 0 && restarts.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `${file} adds nodes and changes others: members are not restarted while others join`,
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
          what: `${file} differs in what the CAs of this state were made for`,
          where,
          ...refusals.certificatesMade({ file }),
        }
      : {
          exit: 'refused',
          what: `${file} differs from the running cluster in what apply does not change`,
          where,
          ...refusals.notForApply({ file }),
        },
  );
}
