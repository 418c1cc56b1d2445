/** Cleanups that run when the command ends, even after Ctrl-C. This module has no imports, so that it loads quickly. */

const cleanups = new Map<string, () => Promise<void>>();
let isInterrupted = false;
let isEnding = false;
let hasReader = true;

/** A host that does not respond in this time treats the command's working copies as leftovers. */
const interruptedCleanupMsMax = 2_000;

/** Replaces any cleanup with the same key. `cleanup` must not reject. */
export function onCommandEnd(key: string, cleanup: () => Promise<void>): void {
  cleanups.set(key, cleanup);
}

/** Runs the cleanups in parallel, and waits at most `msMax` for them. */
export async function endCommand(msMax: number): Promise<void> {
  isEnding = true;
  const running = [...cleanups.values()].map((cleanup) => cleanup());
  let timer: NodeJS.Timeout | undefined;
  await Promise.race([Promise.all(running), new Promise((resolve) => (timer = setTimeout(resolve, msMax)))]);
  clearTimeout(timer);
  cleanups.clear();
}

/** Runs the cleanups, and then `exit`. Meanwhile, `unlessInterrupted` keeps the command from continuing. */
export function interruptCommand(exit: () => void): void {
  if (cleanups.size === 0) {
    exit();
    return;
  }
  isInterrupted = true;
  void endCommand(interruptedCleanupMsMax).then(exit);
}

/**
 * Interrupts a command that streams its output. Any other prints its result last, and is left to finish, because a
 * change must still back up the state.
 */
export function onOutputClosed(exit: () => void): void {
  hasReader = false;
  if (!isEnding) interruptCommand(exit);
}

export function isOutputClosed(): boolean {
  return !hasReader;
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
