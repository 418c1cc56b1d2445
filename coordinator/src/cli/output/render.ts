/** Renders a command's result as a table, JSON or YAML. */
import { stringify } from 'yaml';
import { apiVersion, type CommandView, type OutputFormat } from '../../base/view.js';
import { makeStdoutPrivate, writeStderr, writeStdout } from './streams.js';

/** Prints the result on stdout and its notes on stderr. */
export function printView(view: CommandView, format: OutputFormat): void {
  if (view.isSecret === true) makeStdoutPrivate();
  writeStdout(renderView(view, format));
  for (const note of view.notes ?? []) writeStderr(`${note}\n`);
}

/** Returns newline-terminated text for stdout, or an empty string if the view has nothing to print. */
export function renderView(view: CommandView, format: OutputFormat): string {
  if (view.document === undefined) return '';
  const document = { apiVersion, ...view.document };
  switch (format) {
    case 'table':
      return view.table === undefined || view.table === '' ? '' : `${view.table}\n`;
    case 'json':
      return `${JSON.stringify(document, null, 2)}\n`;
    case 'yaml':
      return stringify(document, { lineWidth: 0 });
  }
}
