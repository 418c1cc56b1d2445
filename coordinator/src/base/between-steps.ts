/**
 * Ctrl-C between two steps of a long command. A step that leaves a member stopped when it is cut short ends first; a second Ctrl-C
 * ends the command at once.
 */
let step: string | undefined;
let asked = false;

/** Runs one step; `what` is printed when Ctrl-C has to wait for it. */
export async function untilStepEnds<T>(what: string, run: () => Promise<T>): Promise<T> {
  step = what;
  try {
    return await run();
  } finally {
    step = undefined;
  }
}

/** For the handler of Ctrl-C. True: the command goes on until its step has ended. */
export function stepEndsFirst(): boolean {
  if (step === undefined || asked) return false;
  asked = true;
  process.stderr.write(`\n${step}; the command stops after that. Ctrl-C again stops it at once.\n`);
  return true;
}

/** Ctrl-C was pressed during a step that has ended since. */
export function isInterrupted(): boolean {
  return asked;
}
