/** Nodes in the text of a topology; everything else, comments too, stays as it was written. Pure. */
import { parseDocument } from 'yaml';
import type { Topology } from './read.js';

/** With these nodes of another topology at its end. */
export function withNodesOf({ nodes }: Topology, names: readonly string[], text: string): string {
  const document = parseDocument(text);
  for (const node of nodes)
    if (names.includes(node.name)) document.addIn(['nodes'], document.createNode(node));
  return document.toString({ lineWidth: 0 });
}

export function withoutNodesOf({ nodes }: Topology, names: readonly string[], text: string): string {
  const document = parseDocument(text);
  for (const [at, { name }] of [...nodes.entries()].reverse())
    if (names.includes(name)) document.deleteIn(['nodes', at]);
  return document.toString({ lineWidth: 0 });
}
