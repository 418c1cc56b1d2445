/** Draws the link between two nodes. Each kind has its own line pattern and mark. */
import type { LiveLink } from '@etcd-agent/coordinator';
import type { NetworkEdge, Point } from '../model/network.js';

export const edgeLabels: Readonly<Record<NetworkEdge['kind'], string>> = {
  up: 'connected',
  partial: 'etcd or agent failing',
  oneWay: 'one way only',
  down: 'broken',
  unknown: 'not reported',
};

export function linkText({ from, to, state, text }: LiveLink): string {
  return `${from} to ${to}: ${state === 'unknown' ? edgeLabels.unknown : text}`;
}

interface EdgeLineProps {
  readonly kind: NetworkEdge['kind'];
  readonly from: Point;
  readonly to: Point;
  /** The distance between each point and its end of the line. */
  readonly margin: number;
  /** False omits the mark on a broken link, because a large partition has too many of them. */
  readonly isMarked: boolean;
}

export function EdgeLine({ kind, from, to, margin, isMarked }: EdgeLineProps) {
  const half = Math.hypot(to.x - from.x, to.y - from.y) / 2 - margin;
  const degrees = (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;
  const middle = `translate(${(from.x + to.x) / 2} ${(from.y + to.y) / 2})`;
  const cross = (
    <g class="cross" transform={`rotate(${-degrees})`}>
      <circle r="7" />
      <path d="M-2.6-2.6l5.2 5.2m0-5.2-5.2 5.2" />
    </g>
  );
  return (
    <g class={`edge ${kind} ${isMarked ? '' : 'faint'}`} transform={`${middle} rotate(${degrees})`}>
      {kind === 'oneWay' ? (
        <>
          <path class="works" d={`M${half} 4H${-half}l7 4.5`} />
          <path class="wire" d={`M${-half}-4H${half}`} />
          <path class="head" d={`M${half}-4l-7-4.5`} />
          <g transform="translate(0 -4) scale(.85)">{cross}</g>
        </>
      ) : (
        <path class="wire" d={`M${-half} 0H${half}`} />
      )}
      {kind === 'down' && isMarked && cross}
    </g>
  );
}
