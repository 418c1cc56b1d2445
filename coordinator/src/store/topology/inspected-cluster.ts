/** The comment that marks a topology as written by `adopt inspect`. Unlike a checksum, it survives edits to the file. */
import type { ParsedTopology } from './read.js';

const prefix = 'Describes the running etcd cluster ';

export const inspectedClusterComment = (clusterId: string) => `${prefix}${clusterId}.`;

/** Returns the ID of the inspected cluster, or undefined if the topology was not written by `adopt inspect`. */
export function inspectedClusterId({ sources }: Pick<ParsedTopology, 'sources'>): string | undefined {
  return new RegExp(`^# ${prefix}([0-9a-f]+)\\.`, 'm').exec(sources.get('cluster.yaml') ?? '')?.[1];
}
