/** Cleanups that run when the command ends, even after Ctrl-C. This module has no imports, so that it loads quickly. */

const cleanups = new Map<string, () => Promise<void>>();
let isInterrupted = false;

/** Replaces any cleanup with the same key. `cleanup` must not reject. */
export function onCommandEnd(key: string, cleanup: () => Promise<void>): void {
  cleanups.set(key, cleanup);
}

export function hasCleanups(): boolean {
  return cleanups.size > 0;
}

/** Runs the cleanups in parallel, and waits at most `msMax` for them. */
export async function endCommand(msMax: number): Promise<void> {
  const running = [...cleanups.values()].map((cleanup) => cleanup());
  let timer: NodeJS.Timeout | undefined;
  await Promise.race([Promise.all(running), new Promise((resolve) => (timer = setTimeout(resolve, msMax)))]);
  clearTimeout(timer);
  cleanups.clear();
}

/** From now on, `unlessInterrupted` stops the command, so that it does not continue while the cleanups run. */
export function interruptCommand(): void {
  isInterrupted = true;
}

/** After an interruption, neither starts `act` nor settles. */
export async function unlessInterrupted<T>(act: () => Promise<T>): Promise<T> {
  const never = new Promise<never>(() => {});
  if (isInterrupted) return never;
  try {
    return await act();
  } finally {
    if (isInterrupted) await never;
  }
}
