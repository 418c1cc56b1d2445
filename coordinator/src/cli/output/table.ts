/** Formats kubectl-style tables with space-separated columns, uppercase headers and no borders, so awk can parse them. */
import Table from 'cli-table3';
import { sanitizeForTerminal } from './terminal-text.js';

const none = '';
const borderless = {
  top: none,
  'top-mid': none,
  'top-left': none,
  'top-right': none,
  bottom: none,
  'bottom-mid': none,
  'bottom-left': none,
  'bottom-right': none,
  left: none,
  'left-mid': none,
  mid: none,
  'mid-mid': none,
  right: none,
  'right-mid': none,
  middle: '  ',
};

/** Renders a table without trailing spaces. Empty cells are printed as `-` so that every row has the same column count. */
export function renderTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const body = rows.map((row) => row.map((cell) => (cell === '' ? '-' : sanitizeForTerminal(cell))));
  const lines = isPlain(head, body) ? padded([head, ...body]) : drawn(head, body);
  return lines.map((line) => line.trimEnd()).join('\n');
}

type Row = readonly string[];

/** Whether each character takes one column and each row one line. The library takes several milliseconds per table. */
function isPlain(head: Row, body: readonly Row[]): boolean {
  return [head, ...body].every(
    (row) => row.length === head.length && row.every((cell) => /^[ -~]+$/.test(cell)),
  );
}

function padded(rows: readonly Row[]): string[] {
  const widths = rows[0]!.map((_, at) => rows.reduce((max, row) => Math.max(max, row[at]!.length), 0));
  return rows.map((row) => row.map((cell, at) => cell.padEnd(widths[at]!)).join(borderless.middle));
}

function drawn(head: Row, body: readonly Row[]): string[] {
  const drawing = new Table({
    chars: borderless,
    style: { 'padding-left': 0, 'padding-right': 0, head: [], border: [] },
    head: [...head],
  });
  drawing.push(...body.map((row) => [...row]));
  return drawing.toString().split('\n');
}
