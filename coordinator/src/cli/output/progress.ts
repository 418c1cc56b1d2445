/** Reports progress on stderr. Shows a spinner for each phase if stderr is a terminal, and plain lines otherwise. */

import { escapeControlCharacters } from '@etcd-agent/protocol';
import type { Progress } from '../../base/progress.js';
import { writeStderr } from './streams.js';

/** Minimum terminal width for showing spinners. On a narrower terminal, the spinner lines would wrap. */
const columnsMin = 40;
/** Delay before a phase's first note in plain output. It doubles with each printed note. */
const noteDelayMsMin = 5_000;
/** A long phase still shows that it advances. */
const noteDelayMsMax = 60_000;

/** @param detail without a spinner, `brief` prints only each phase's title */
export function createProgressReporter(detail: 'full' | 'brief' = 'full'): Progress {
  const { NO_COLOR, TERM } = process.env;
  const { isTTY, columns } = process.stderr;
  // Use plain output if no terminal width is reported, as on a serial console or under script(1). Otherwise, the
  // spinner would print one character per line.
  const plain = !isTTY || !(columns >= columnsMin) || NO_COLOR !== undefined || TERM === 'dumb';
  if (!plain) return spinnerProgress;
  return detail === 'brief' ? briefProgress : plainProgress;
}

/** Set while a spinner is shown, which holds back all other output until its phase finishes. */
let showBelowSpinner: ((text: string) => void) | undefined;

export function printNotice(text: string): void {
  if (showBelowSpinner === undefined) writeStderr(`  ${text}\n`);
  else showBelowSpinner(text);
}

const briefProgress: Progress = {
  phase(title, run) {
    writeStderr(`${title} ...\n`);
    return run({ note: () => {} });
  },
};

const plainProgress: Progress = {
  async phase(title, run) {
    const startedAt = performance.now();
    writeStderr(`${title} ...\n`);
    const notes = new SampledNotes();
    const value = await run({ note: (text) => notes.update(text) }).finally(() => notes.close());
    writeStderr(`${title}: done (${seconds(startedAt)})\n`);
    return value;
  },
};

/** A log cannot replace a line, so it gets only the current note, at growing intervals. A short phase prints none. */
class SampledNotes {
  private current = '';
  private printed = '';
  private delayMs = noteDelayMsMin;
  private timer: NodeJS.Timeout | undefined;
  private isClosed = false;

  update(text: string): void {
    this.current = text;
    if (!this.isClosed) this.timer ??= setTimeout(() => this.print(), this.delayMs).unref();
  }

  close(): void {
    this.isClosed = true;
    clearTimeout(this.timer);
  }

  private print(): void {
    this.timer = undefined;
    if (this.current === this.printed) return;
    this.printed = this.current;
    this.delayMs = Math.min(2 * this.delayMs, noteDelayMsMax);
    writeStderr(`  ${this.current}\n`);
  }
}

const spinnerProgress: Progress = {
  async phase(title, run) {
    const { Listr } = await import('listr2');
    const startedAt = performance.now();
    let value: Awaited<ReturnType<typeof run>> | undefined;
    const tasks = new Listr(
      [
        {
          title: escapeControlCharacters(title),
          task: async (_context, task) => {
            const note = (text: string) => {
              task.output = escapeControlCharacters(text);
            };
            showBelowSpinner = note;
            try {
              value = await run({ note });
            } finally {
              showBelowSpinner = undefined;
            }
            task.title = `${task.title} (${seconds(startedAt)})`;
          },
        },
      ],
      // listr2's own SIGINT listener would exit at once, even during a step that defers the interruption.
      { rendererOptions: { showErrorMessage: false }, forceTTY: true, registerSignalListeners: false },
    );
    // Redirect the spinner to stderr. listr2 draws on stdout by default, but stdout is reserved for command output.
    await withStdoutOnStderr(() => tasks.run());
    return value as Awaited<ReturnType<typeof run>>;
  },
};

async function withStdoutOnStderr<T>(act: () => Promise<T>): Promise<T> {
  const original = process.stdout.write;
  process.stdout.write = process.stderr.write.bind(process.stderr) as typeof process.stdout.write;
  try {
    return await act();
  } finally {
    process.stdout.write = original;
  }
}

function seconds(startedAt: number): string {
  return `${((performance.now() - startedAt) / 1000).toFixed(1)} s`;
}
