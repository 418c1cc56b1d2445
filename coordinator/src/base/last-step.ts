/**
 * Ctrl-C ends a command at once and tells to run it again. During the last step it comes too late: the command ends as if nobody
 * had pressed it, since a second run would refuse what the first has done.
 */
let begun = false;

export function beginLastStep(): void {
  begun = true;
}

export function lastStepBegan(): boolean {
  return begun;
}
