/** Checks that members with the old and the new cipher suites can connect to each other during a rolling restart. */
import { cipherSuitesOption, usableCipherSuites } from '@etcd-agent/etcd';
import { editTopologyAdvice } from '../../../../base/advice/refusals.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import { nodeEtcdTuning } from '../../../../cluster/specs/plan/tuning.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import type { Topology } from '../../../../store/topology/read.js';
import type { AgentRestartFacts } from '../../../rolling/plan/check-restarts.js';

/**
 * Throws Failure if a restarted member might share no suite with a running one. Only the addition of suites is allowed
 * while an earlier change of suites awaits its restart, because the running suites are then unknown.
 */
export function refuseDisjointCipherSuites(
  stored: Topology,
  target: Topology,
  record: Pick<ClusterRecord, 'rollout'>,
  agents: ReadonlyMap<string, Pick<AgentRestartFacts, 'pending'>>,
): void {
  if (stored.nodes.length === 1) return;
  const { algo } = target.pkiSettings.leaf.key;
  const desired = usableCipherSuites(target.etcd.options, algo);
  for (const { name } of stored.nodes) {
    const current = usableCipherSuites(nodeEtcdTuning(stored, record, name).options, algo);
    const isPending = agents.get(name)?.pending?.settings.includes(cipherSuitesOption) === true;
    // During a rollout, a member that awaits its restart still runs with the stored topology.
    const isInRollout = record.rollout?.some(({ node }) => node === name) === true;
    const running = isPending && isInRollout ? usableCipherSuites(stored.etcd.options, algo) : current;
    if (isPending && !isInRollout && !current.every((suite) => desired.includes(suite)))
      throw new Failure({
        exit: 'refused',
        what: `cannot remove cipher suites: ${name} has not restarted since they were last changed`,
        next: `${coordinator()} restart --pending`,
      });
    if (!running.some((suite) => desired.includes(suite)))
      throw new Failure({
        exit: 'refused',
        what: 'the old and new cipher suites have none in common, so restarted members might not reach the others',
        where: [`${name} uses ${running.join(', ')}`],
        next: `${editTopologyAdvice('list both the old and the new suites')}; afterward, remove the old suites and apply the file again`,
      });
  }
}
