/** Refuses a topology file that describes another cluster than the state directory's. */
import { coordinator, rerunCommandForCluster } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import type { Topology } from './read.js';
import { sharedHosts } from './shared-hosts.js';

/** Only a file with exactly the same hosts suggests that the operator wants to give up the stored cluster. */
export function refuseOtherCluster(stored: Topology, target: Topology, file: string): void {
  if (stored.name === target.name) return;
  const shared = sharedHosts(stored, target);
  const addresses = [...new Set(shared)];
  const areSameHosts = [stored, target].every(({ nodes }) => nodes.length === shared.length);
  throw new Failure({
    exit: 'refused',
    what: `${file} describes cluster ${target.name}, but ${shared.length === 0 ? 'this state directory belongs' : `${addresses.join(', ')} already belong${addresses.length === 1 ? 's' : ''}`} to cluster ${stored.name}`,
    ...(shared.length > 0 && { cause: 'a host can run only one member, and a cluster cannot be renamed' }),
    next:
      shared.length === 0
        ? `${rerunCommandForCluster(target.name)}   # uses a state directory of its own`
        : [
            `for a second cluster, list other hosts in ${file}; to change ${stored.name}, restore its name there`,
            ...(areSameHosts
              ? [`only to stop ${stored.name} permanently and free its hosts: ${coordinator()} destroy`]
              : []),
          ].join('\n'),
  });
}
