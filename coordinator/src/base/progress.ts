/** Progress reporting for work that takes more than a second. */
export interface PhaseReporter {
  /**
   * Shows what the phase is waiting for, replacing the previous note. Plain output samples the notes, so use
   * `showNotice` for a message that must not be lost.
   */
  note(text: string): void;
}

export interface Progress {
  /** Runs one phase of an operation. Displays `title`, followed by the outcome when the phase finishes. */
  phase<T>(title: string, run: (report: PhaseReporter) => Promise<T>): Promise<T>;
}

/** Runs a phase that returns a result for each host. Shows it as failed if any host has failed, but still returns them all. */
export async function phaseWithResults<Result>(
  progress: Progress,
  title: string,
  hasFailed: (result: Result) => boolean,
  run: (report: PhaseReporter) => Promise<Result[]>,
): Promise<Result[]> {
  let results: Result[] | undefined;
  try {
    return await progress.phase(title, async (report) => {
      results = await run(report);
      if (results.some(hasFailed)) throw new Error(`${title} failed`);
      return results;
    });
  } catch (error) {
    if (results === undefined) throw error;
    return results;
  }
}

/** Rounds progress down to multiples of `step` percent, and reports each one once, starting at 0%. */
export function throttleByPercent(
  step: number,
  report: (percent: number, total: number) => void,
): (done: number, total: number) => void {
  let reported = -1;
  return (done, total) => {
    const percent = Math.floor((done / total) * (100 / step)) * step;
    if (percent === reported) return;
    reported = percent;
    report(percent, total);
  };
}
