/** Checks that the agent versions support a planned change. */
import { refusals } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';

/**
 * Throws Failure if any agent's feature level (see `agentLevels`) is below `needed`. `change` names the operation in
 * the error message, for example "an upgrade".
 */
export function requireAgents(levels: ReadonlyMap<string, number>, needed: number, change: string): void {
  const nodes = [...levels].flatMap(([node, level]) => (level < needed ? [node] : []));
  if (nodes.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `${change} requires a newer etcd-agent on ${nodes.join(', ')}`,
      ...refusals.agentsTooOld(),
    });
}
