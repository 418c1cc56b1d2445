/** Plans `adopt undo`. */

import { rerunAdvice } from '../../../../base/advice/retry.js';
import { coordinator, rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import type { ClusterState } from '../../../../cluster/members/plan/member-states.js';
import { disruptionBlockers, withoutNodes } from '../../../rolling/plan/next-member.js';
import type { AdoptionStatuses } from './adopted-nodes.js';
import { refuseDowntime } from './refuse-take.js';

export interface AdoptionUndoRequest {
  /** Defaults to all taken nodes. */
  readonly node: string | undefined;
  readonly allowDowntime: boolean;
}

export interface AdoptionUndoFacts {
  readonly taken: readonly string[];
  readonly statuses: AdoptionStatuses;
  /** The members as seen with the operator's credentials. */
  readonly state: ClusterState;
  /** The nodes whose members serve requests with the coordinator's own credentials. */
  readonly serving: readonly string[];
}

export interface AdoptionUndoPlan {
  /** Restored first, without health checks: these members are down, or the operator has accepted an outage. */
  readonly unchecked: readonly string[];
  readonly rolling: readonly string[];
  /** Whether no node is taken afterward. */
  readonly completes: boolean;
}

export function planAdoptionUndo(
  { node, allowDowntime }: AdoptionUndoRequest,
  { taken, statuses, state, serving }: AdoptionUndoFacts,
): AdoptionUndoPlan {
  const nodes = taken.filter((each) => (node ?? each) === each);
  const where = nodes.flatMap((each) => {
    const problem = statuses.get(each)?.undoProblem ?? null;
    return problem === null ? [] : [`${each}: ${problem}`];
  });
  if (where.length > 0)
    throw new Failure({
      exit: 'refused',
      what: 'the previous configuration cannot be restored',
      where,
      next: `fix that or wait until the member is repaired, then ${rerunAdvice}\nor keep the agents: ${coordinator()} adopt finish`,
    });
  // Wrong credentials must not make a running member count as down.
  const down = nodes.filter(
    (each) =>
      !serving.includes(each) && !state.members.some((member) => member.node === each && member.healthy),
  );
  const running = nodes.filter((each) => !down.includes(each));
  const completes = nodes.length === taken.length;
  if (running.length === 0) return { unchecked: down, rolling: [], completes };
  refuseDowntime(state.members.length, allowDowntime);
  const stopped = state.members.filter(({ node: each }) => down.includes(each));
  const reasons = disruptionBlockers(
    withoutNodes(
      state,
      stopped.map((each) => each.node),
    ),
  );
  if (reasons.length === 0) return { unchecked: down, rolling: running, completes };
  if (allowDowntime) return { unchecked: [...down, ...running], rolling: [], completes };
  const lacksAccess = serving.length > 0 && !state.members.some(({ healthy }) => healthy);
  throw new Failure({
    exit: 'refused',
    what: 'no member can be stopped safely now',
    where: reasons,
    ...(lacksAccess
      ? {
          cause: 'the members are running, so the connection options are probably missing or wrong',
          next: 'pass the same --cacert, --cert, --key and --user as for adopt take',
        }
      : {
          next: `check the connection options and the members, then ${rerunAdvice}\nor accept an outage: ${rerunCommand('--allow-downtime')}`,
        }),
  });
}
