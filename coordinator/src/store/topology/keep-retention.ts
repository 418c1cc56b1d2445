/** Keeps the stored spelling of the compaction retention if an edited topology spells the same value differently. */

import { parseDuration } from '../../base/durations.js';
import type { Topology, TopologyReading } from './read.js';
import { topologyDocument } from './spellings.js';

/**
 * The retention reaches etcd.conf as text, so changing `60m` to `1h` would restart every member. Normalizing the value
 * in the parser instead would change the member specs of existing clusters.
 */
export function keepRetention({ etcd: stored }: Topology, reading: TopologyReading): TopologyReading {
  const { topology, sources } = reading;
  const { autoCompactionRetention } = stored;
  const ms = retentionMs(stored);
  const isRespelled =
    autoCompactionRetention !== topology.etcd.autoCompactionRetention &&
    ms !== undefined &&
    ms === retentionMs(topology.etcd);
  if (!isRespelled) return reading;
  const document = topologyDocument(sources.get('cluster.yaml')!);
  document.setIn(['etcd', 'autoCompactionRetention'], autoCompactionRetention);
  return {
    ...reading,
    topology: { ...topology, etcd: { ...topology.etcd, autoCompactionRetention } },
    sources: new Map([...sources, ['cluster.yaml', document.toString({ lineWidth: 0 })]]),
  };
}

function retentionMs({
  autoCompactionMode,
  autoCompactionRetention = '',
}: Topology['etcd']): number | undefined {
  // etcd reads a plain number as hours.
  return autoCompactionMode === 'periodic'
    ? parseDuration(autoCompactionRetention.replace(/^\d+$/, '$&h'))
    : undefined;
}
