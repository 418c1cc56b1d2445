/** Progress reporting for work that takes more than a second. */
export interface PhaseReport {
  /** Shows what the phase is waiting for, replacing the previous note. */
  note(text: string): void;
}

export interface Progress {
  /** Runs a titled phase and shows its outcome when it finishes. */
  phase<T>(title: string, run: (report: PhaseReport) => Promise<T>): Promise<T>;
}

/**
 * Throttles progress updates to one every `step` percent, starting at zero. Plain output prints a line per note, so
 * reporting every chunk would flood it.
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
