// What a person sees while the setup works, on stderr: nothing for what takes under a second, one line per step for
// the rest. On a terminal the running steps share one line that counts up in place; otherwise (no TTY, NO_COLOR) a step
// prints its line when it starts, and another only if it fails.

const afterMs = 1000;
const live = process.stderr.isTTY === true && !process.env.NO_COLOR && process.env.TERM !== 'dumb';
const clearLine = '\r\u001b[2K';
/** The steps on the live line. @type {Set<() => string>} */
const running = new Set();

/**
 * Runs `work`, showing `label` once it has taken more than a second.
 * @template T @param {string} label @param {() => Promise<T>} work @returns {Promise<T>}
 */
export async function step(label, work) {
  const started = performance.now();
  const seconds = () => ((performance.now() - started) / 1000).toFixed(1);
  const status = () => `${label} ${seconds()} s`;
  let shown = false;
  const timer = setInterval(() => {
    if (live) {
      running.add(status);
      print('');
    } else if (!shown) print(`… ${label}\n`);
    shown = true;
  }, afterMs);
  const finish = (mark) => {
    clearInterval(timer);
    running.delete(status);
    if (shown && (live || mark === '✗')) print(`${mark} ${label} (${seconds()} s)\n`);
  };
  try {
    const result = await work();
    finish('✓');
    return result;
  } catch (error) {
    finish('✗');
    throw error;
  }
}

/** A line a person must not miss: something is not as asked, but the work goes on. */
export function warn(message) {
  print(`warning: ${message}\n`);
}

/** Prints `lines` above the live line, and redraws it. @param {string} lines @returns {void} */
function print(lines) {
  const statuses = [...running].map((status) => `… ${status()}`).join('  ');
  // A line that wraps cannot be erased.
  const fitted = statuses.slice(0, (process.stderr.columns || 80) - 1);
  process.stderr.write(live ? `${clearLine}${lines}${fitted}` : lines);
}
