/** Tests `snapshots.dir` from the agents. */

import { Fault } from '@etcd-agent/protocol';
import { rerunAdvice } from '../../base/advice/retry.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { queryAgents } from '../../cluster/agents/query-agents.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { type PreflightFinding, preflightFinding } from '../../cluster/preflight/findings.js';
import type { Topology } from '../../store/topology/read.js';

const testMsMax = 30_000;

/** Returns the problems. */
export async function checkSnapshotDir(
  { snapshots }: Pick<Topology, 'snapshots'>,
  links: readonly NodeLink[],
): Promise<PreflightFinding[]> {
  const dir = snapshots?.dir;
  if (dir === undefined) return [];
  const { responded, unreachable } = await queryAgents({ links, failures: [] }, (link) =>
    link.call('snapshot.testDirectory', { dir }, testMsMax),
  );
  const failures = unreachable.map(({ nodeAddress, failure: { parts, cause } }) =>
    preflightFinding(
      nodeAddress,
      'snapshots',
      'fail',
      cause instanceof Fault ? cause.message : parts.what,
      parts,
    ),
  );
  const exposed = responded
    .filter(({ value }) => value.isReadableByOthers)
    .map(({ nodeAddress }) =>
      preflightFinding(nodeAddress, 'snapshots', 'warn', `other users can read the backups in ${dir}`, {
        next: 'restrict the mount to root; for SMB, add the options file_mode=0600,dir_mode=0700',
      }),
    );
  return [...failures, ...exposed];
}

/** Throws Failure if a node could not store backups, or if other users could read them. */
export async function requireUsableSnapshotDir(
  { progress }: Pick<CommandContext, 'progress'>,
  topology: Pick<Topology, 'snapshots'>,
  links: readonly NodeLink[],
): Promise<void> {
  return progress.phase('Test the snapshot directory', async () => {
    const failed = await checkSnapshotDir(topology, links);
    if (failed.length === 0) return;
    const isUnusable = failed.some(({ result }) => result === 'fail');
    throw new Failure({
      exit: 'refused',
      what: `the new snapshots.dir ${isUnusable ? 'cannot store backups' : 'would expose all data to other users'}`,
      where: failed.map(({ node, message }) => `${node}: ${message}`),
      next: [...new Set(failed.flatMap(({ next }) => next ?? [])), `then ${rerunAdvice}`].join('\n'),
    });
  });
}
