/** The rows of the downtime benchmark, and their table. */
import { median } from '../../bench/support/statistics.js';
import type { Sides } from './downtime-cluster.js';

/** The downtime that the agent may add to plain etcd's. */
export const extraMsMax = 3_000;

/** A value is null if it depends on a run that has no such figure. */
export interface Summary {
  readonly medianMs: number | null;
  readonly worstMs: number | null;
}

const figureLabels = {
  noWritesMs: 'no writes',
  allServeMs: 'all serve',
  untilExecMs: 'until exec',
  longestPauseMs: 'longest pause',
  startMs: 'start',
  stopMs: 'stop',
} as const;
type FigureName = keyof typeof figureLabels;

/** `agent` and `plain` list the runs. */
export interface Row extends Sides<readonly object[]> {
  readonly name: string;
  readonly title: string;
  readonly figures: Partial<Record<FigureName, Sides<Summary>>>;
  /** Applies to the first figure. */
  readonly aim: string;
  readonly isMet: boolean;
}

export function summarize<Name extends FigureName>(
  { agent, plain }: Sides<readonly Readonly<Record<Name, number | null>>[]>,
  figure: Name,
): Sides<Summary> {
  return {
    agent: summaryOf(agent.map((run) => run[figure])),
    plain: summaryOf(plain.map((run) => run[figure])),
  };
}

function summaryOf(values: readonly (number | null)[]): Summary {
  const times = values.filter((ms) => ms !== null);
  if (times.length < values.length) return { medianMs: null, worstMs: null };
  return { medianMs: median(times), worstMs: Math.max(...times) };
}

/** Null means that the cluster needs an operator. */
export function isCloseToPlain(agentMs: number | null, plainMs: number | null): boolean {
  return agentMs !== null && (plainMs === null || agentMs <= plainMs + extraMsMax);
}

export function formatTable(rows: readonly Row[]): string {
  const headings = ['EVENT', 'FIGURE', 'AGENT: MEDIAN', 'WORST', 'PLAIN: MEDIAN', 'WORST', 'AIM'];
  const lines = [headings, ...rows.flatMap(linesOf)];
  const widths = headings.map((_, column) => Math.max(...lines.map((cells) => cells[column]?.length ?? 0)));
  const align = (cell: string, column: number): string => {
    const isTime = column >= 2 && column < headings.length - 1;
    return isTime ? cell.padStart(widths[column] ?? 0) : cell.padEnd(widths[column] ?? 0);
  };
  return lines.map((cells) => cells.map(align).join('  ').trimEnd()).join('\n');
}

function linesOf({ title, figures, aim, isMet }: Row): string[][] {
  return Object.entries(figures).map(([name, { agent, plain }], at) => {
    const times = [agent.medianMs, agent.worstMs, plain.medianMs, plain.worstMs];
    const cells = [
      figureLabels[name as FigureName],
      ...times.map(name === 'untilExecMs' ? formatStart : formatTime),
    ];
    return at === 0 ? [title, ...cells, `${isMet ? 'met' : 'missed'}: ${aim}`] : ['', ...cells];
  });
}

export function formatTime(ms: number | null): string {
  return ms === null ? 'needs an operator' : `${(ms / 1000).toFixed(1)} s`;
}

export function formatStart(ms: number | null): string {
  return ms === null ? 'no start' : `${(ms / 1000).toFixed(2)} s`;
}
