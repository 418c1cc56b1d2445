/** The record of a cluster that has been bootstrapped to the end: what every command about a living cluster begins with. */
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { type Cluster, readClusterRecord } from './open-cluster.js';

/** Throws Failure where the bootstrap was not begun or not finished, and while a restore is under way. */
export async function finishedRecord({ state, topology }: Cluster): Promise<ClusterRecord> {
  const record = await readClusterRecord(state);
  refuseWhileUnderWay(record);
  if (record?.completedAt !== undefined && record.resetting === undefined) return record;
  throw new Failure({
    exit: 'failed',
    what: `cluster ${topology.name} is not bootstrapped ${record === undefined ? 'yet' : 'to the end yet'}`,
    ...refusals.notBootstrapped(),
  });
}

/** For every command that changes the cluster: a restore that was cut short goes on, or is taken back, before anything else. */
export function refuseWhileUnderWay(record: Pick<ClusterRecord, 'underWay' | 'undoes'> | undefined): void {
  if (record?.underWay === undefined) return;
  const { id, kind, command, nodes } = record.underWay;
  throw new Failure({
    exit: 'refused',
    what: `${kind === 'undo' || record.undoes !== undefined ? 'the undoing of a restore' : 'a restore'} has not ended: operation ${id}`,
    where: [`on ${nodes.join(', ')}`],
    ...refusals.restoreUnderWay({ command, operation: id }),
  });
}

/** The nodes that the cluster should have: those of the topology but the ones whose member was removed on purpose. */
export function wantedNodes(
  nodeAddresses: readonly NodeAddress[],
  record: Pick<ClusterRecord, 'unwanted'> | undefined,
): readonly NodeAddress[] {
  return nodeAddresses.filter(({ name }) => record?.unwanted.includes(name) !== true);
}
