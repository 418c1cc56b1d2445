/** Tries settings, addresses and binaries on the hosts before any member gets them. */
import type { CommandContext } from '../../base/context.js';
import type { Reached } from '../../cluster/link/connect.js';
import type { Topology } from '../../store/topology/read.js';
import { refuseOptions } from './try-options.js';

export interface Rehearsal {
  readonly reached: Reached;
  /** The target topology. */
  readonly topology: Topology;
  /** The nodes that will start with it. Defaults to all that were reached. */
  readonly nodes?: readonly string[];
  /** The SHA-256 of an etcd file that the hosts already have. Defaults to the installed etcd. */
  readonly program?: string | undefined;
}

/** Returns warnings. Throws Failure if a member would not serve. */
export async function rehearse(
  _context: Pick<CommandContext, 'progress'>,
  { reached, topology, program }: Rehearsal,
): Promise<string[]> {
  await refuseOptions(reached, topology.etcd.options, program);
  return [];
}
