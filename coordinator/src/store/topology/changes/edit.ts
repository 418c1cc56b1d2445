/** Edits topology YAML, preserving comments and all other content. This module has no side effects. */

import { parseDuration } from '../../../base/durations.js';
import type { ParsedTopology, Topology } from '../read.js';
import { topologyDocument } from '../schema/spellings.js';

/** Copies the named nodes from the given topology into the YAML document in `text`. */
export function addNodesToYaml({ nodes }: Topology, names: readonly string[], text: string): string {
  const document = topologyDocument(text);
  for (const node of nodes)
    if (names.includes(node.name)) document.addIn(['nodes'], document.createNode(node));
  return document.toString({ lineWidth: 0 });
}

export function removeNodesFromYaml({ nodes }: Topology, names: readonly string[], text: string): string {
  const document = topologyDocument(text);
  for (const [at, { name }] of [...nodes.entries()].reverse())
    if (names.includes(name)) document.deleteIn(['nodes', at]);
  return document.toString({ lineWidth: 0 });
}

export function withQuota(
  topology: Topology,
  text: string,
  quotaBackendBytes: number,
): { readonly text: string; readonly topology: Topology } {
  const document = topologyDocument(text);
  document.setIn(['etcd', 'quotaBackendBytes'], quotaBackendBytes);
  return {
    text: document.toString({ lineWidth: 0 }),
    topology: { ...topology, etcd: { ...topology.etcd, quotaBackendBytes } },
  };
}

export function withAuthentication(text: string, enabled: boolean): string {
  const document = topologyDocument(text);
  document.set('authentication', enabled);
  return document.toString({ lineWidth: 0 });
}

/**
 * Keeps the stored spelling of the compaction retention if an edited topology spells the same value differently.
 *
 * The retention reaches etcd.conf as text, so changing `60m` to `1h` would restart every member. Normalizing the value
 * in the parser instead would change the member specs of existing clusters.
 */
export function preserveRetentionNotation(
  { etcd: stored }: Topology,
  reading: ParsedTopology,
): ParsedTopology {
  const { topology, sources } = reading;
  const { autoCompactionRetention } = stored;
  const ms = retentionMs(stored);
  const differsOnlyInNotation =
    autoCompactionRetention !== topology.etcd.autoCompactionRetention &&
    ms !== undefined &&
    ms === retentionMs(topology.etcd);
  if (!differsOnlyInNotation) return reading;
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
