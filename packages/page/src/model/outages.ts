/** The layout of the strip that shows the outages of the last 24 hours. */
import type { LiveCluster } from '@etcd-agent/coordinator';
import { formatTime, pluralize } from './text.js';

type Outage = LiveCluster['outages'][number];

/** In drawing order, so that nothing covers the worst. The height distinguishes them without color. */
const outageStyles = [
  { tone: 'paused', height: 35 },
  { tone: 'warn', height: 65 },
  { tone: 'bad', height: 100 },
] as const;

const dayMs = 24 * 3_600_000;
/** To scale, most outages would be narrower than a pixel. */
const widthMin = 1.2;

/** Positions and sizes are percentages of the strip. */
export function outageStripOf({ outages, observedAt }: Pick<LiveCluster, 'outages' | 'observedAt'>) {
  const nowMs = Date.parse(observedAt);
  const percentAt = (atMs: number) => Math.max(0, 100 - (100 * (nowMs - atMs)) / dayMs);
  const marks = outageStyles.flatMap((style) =>
    outages
      .filter((outage) => outageStyle(outage) === style)
      .map(({ startedAt, endedAt, text }) => {
        const x = Math.min(percentAt(Date.parse(startedAt)), 100 - widthMin);
        const width = Math.max(widthMin, percentAt(Date.parse(endedAt ?? observedAt)) - x);
        return { ...style, x, width, title: `${formatTime(new Date(startedAt))}: ${text}` };
      }),
  );
  const count = marks.filter(({ tone }) => tone !== 'paused').length;
  const summary = count === 0 ? 'No unplanned outage recorded' : pluralize(count, 'unplanned outage');
  return { marks, summary };
}

export function outageStyle({ cause, scope }: Outage) {
  const [minor, member, cluster] = outageStyles;
  if (cause === 'planned' || scope === 'election') return minor;
  return scope === 'cluster' ? cluster : member;
}
