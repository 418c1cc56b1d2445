/** Adapts the advice for a node that is absent on purpose. */
import { conditional, taskAction, waitAction } from './action.js';
import type { Problem } from './problem.js';

const absences = ['etcdStopped', 'memberUnhealthy', 'hostDown', 'agentDown'];

/** The usual advice would interrupt the work on the drained host. Do not call this if the quorum needs that member. */
export function duringDrain<P extends Problem>(problem: P, drainedNode: string | undefined): P {
  if (!absences.includes(problem.id) || problem.nodes.join() !== drainedNode) return problem;
  const { action } = problem;
  const fallback = action.condition === null ? conditional('if it should be back by now', action) : action;
  const end = conditional(
    'if the work is done',
    taskAction(
      [drainedNode],
      'start etcd and end the drain',
      'systemctl start etcd && etcd-agent drain --end',
    ),
  );
  const usual = [...(action.kind === 'none' ? [] : [fallback]), ...problem.alternatives];
  return {
    ...problem,
    action: waitAction(`${drainedNode} is drained, so its absence is planned`),
    alternatives: problem.id === 'etcdStopped' ? [end] : usual,
  };
}
