/** Finds the snapshots that a change of `snapshots.dir` has left behind. The agent neither moves nor prunes them. */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { FileError, type Files, ignoreErrors, missingAsUndefined, shellWord } from '@etcd-agent/platform';
import { clusterFromSnapshotName } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../host/agent-host.js';
import { StateFile } from '../../host/state/state-file.js';

/** Each directory that stays unreachable costs a probe. */
const directoriesMax = 8;

export interface LeftSnapshots {
  readonly reason: string;
  readonly remedy: string;
}

/**
 * Records the current directory, and forgets the previous ones that have no more snapshots of the cluster.
 * @param including covers a directory with the gate during an action
 */
export async function findLeftSnapshots(
  { files, paths }: Pick<AgentHost, 'files' | 'paths'>,
  cluster: string,
  current: string,
  including: <T>(directory: string, act: () => Promise<T>) => Promise<T>,
): Promise<LeftSnapshots | undefined> {
  const format = { schema: z.array(z.string()), onDamage: 'absent' } as const;
  const file = new StateFile(files, join(paths.stateDir, 'snapshot-directories.json'), format);
  const known = (await file.read()) ?? [paths.snapshotsDir];
  const kept = [current];
  let found: LeftSnapshots | undefined;
  for (const previous of known.filter((each) => each !== current).slice(0, directoriesMax)) {
    const count = await including(previous, async () => {
      const names = await listSnapshots(files, previous, cluster);
      // Both paths may lead to one directory, or the operator may have copied the files.
      const present = await listSnapshots(files, current, cluster);
      return names.filter((name) => !present.includes(name)).length;
    }).catch(ignoreErrors(FileError));
    if (count === 0) continue;
    kept.push(previous);
    if (count === undefined) continue;
    const pattern = `${shellWord(join(previous, cluster))}-????????T??????Z-rev*`;
    found ??= {
      reason: `the previous snapshot directory ${previous} still has ${count} of this cluster's snapshots`,
      remedy: `mkdir -p ${shellWord(current)} && mv -n ${pattern} ${shellWord(current)}`,
    };
  }
  if (!isDeepStrictEqual(kept, known)) await file.save(kept);
  return found;
}

/** A file without metadata was not saved by an agent. */
async function listSnapshots(files: Files, directory: string, cluster: string): Promise<string[]> {
  const names = (await files.list(directory).catch(missingAsUndefined)) ?? [];
  return names
    .filter((name) => name.endsWith('.db') && clusterFromSnapshotName(name) === cluster)
    .filter((name) => names.includes(name.replace(/\.db$/, '.json')));
}
