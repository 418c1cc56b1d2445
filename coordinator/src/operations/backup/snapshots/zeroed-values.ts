/** Asks the agents about values with a zeroed block, since only they have the log that can confirm one. */
import { limitZeroed, matchRecords, type ZeroedRecord } from '@etcd-agent/etcd';
import { ignoreErrors } from '@etcd-agent/platform';
import { Failure } from '../../../base/failure.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { readSnapshot } from './snapshot-file.js';

/**
 * Returns the values of the node's member that are not settled.
 * @param found the records in a snapshot that was just taken from that member
 */
export async function unsettledValues(
  link: NodeLink,
  found: readonly ZeroedRecord[] = [],
): Promise<readonly ZeroedRecord[]> {
  const { unsettled } = await link.call('snapshot.zeroed', { found: limitZeroed(found) });
  return unsettled;
}

/** Returns the last file without each of the values, which pruning must keep. `paths` are oldest first. */
export async function lastFilesWithout(
  values: readonly ZeroedRecord[],
  paths: readonly string[],
): Promise<string[]> {
  const kept: string[] = [];
  let remaining = values;
  for (const path of paths.toReversed()) {
    if (remaining.length === 0) break;
    const matches = await readSnapshot(path, (readAt) => matchRecords(readAt, remaining)).catch(
      ignoreErrors(Failure),
    );
    if (matches === undefined) continue;
    if (matches.some((match) => match !== 'same')) kept.push(path);
    remaining = remaining.filter((_, at) => matches[at] === 'same');
  }
  return kept;
}
