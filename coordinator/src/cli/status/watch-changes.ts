/** The output of `status --watch` for pipes and scripts: the state at the start, and again whenever it changes. */
import { stringify } from 'yaml';
import { exitCodes } from '../../base/failure.js';
import { apiVersion, type OutputFormat } from '../../base/view.js';
import type { LiveStatusDocument, TimelineEntry } from '../../cluster/live/document.js';
import type { StatusObservation } from './observer.js';
import { clusterStateLines, isLiveDocumentStale, timelineLine } from './watch-frame.js';

/** Values that change all the time in a healthy cluster, and do not count as a change. */
const volatileField =
  /Ms$|^(observedAt|timeline|outages|rejectedClients|latency|database|dbSize|raftIndex|daysLeft|newest)$/;
const durationInText = /\b(\d+(\.\d+)? ?(ms|s|min|m|h|d) ?)+\b/g;
/** Evidence has ages, counters and sizes. Only its words count as a change. */
const evidenceFields = ['detail', 'reason', 'cause', 'text'];
const numberInText = /\b\d[\d.:TZ-]*( ?([KMGT]i)?B\b)?/g;
/** Agents alternate between these words for a slow member, depending on which request timed out. */
const timeoutWords = /\b(down or unhealthy|down|unhealthy|unresponsive)\b/g;

/** Returns a function that gives the text to print for each document. The text is empty if nothing has changed. */
export function statusChangeFormatter(
  format: OutputFormat,
): (document: LiveStatusDocument, status: StatusObservation['status'] | undefined) => string {
  let printed = '';
  let knownEntries: Set<string> | undefined;
  const isNew = (state: unknown, cluster: LiveStatusDocument['cluster']) => {
    const before = printed;
    const slowFigures = (cluster?.nodes ?? []).flatMap(({ latency }) => latency?.slow?.figure ?? []);
    printed = JSON.stringify(state, (key, value) => {
      if (volatileField.test(key)) return undefined;
      if (typeof value !== 'string') return value;
      const text = slowFigures
        .reduce((rest, figure) => rest.replaceAll(figure, ''), value)
        .replace(durationInText, '');
      return evidenceFields.includes(key) ? text.replace(numberInText, '') : text;
    });
    if (format === 'table' && slowFigures.length > 0) printed = printed.replace(timeoutWords, 'failing');
    return printed !== before;
  };
  const newEntries = (timeline: readonly TimelineEntry[]) => {
    const keyOf = ({ id, kind, nodes }: TimelineEntry) => `${id} ${kind} ${nodes.join()}`;
    const entries = timeline.filter((entry) => knownEntries?.has(keyOf(entry)) === false);
    knownEntries = new Set(timeline.map(keyOf));
    return entries.reverse();
  };
  return (document, status) => {
    const { cluster, error, sentAt } = document;
    if (cluster === null && error === null) return '';
    if (format !== 'table') {
      const data = { apiVersion, ...scriptDocument(document, status) };
      if (!isNew(data, cluster)) return '';
      return format === 'json' ? `${JSON.stringify(data)}\n` : `---\n${stringify(data, { lineWidth: 0 })}`;
    }
    const events = cluster === null ? [] : newEntries(cluster.timeline).map(timelineLine);
    const [first, ...rest] = clusterStateLines(document);
    const shown = { ...cluster, links: null, partition: null, runningCommand: null };
    const state = isNew([shown, error, isLiveDocumentStale(document)], cluster)
      ? [`${sentAt.replace(/\.\d+Z$/, 'Z')}  ${first}`, ...rest.map((line) => `  ${line}`)]
      : [];
    return [...events, ...state].map((line) => `${line}\n`).join('');
  };
}

function scriptDocument(document: LiveStatusDocument, status: StatusObservation['status'] | undefined) {
  const { cluster, error } = document;
  if (cluster === null || isLiveDocumentStale(document)) {
    const why = error?.what ?? 'the current observation is taking too long';
    return { kind: 'StatusUnknown', observedAt: cluster?.observedAt ?? null, why };
  }
  return { ...status, observedAt: cluster.observedAt, exitCode: exitCodes[cluster.verdict] };
}
