/** Checks that the agent versions support a planned change. */
import { type EtcdVersion, replayBlocker } from '@etcd-agent/etcd';
import { editTopologyAdvice, refusalAdvice } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import type { Topology } from '../../../store/topology/read.js';

/**
 * Throws Failure if any agent's feature level (see `agentLevels`) is below `needed`. `change` names the operation in
 * the error message, for example "an upgrade".
 */
export function requireAgentFeatureLevel(
  levels: ReadonlyMap<string, number>,
  needed: number,
  change: string,
): void {
  const nodes = [...levels].flatMap(([node, level]) => (level < needed ? [node] : []));
  if (nodes.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `${change} requires a newer etcd-agent on ${nodes.join(', ')}`,
      ...refusalAdvice.agentsTooOld(),
    });
}

/** Throws Failure if any agent would reject the policies that this topology puts in its spec. */
export function requireAgentPolicySupport(
  levels: ReadonlyMap<string, number>,
  { maintenance, healing, snapshots }: Pick<Topology, 'maintenance' | 'healing' | 'snapshots'>,
): void {
  const policies = [
    [maintenance !== undefined, 6, 'the maintenance section'],
    [maintenance?.emergencyRetention === 'auto', 8, 'maintenance.emergencyRetention: auto'],
    [healing.slowThreshold !== undefined, 9, 'healing.slowThreshold'],
    [healing.moveSlowLeader !== undefined, 9, 'healing.moveSlowLeader'],
    [snapshots?.continuous, 10, 'snapshots.continuous'],
  ] as const;
  for (const [isUsed, level, name] of policies) if (isUsed) requireAgentFeatureLevel(levels, level, name);
}

/** Throws Failure if the log of one of these etcd versions could not be replayed. */
export function requireLogReplaySupport(versions: Iterable<EtcdVersion | undefined>): void {
  const cause = [...versions].map((version) => version && replayBlocker(version)).find(Boolean);
  if (cause !== undefined)
    throw new Failure({
      exit: 'refused',
      what: 'snapshots.continuous cannot be used with this etcd version',
      cause,
      next: editTopologyAdvice('remove snapshots.continuous'),
    });
}
