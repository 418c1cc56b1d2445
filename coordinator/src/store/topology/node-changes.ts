/**
 * What differs between the topology of a running cluster and an edited one. Nodes are compared by their names, wherever they stand in
 * the list. Pure.
 */
import { type Difference, differences } from './differences.js';
import type { Topology } from './read.js';

/** A node that came or went has the path `nodes.NAME`, with null before or after. */
export function changesByName(before: Topology, after: Topology): Difference[] {
  const named = (topology: Topology, name: string) => topology.nodes.find((node) => node.name === name);
  const common = before.nodes.filter(({ name }) => named(after, name) !== undefined);
  const sameNodes = (topology: Topology): Topology => ({
    ...topology,
    nodes: common.map(({ name }) => named(topology, name)!),
  });
  return [
    ...after.nodes
      .filter(({ name }) => named(before, name) === undefined)
      .map((node) => ({ path: `nodes.${node.name}`, before: null, after: node })),
    ...before.nodes
      .filter(({ name }) => named(after, name) === undefined)
      .map((node) => ({ path: `nodes.${node.name}`, before: node, after: null })),
    ...differences(sameNodes(before), sameNodes(after)),
  ];
}

/** The names of nodes that are new. */
export function addedNodes(changes: readonly Difference[]): string[] {
  return changes.flatMap(({ path, before }) => (isNode(path) && before === null ? [nameIn(path)] : []));
}

/** The names of nodes that are not in the file any more. */
export function droppedNodes(changes: readonly Difference[]): string[] {
  return changes.flatMap(({ path, after }) => (isNode(path) && after === null ? [nameIn(path)] : []));
}

function isNode(path: string): boolean {
  return path.startsWith('nodes.');
}

function nameIn(path: string): string {
  return path.slice('nodes.'.length);
}
