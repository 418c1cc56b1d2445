/** The outages of the last 24 hours on one line. The timeline below it lists the same rows as text. */
import type { LiveCluster } from '@etcd-agent/coordinator';
import { outageStripOf } from '../model/outages.js';

export function OutageStrip({ cluster }: { cluster: LiveCluster }) {
  const { marks, summary } = outageStripOf(cluster);
  return (
    <figure class="strip">
      <svg role="img" aria-label={`${summary} in the last 24 hours`}>
        {['25%', '50%', '75%'].map((x) => (
          <line key={x} x1={x} x2={x} y2="100%" />
        ))}
        {marks.map(({ tone, x, width, height, title }) => (
          <rect
            key={title}
            class={tone}
            x={`${x}%`}
            y={`${100 - height}%`}
            width={`${width}%`}
            height={`${height}%`}
          >
            <title>{title}</title>
          </rect>
        ))}
      </svg>
      <figcaption>
        <span>24 h ago</span> <span>{summary}</span> <span>now</span>
      </figcaption>
    </figure>
  );
}
