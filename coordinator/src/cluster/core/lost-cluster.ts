/**
 * A cluster that lost all its hosts is rebuilt from `coordinator rebuild` until a restore begins. In that period,
 * `bootstrap` does not start etcd, so no client sees an empty database and no backup of one replaces a good backup.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type ClusterRecord, clusterRecordSchema } from '../../store/state/records.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { readTopology, type TopologyReading } from '../../store/topology/read.js';
import { readClusterRecord, storedName } from './open-cluster.js';

export const lostRecordFile = 'bootstrap.lost.json';

/** Returns the record of the lost cluster, or undefined unless the cluster is being rebuilt. */
export async function readLostCluster(state: StateDir): Promise<ClusterRecord | undefined> {
  const lost = await state.json(clusterRecordSchema, lostRecordFile);
  return lost === undefined || (await readClusterRecord(state))?.completedAt !== undefined ? undefined : lost;
}

/**
 * Reads the operator's topology file. In a rebuilt cluster, the stored copies stand in for cfssl files and CA
 * certificates that were lost with the previous coordinator host.
 */
export function readEditedTopology(file: string, stateDir: string): TopologyReading {
  if (!existsSync(join(stateDir, lostRecordFile))) return readTopology(file);
  return readTopology(file, (name, path) => {
    const stored = join(stateDir, 'cfssl', storedName(name));
    return !existsSync(path) && existsSync(stored) ? stored : path;
  });
}
