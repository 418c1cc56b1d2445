/** The agents' events and the operators' commands, newest first. */

import type { LiveCluster, TimelineEntry } from '@etcd-agent/coordinator';
import { useMemo, useState } from 'preact/hooks';
import { outageStyle } from '../model/outages.js';
import type { DisplayState } from '../model/states.js';
import { formatDate, formatTime, formatTimeZone } from '../model/text.js';
import { Icon } from './icon.js';
import { OutageStrip } from './outage-strip.js';
import { OptionPicker, Panel } from './panel.js';

const sources = { all: 'All', agent: 'Agents', operator: 'Operators' } as const;

const kinds: Readonly<Record<TimelineEntry['kind'], DisplayState>> = {
  started: { tone: 'busy', word: 'started' },
  done: { tone: 'good', word: 'done' },
  failed: { tone: 'bad', word: 'failed' },
  waiting: { tone: 'warn', word: 'waiting' },
  refused: { tone: 'warn', word: 'refused' },
};

export function Timeline({ cluster }: { cluster: LiveCluster }) {
  const { timeline, outages, observedAt } = cluster;
  const [source, setSource] = useState<keyof typeof sources>('all');
  // The page renders every second, and this is by far its longest list.
  const days = useMemo(() => {
    const shown = timeline.filter((each) => source === 'all' || each.source === source);
    const byDay = Map.groupBy(shown, ({ at }) => formatDate(new Date(at)));
    const today = formatDate(new Date(observedAt));
    return [...byDay].map(([day, entries]) => (
      <div key={day}>
        <h3>
          {day === today ? 'Today' : day} <span>{formatTimeZone(new Date(entries[0]!.at))}</span>
        </h3>
        <ol>
          {entries.map((entry) => (
            <Entry key={entry.id} entry={entry} outages={outages} />
          ))}
        </ol>
      </div>
    ));
  }, [timeline, outages, observedAt, source]);
  const filter = (
    <OptionPicker label="Show entries from" options={sources} value={source} onChange={setSource} />
  );
  return (
    <Panel id="timeline" title="Timeline" aside={filter}>
      <OutageStrip cluster={cluster} />
      {days.length === 0 ? <p class="empty">No repairs or changes have been recorded.</p> : days}
    </Panel>
  );
}

function Entry({ entry, outages }: { entry: TimelineEntry; outages: LiveCluster['outages'] }) {
  const { at, nodes, kind, rule, title, text } = entry;
  const outage = outages.find((each) => each.startedAt === at && each.text === text);
  // An outage has the same color as on the strip.
  const { tone, word } = outage ? { tone: outageStyle(outage).tone, word: 'ongoing' } : kinds[kind];
  const showsWord = outage ? outage.endedAt === null : kind !== 'done' || rule === null;
  return (
    <li class="entry" data-rule={rule}>
      <time dateTime={at}>{formatTime(new Date(at))}</time>
      <Icon tone={tone} />
      <p class="line">
        <span class="what">
          <strong class={rule === null ? 'typed' : ''} title={rule ?? undefined}>
            {title}
          </strong>{' '}
          {showsWord && <span class={`kind ${tone}`}>{word}</span>}
        </span>{' '}
        <span class="facts" title={nodes.join(', ')}>
          {nodes.join(', ')}
        </span>
      </p>
      <p class="text" title={text}>
        {text}
      </p>
    </li>
  );
}
