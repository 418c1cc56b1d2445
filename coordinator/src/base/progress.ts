/** The port that reports work of more than a second. */
export interface PhaseReport {
  /** What the phase waits for right now; replaces the former note. */
  note(text: string): void;
}

export interface Progress {
  /** Runs one phase under a title; its outcome is shown when it ends. */
  phase<T>(title: string, run: (report: PhaseReport) => Promise<T>): Promise<T>;
}

/**
 * Tells each time that `step` percent more of `total` are done, the first time at zero. For work that reports every piece, where
 * plain progress writes a line a note.
 */
export function byPercent(
  step: number,
  tell: (percent: number, total: number) => void,
): (done: number, total: number) => void {
  let told = -1;
  return (done, total) => {
    const percent = Math.floor((done / total) * (100 / step)) * step;
    if (percent === told) return;
    told = percent;
    tell(percent, total);
  };
}
