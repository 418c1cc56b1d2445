/** The outages of the last 24 hours on one line. The timeline below it lists the same rows as text. */
import type { LiveCluster } from '@etcd-agent/coordinator';
import { formatTime, pluralize } from '../model/text.js';

const dayMs = 24 * 3_600_000;
/** A percentage of the strip. To scale, most outages would be narrower than a pixel. */
const widthMin = 0.6;

export function OutageStrip({ cluster: { outages, observedAt } }: { cluster: LiveCluster }) {
  const percentAt = (at: string) =>
    Math.max(0, 100 - (100 * (Date.parse(observedAt) - Date.parse(at))) / dayMs);
  const count = outages.filter(({ cause, scope }) => cause !== 'planned' && scope !== 'election').length;
  const summary = count === 0 ? 'No unplanned outage recorded' : pluralize(count, 'unplanned outage');
  // The worst are drawn last, so that nothing covers them.
  const marks = ['busy', 'warn', 'bad'].flatMap((tone) => outages.filter((each) => toneOf(each) === tone));
  return (
    <figure class="strip">
      <svg role="img" aria-label={`${summary} in the last 24 hours`}>
        {marks.map((outage) => {
          const { startedAt, endedAt, text } = outage;
          const x = Math.min(percentAt(startedAt), 100 - widthMin);
          const width = Math.max(widthMin, percentAt(endedAt ?? observedAt) - x);
          return (
            <rect
              key={startedAt + text}
              class={toneOf(outage)}
              x={`${x}%`}
              y={outage.scope === 'cluster' ? 0 : '45%'}
              width={`${width}%`}
              height="100%"
            >
              <title>{`${formatTime(new Date(startedAt))}: ${text}`}</title>
            </rect>
          );
        })}
      </svg>
      <figcaption>
        <span>24 h ago</span> <span>{summary}</span> <span>now</span>
      </figcaption>
    </figure>
  );
}

function toneOf({ cause, scope }: LiveCluster['outages'][number]): string {
  if (cause === 'planned' || scope === 'election') return 'busy';
  return scope === 'cluster' ? 'bad' : 'warn';
}
