/** Pure functions that compare two topologies setting by setting. */
import { formatYamlPath, type YamlPath } from '@etcd-agent/strict-yaml';
import { parseDuration } from '../../../base/durations.js';
import type { Topology } from '../read.js';

export interface TopologyDifference {
  /** The setting's path, such as `nodes[2].address`. */
  readonly path: string;
  readonly before: unknown;
  readonly after: unknown;
}

/**
 * Returns every changed setting. Defaults have been applied to both topologies, so removing a setting that had its
 * default value does not count as a change.
 */
export function diffTopologies(before: Topology, after: Topology): TopologyDifference[] {
  // Skip pkiSettings.defaultHosts, which is a copy of pki.defaultHosts and would be reported twice.
  return compare(before, after, [])
    .filter(({ path }) => !path.startsWith('pkiSettings.defaultHosts'))
    .map(({ path, ...values }) => ({
      // If a setting comes from a cfssl file, report it under `pki`, the section that references the file.
      path: path.replace(/^pkiSettings/, 'pki'),
      ...values,
    }))
    .filter((difference) => !isSameDuration(difference));
}

/** These durations keep their spelling in the parsed topology, but only their value has an effect. */
const durationPaths =
  /^(healing\.\w+|webhook\.delay|snapshots\.(every|maxAge)|pki\.((ca\.|leaf\.)?expiry|caExpiry))$/;

function isSameDuration({ path, before, after }: TopologyDifference): boolean {
  const ms = durationPaths.test(path) ? parseDuration(String(before)) : undefined;
  return ms !== undefined && ms === parseDuration(String(after));
}

function compare(before: unknown, after: unknown, path: YamlPath): TopologyDifference[] {
  if (Object.is(before, after)) return [];
  if (!isContainer(before) || !isContainer(after) || Array.isArray(before) !== Array.isArray(after))
    return [{ path: formatYamlPath(path), before: before ?? null, after: after ?? null }];
  const keys = [...new Set([...Object.keys(before), ...Object.keys(after)])];
  return keys.flatMap((key) =>
    compare(before[key], after[key], [...path, Array.isArray(before) ? Number(key) : key]),
  );
}

function isContainer(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}

export function formatDifference({ path, before, after }: TopologyDifference): string {
  if (/^nodes\.[^.]+$/.test(path)) {
    const { name: _, ...settings } = (after ?? before) as Record<string, unknown>;
    const list = Object.entries(settings).map(([key, value]) => `${key} ${shown(value)}`);
    return `${path}: ${after === null ? 'remove' : 'add'} (${list.join(', ')})`;
  }
  return `${path}: ${shown(before)} -> ${shown(after)}`;
}

function shown(value: unknown): string {
  return JSON.stringify(value, (_, each: unknown) =>
    typeof each === 'string' && each.startsWith('-----BEGIN ') ? 'certificates' : each,
  );
}

/**
 * Lists the differences between two topologies. An added or removed node is reported at the path `nodes.NAME`, with
 * `before` or `after` set to null.
 */
export function diffTopologiesByNodeName(before: Topology, after: Topology): TopologyDifference[] {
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
    ...diffTopologies(sameNodes(before), sameNodes(after)),
  ];
}

export function addedNodes(changes: readonly TopologyDifference[]): string[] {
  return changes.flatMap(({ path, before }) => (isNode(path) && before === null ? [nameIn(path)] : []));
}

export function droppedNodes(changes: readonly TopologyDifference[]): string[] {
  return changes.flatMap(({ path, after }) => (isNode(path) && after === null ? [nameIn(path)] : []));
}

function isNode(path: string): boolean {
  return path.startsWith('nodes.');
}

function nameIn(path: string): string {
  return path.slice('nodes.'.length);
}
