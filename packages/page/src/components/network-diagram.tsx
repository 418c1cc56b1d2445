/** Draws the members, the links between them and any partition. */
import type { LiveCluster } from '@etcd-agent/coordinator';
import type { RefObject } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import {
  canvasFor,
  canvasSize,
  type NetworkEdge,
  networkGraphOf,
  nodeRadius,
  type PositionedNode,
  type Size,
} from '../model/network.js';
import { nodeState, roleOf } from '../model/states.js';
import { pluralize, shortName } from '../model/text.js';
import { EdgeLine, edgeLabels, linkText } from './edge-line.js';
import { Badge, IconShape } from './icon.js';
import { Panel } from './panel.js';

export function NetworkDiagram({ cluster }: { cluster: LiveCluster }) {
  const drawing = useRef<SVGSVGElement>(null);
  const canvas = canvasFor(useSize(drawing));
  const { nodes, edges, sides } = networkGraphOf(cluster, canvas);
  const radius = nodeRadius(nodes.length, canvas);
  const kinds = (Object.keys(edgeLabels) as NetworkEdge['kind'][]).filter((each) =>
    edges.some(({ kind }) => kind === each),
  );
  const leader = nodes.find(({ node }) => roleOf(node) === 'leader')?.node.name;
  const aside =
    sides.length > 0 ? (
      <Badge tone="bad" word={`Partitioned: ${sides.map((side) => side.length).join(' + ')}`} />
    ) : (
      <span class="aside">{leader === undefined ? 'no leader' : `leader ${leader}`}</span>
    );
  return (
    <Panel id="network" title="Network" aside={aside}>
      <svg
        ref={drawing}
        class="drawing"
        viewBox={`${-canvas.width / 2} ${-canvas.height / 2} ${canvas.width} ${canvas.height}`}
        role="img"
        aria-label={`${pluralize(nodes.length, 'node')}, ${leader === undefined ? 'no leader' : `leader ${leader}`}`}
      >
        {sides.map((side) => (
          <Side key={side[0]!.node.name} side={side} radius={radius} />
        ))}
        {edges
          .toSorted((a, b) => Number(a.kind !== 'up') - Number(b.kind !== 'up'))
          .map((edge) => (
            <g key={`${edge.from.node.name} ${edge.to.node.name}`}>
              <title>{edge.links.map(linkText).join('\n')}</title>
              <EdgeLine
                {...edge}
                margin={radius + 8}
                isMarked={!edge.crossesPartition || nodes.length <= 4}
              />
            </g>
          ))}
        {nodes.map((placed, index) => (
          <Node key={index} placed={placed} radius={radius} isCrowded={nodes.length > 5} />
        ))}
      </svg>
      <ul class="legend" aria-hidden="true">
        {kinds.map((kind) => (
          <li key={kind}>
            <svg viewBox="0 -9 40 18" aria-hidden="true">
              <EdgeLine kind={kind} from={{ x: 0, y: 0 }} to={{ x: 40, y: 0 }} margin={1} isMarked />
            </svg>
            {edgeLabels[kind]}
          </li>
        ))}
      </ul>
      <ul class="spoken">
        {cluster.partition.map((names) => (
          <li key={names.join()}>One side of the partition: {names.join(', ')}</li>
        ))}
        {cluster.links
          .filter(({ state }) => state !== 'up')
          .map((link) => (
            <li key={`${link.from} ${link.to}`}>{linkText(link)}</li>
          ))}
      </ul>
    </Panel>
  );
}

function useSize(element: RefObject<Element | null>): Size {
  const [size, setSize] = useState<Size>(canvasSize);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => entry && setSize(entry.contentRect));
    if (element.current !== null) observer.observe(element.current);
    return () => observer.disconnect();
  }, [element]);
  return size;
}

/** Shades one side of a partition. A wide, rounded stroke pads the polygon. */
function Side({ side, radius }: { side: readonly PositionedNode[]; radius: number }) {
  const corners = side.map(({ x, y }) => `${x} ${y}`);
  return <path class="side" d={`M${corners.join('L')}z`} stroke-width={2 * radius + 20} />;
}

interface NodeProps {
  readonly placed: PositionedNode;
  readonly radius: number;
  readonly isCrowded: boolean;
}

function Node({ placed: { node, x, y }, radius, isCrowded }: NodeProps) {
  const { tone, word } = nodeState(node);
  const role = roleOf(node);
  const caption = [role, tone === 'good' ? undefined : word.toLowerCase()].filter(Boolean).join(', ');
  // Labels are on the outer side of the ring, away from the links.
  const nameY = y < -1 ? -radius - (caption === '' ? 14 : 28) : radius + 23;
  const nameX = isCrowded ? x / 12 : 0;
  return (
    <g class={`node ${tone} ${role ?? ''}`} transform={`translate(${x} ${y})`} data-node={node.name}>
      <title>{[node.name, role, word].filter(Boolean).join(', ')}</title>
      {role === 'leader' && <circle class="halo" r={radius + 4.5} />}
      <circle class="body" r={radius} />
      <g transform={`scale(${radius / 17})`}>
        <IconShape tone={tone} />
      </g>
      {role === 'leader' && (
        <g class="crown" transform={`translate(${radius * 0.85} ${-radius * 0.85})`}>
          <circle r="9" />
          <path d="M-4.5 3.5-5.5-3-2.3-.6 0-4.5 2.3-.6 5.5-3 4.5 3.5z" />
        </g>
      )}
      <text class="name" x={nameX} y={nameY}>
        {shortName(node.name, isCrowded ? 10 : 13)}
      </text>
      <text class="caption" x={nameX} y={nameY + 14}>
        {caption}
      </text>
    </g>
  );
}
