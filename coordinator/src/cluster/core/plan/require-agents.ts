/** Refuses a plan that needs newer agents. */
import { refusals } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';

/** `levels` comes from `agentLevels`; `change` is a noun phrase such as "an upgrade". */
export function requireAgents(levels: ReadonlyMap<string, number>, needed: number, change: string): void {
  const nodes = [...levels].flatMap(([node, level]) => (level < needed ? [node] : []));
  if (nodes.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `${change} requires a newer etcd-agent on ${nodes.join(', ')}`,
      ...refusals.agentsTooOld(),
    });
}
