/** Draws frames on the terminal's alternate screen, and restores the terminal afterward. */
import type { StyledLine } from './watch-frame.js';

/** The alternate screen, a hidden cursor and no line wrapping. */
const enterAlternateScreen = '\x1b[?1049h\x1b[?25l\x1b[?7l';
const exitAlternateScreen = '\x1b[0m\x1b[?7h\x1b[?25h\x1b[?1049l';
const styles = { good: '1;32', warning: '1;33', bad: '1;31', faint: '2' } as const;

type Frame = (size: { columns: number; rows: number }) => readonly StyledLine[];

/** Rewrites only the rows that differ, so that the screen does not flicker and selected text stays selected. */
export function repaintChangedRows(before: readonly string[], after: readonly string[]): string {
  return after.map((row, at) => (row === before[at] ? '' : `\x1b[${at + 1};1H\x1b[2K${row}`)).join('');
}

/** Shows `frame` until `close` is called. Calls `quit` if the user presses q or Ctrl-C. */
export function openWatchScreen(frame: Frame, quit: () => void): { draw(): void; close(): void } {
  const { stdin, stdout } = process;
  const hasColors = stdout.hasColors();
  let shown: readonly string[] = [];
  const draw = () => {
    // A serial console or a new pseudoterminal can report a size of 0.
    const rows = frame({ columns: stdout.columns || 80, rows: stdout.rows || 24 }).map(({ text, tone }) =>
      hasColors && tone !== undefined ? `\x1b[${styles[tone]}m${text}\x1b[0m` : text,
    );
    stdout.write(repaintChangedRows(shown, rows));
    shown = rows;
  };
  const redraw = () => {
    shown = [];
    draw();
  };
  // Raw mode keeps typed characters from being echoed into the frame, and from reaching the shell afterward.
  const acquire = () => {
    if (stdin.isTTY) stdin.setRawMode(true);
    stdout.write(enterAlternateScreen);
    redraw();
  };
  const release = () => {
    stdout.write(exitAlternateScreen);
    if (stdin.isTTY) stdin.setRawMode(false);
  };
  const onKeys = (keys: Buffer) => {
    if (['q', '\x03', '\x04'].some((key) => keys.includes(key))) return quit();
    if (!keys.includes('\x1a')) return redraw();
    // In raw mode, the terminal does not suspend the job on Ctrl-Z. The call returns when the job is resumed.
    release();
    process.kill(0, 'SIGTSTP');
    acquire();
  };
  acquire();
  // Keeps the age current between observations.
  const ticker = setInterval(draw, 1_000);
  stdout.on('resize', redraw);
  if (stdin.isTTY) stdin.on('data', onKeys).on('error', quit);
  process.once('exit', release);
  return {
    draw,
    close() {
      clearInterval(ticker);
      stdout.off('resize', redraw);
      stdin.off('data', onKeys);
      process.off('exit', release);
      release();
    },
  };
}
