/** Limits the rate of progress messages. */
export function throttleProgress(act: (value: number) => void): (value: number) => void {
  let lastMs = performance.now();
  return (value) => {
    if (performance.now() - lastMs < 1_000) return;
    lastMs = performance.now();
    act(value);
  };
}
