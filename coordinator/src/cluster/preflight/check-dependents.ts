/** Reports the systemd units that stop or restart together with etcd. */
import {
  dependentUnitEffects,
  type NodeDependentUnits,
  useWantsDirectiveAdvice,
} from '../agents/plan/dependents.js';
import { type PreflightFinding, preflightFinding } from './findings.js';

export function checkDependentUnits({ node, units }: NodeDependentUnits): PreflightFinding[] {
  return dependentUnitEffects(units).map((effect) =>
    preflightFinding({ name: node }, 'dependents', 'warn', effect, {
      next: `on ${node}: ${useWantsDirectiveAdvice}`,
    }),
  );
}
