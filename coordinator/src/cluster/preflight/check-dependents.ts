/** Reports the systemd units that stop or restart together with etcd. */
import { dependentEffects, failedRestart, type NodeDependents, useWants } from '../agents/plan/dependents.js';
import { type Finding, finding } from './findings.js';

export function dependentFindings({ node, units }: NodeDependents): Finding[] {
  const warn = (message: string, next: string) =>
    finding({ name: node }, 'dependents', 'warn', message, { next });
  const findings = dependentEffects(units).map((effect) => warn(effect, `on ${node}: ${useWants}`));
  const failed = units.filter(({ restart, state }) => restart === 'failed' && state !== 'stopped');
  if (failed.length === 0) return findings;
  const { what, next } = failedRestart({ node, units: failed });
  return [warn(what, next), ...findings];
}
