/**
 * Compares a running cluster's topology with an edited version. Nodes are matched by name, regardless of order. This
 * module has no side effects.
 */
import { type Difference, differences } from './differences.js';
import type { Topology } from './read.js';

/**
 * Lists the differences between two topologies. An added or removed node is reported at the path `nodes.NAME`, with
 * `before` or `after` set to null.
 */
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

export function addedNodes(changes: readonly Difference[]): string[] {
  return changes.flatMap(({ path, before }) => (isNode(path) && before === null ? [nameIn(path)] : []));
}

export function droppedNodes(changes: readonly Difference[]): string[] {
  return changes.flatMap(({ path, after }) => (isNode(path) && after === null ? [nameIn(path)] : []));
}

function isNode(path: string): boolean {
  return path.startsWith('nodes.');
}

function nameIn(path: string): string {
  return path.slice('nodes.'.length);
}
