/** Loads the record of a bootstrapped cluster, or of a lost cluster that is waiting for a restore. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suggestedBootstrapCommand } from '../../base/advice/apply-commands.js';
import { keepClusterAdvice, refusalAdvice } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { type ClusterRecord, clusterRecordSchema } from '../../store/state/records.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { inspectedClusterId } from '../../store/topology/inspected-cluster.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { type ParsedTopology, readTopology } from '../../store/topology/read.js';
import { type Cluster, readClusterRecord, storedCfsslFileName } from './open-cluster.js';
import { refuseDuringRestore } from './unfinished-restore.js';

/** Returns the cluster record. Throws Failure if the bootstrap has not completed or a restore is in progress. */
export async function requireBootstrappedRecord({ state, topology }: Cluster): Promise<ClusterRecord> {
  const record = await readClusterRecord(state);
  await refuseDuringRestore(state, record);
  if (record?.completedAt !== undefined && record.resetting === undefined) return record;
  if (record !== undefined && (await readLostClusterRecord(state)) !== undefined)
    throw new Failure({
      exit: 'failed',
      what: `cluster ${topology.name} is being rebuilt and has no data yet`,
      ...refusalAdvice.restoreRebuilt({
        hasS3: topology.snapshots?.s3 !== undefined,
        hasLog: topology.snapshots?.continuous,
      }),
    });
  const sources = new Map([['cluster.yaml', (await state.text('cluster.yaml')) ?? '']]);
  if (record === undefined && inspectedClusterId({ sources }) !== undefined)
    throw new Failure({
      exit: 'failed',
      what: `cluster ${topology.name} is not adopted yet`,
      next: keepClusterAdvice(),
    });
  throw new Failure({
    exit: 'failed',
    what: `cluster ${topology.name} is not ${record === undefined ? 'bootstrapped' : 'fully bootstrapped'} yet`,
    next: suggestedBootstrapCommand((await readLostClusterRecord(state)) !== undefined),
  });
}

/** Returns the nodes in the topology, excluding those that an operator has removed. */
export function desiredNodes(
  nodeAddresses: readonly NodeAddress[],
  record: Pick<ClusterRecord, 'unwanted'> | undefined,
): readonly NodeAddress[] {
  return nodeAddresses.filter(({ name }) => record?.unwanted.includes(name) !== true);
}

export const lostClusterRecordFile = 'bootstrap.lost.json';

/**
 * Returns the record of the lost cluster, or undefined unless the cluster is being rebuilt.
 *
 * The rebuild lasts from `coordinator rebuild` until a restore begins. In that period, `bootstrap` does not start etcd,
 * so no client sees an empty database and no backup of one replaces a good backup.
 */
export async function readLostClusterRecord(state: StateDir): Promise<ClusterRecord | undefined> {
  const lost = await state.json(clusterRecordSchema, lostClusterRecordFile);
  return lost === undefined || (await readClusterRecord(state))?.completedAt !== undefined ? undefined : lost;
}

/**
 * Reads the operator's topology file. In a rebuilt cluster, the stored copies stand in for cfssl files and CA
 * certificates that were lost with the previous coordinator host.
 */
export function readEditedTopology(file: string, stateDir: string): ParsedTopology {
  if (!existsSync(join(stateDir, lostClusterRecordFile))) return readTopology(file);
  return readTopology(file, (name) => {
    const stored = join(stateDir, 'cfssl', storedCfsslFileName(name));
    return existsSync(stored) ? readFileSync(stored, 'utf8') : undefined;
  });
}
