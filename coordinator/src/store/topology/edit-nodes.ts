/** Adds and removes nodes in topology YAML, preserving comments and all other content. This module has no side effects. */

import type { Topology } from './read.js';
import { topologyDocument } from './spellings.js';

/** Copies the named nodes from the given topology into the YAML document in `text`. */
export function withNodesOf({ nodes }: Topology, names: readonly string[], text: string): string {
  const document = topologyDocument(text);
  for (const node of nodes)
    if (names.includes(node.name)) document.addIn(['nodes'], document.createNode(node));
  return document.toString({ lineWidth: 0 });
}

export function withoutNodesOf({ nodes }: Topology, names: readonly string[], text: string): string {
  const document = topologyDocument(text);
  for (const [at, { name }] of [...nodes.entries()].reverse())
    if (names.includes(name)) document.deleteIn(['nodes', at]);
  return document.toString({ lineWidth: 0 });
}
