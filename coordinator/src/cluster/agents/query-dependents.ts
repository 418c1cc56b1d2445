/** Queries the agents for the systemd units that depend on etcd. */

import type { DependentUnitView } from '@etcd-agent/protocol';
import type { NodeLink } from '../link/dial-node.js';
import { collectAnswers } from './optional-query.js';
import type { NodeDependentUnits } from './plan/dependents.js';

/** Returns only the nodes that have such units. A guard passes `requireAnswers`. */
export async function queryDependentUnits(
  links: readonly NodeLink[],
  ask = collectAnswers,
): Promise<NodeDependentUnits[]> {
  const responded = await ask(links, 'the units that depend on etcd', dependentUnitsOn);
  return responded
    .map(({ nodeAddress, value }) => ({ node: nodeAddress.name, units: value }))
    .filter(({ units }) => units.length > 0);
}

export async function dependentUnitsOn(link: NodeLink): Promise<readonly DependentUnitView[]> {
  return (await link.call('node.dependents', {})).units;
}
