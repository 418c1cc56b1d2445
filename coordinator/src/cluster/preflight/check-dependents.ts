/** Reports the systemd units that stop or restart together with etcd. */
import { dependentEffects, type NodeDependents, useWants } from '../agents/plan/dependents.js';
import { type Finding, finding } from './findings.js';

export function dependentFindings({ node, units }: NodeDependents): Finding[] {
  return dependentEffects(units).map((effect) =>
    finding({ name: node }, 'dependents', 'warn', effect, { next: `on ${node}: ${useWants}` }),
  );
}
