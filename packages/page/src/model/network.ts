/** Computes the drawing of the cluster: nodes on a ring, with one edge for each pair. */
import type { LiveCluster, LiveLink, LiveNode } from '@etcd-agent/coordinator';

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface PositionedNode extends Point {
  readonly node: LiveNode;
}

export interface NetworkEdge {
  /** For `oneWay`, `from` cannot reach `to`, but `to` reaches `from`. */
  readonly from: PositionedNode;
  readonly to: PositionedNode;
  readonly kind: LiveLink['state'] | 'oneWay';
  readonly crossesPartition: boolean;
  readonly links: readonly LiveLink[];
}

export interface NetworkGraph {
  readonly nodes: readonly PositionedNode[];
  readonly edges: readonly NetworkEdge[];
  /** The nodes on each side of a partition, in ring order. */
  readonly sides: readonly (readonly PositionedNode[])[];
}

export interface Size {
  readonly width: number;
  readonly height: number;
}

/** The full size. The origin is the center of the drawing. */
export const canvasSize: Size = { width: 420, height: 400 };
/** Labels would overlap on a smaller canvas, so it is scaled down instead. */
const canvasSizeMin: Size = { width: 360, height: 190 };
/** The height of a node's two labels. */
const labelsHeight = 42;

/** In a small panel, the ring shrinks and the labels keep their size. */
export function canvasFor({ width, height }: Size): Size {
  return {
    width: Math.min(canvasSize.width, Math.max(canvasSizeMin.width, width)),
    height: Math.min(canvasSize.height, Math.max(canvasSizeMin.height, height)),
  };
}

export function nodeRadius(count: number, canvas: Size): number {
  const isLow = canvas.height < 280;
  if (count > 5) return isLow ? 12 : 18;
  return isLow ? 16 : 26;
}

/** Extra space between the sides of a partition, in units of the distance between neighbors. */
const partitionGap = 0.4;

export function networkGraphOf(
  { nodes, links, partition }: LiveCluster,
  canvas: Size = canvasSize,
): NetworkGraph {
  const sideOf = ({ name }: LiveNode) => partition.findIndex((names) => names.includes(name));
  const ordered = nodes.filter(({ isRemoved }) => !isRemoved).toSorted((a, b) => sideOf(a) - sideOf(b));
  const sides = [...new Set(ordered.map(sideOf))];
  const gap = sides.length > 1 && ordered.length > 4 ? partitionGap : 0;
  const slots = ordered.map((node, index) => index + gap * sides.indexOf(sideOf(node)));
  const points = ring(
    slots.map((slot) => slot / (ordered.length + gap * sides.length)),
    canvas,
  );
  const positioned = ordered.map((node, index) => ({ node, ...points[index]! }));
  const edges = positioned.flatMap((a, index) =>
    positioned.slice(index + 1).flatMap((b): NetworkEdge[] => {
      const sideA = sideOf(a.node);
      const sideB = sideOf(b.node);
      const edge = edgeBetween(a, b, links);
      const crossesPartition = sideA !== sideB && sideA !== -1 && sideB !== -1;
      return edge.links.length === 0 ? [] : [{ ...edge, crossesPartition }];
    }),
  );
  return {
    nodes: positioned,
    edges,
    sides: partition
      .map((_, side) => positioned.filter(({ node }) => sideOf(node) === side))
      .filter((side) => side.length > 0),
  };
}

/** Places points clockwise on an ellipse, by fractions of a turn, and centers them vertically. */
function ring(turns: readonly number[], canvas: Size): Point[] {
  if (turns.length === 1) return [{ x: 0, y: 0 }];
  const radiusX = (turns.length <= 4 ? 138 : 152) - (canvasSize.width - canvas.width) / 2;
  const radiusY = turns.length <= 4 ? 138 : 144;
  const start = { 2: -0.25, 4: -0.125 }[turns.length] ?? 0;
  const points = turns
    .map((turn) => 2 * Math.PI * (turn + start))
    .map((angle) => ({ x: radiusX * Math.sin(angle), y: -radiusY * Math.cos(angle) }));
  const heights = points.map(({ y }) => y);
  const middle = (Math.min(...heights) + Math.max(...heights)) / 2;
  const yMax = canvas.height / 2 - nodeRadius(turns.length, canvas) - labelsHeight;
  const scaleY = Math.min(1, yMax / (Math.max(...heights) - middle));
  return points.map(({ x, y }) => ({ x, y: (y - middle) * scaleY }));
}

function edgeBetween(
  a: PositionedNode,
  b: PositionedNode,
  all: readonly LiveLink[],
): Omit<NetworkEdge, 'crossesPartition'> {
  const find = (from: PositionedNode, to: PositionedNode) =>
    all.filter((link) => link.from === from.node.name && link.to === to.node.name);
  const links = [...find(a, b), ...find(b, a)];
  const has = (state: LiveLink['state']) => links.some((link) => link.state === state);
  const broken = links.find(({ state }) => state === 'down');
  const [from, to] = broken?.from === b.node.name ? [b, a] : [a, b];
  // A direction that no agent has reported is not evidence of a one-way break.
  if (broken !== undefined) return { from, to, links, kind: has('up') || has('partial') ? 'oneWay' : 'down' };
  return { from, to, links, kind: (['partial', 'up'] as const).find(has) ?? 'unknown' };
}
