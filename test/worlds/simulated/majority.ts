/** Independent of the product's `quorum`, so that the simulation detects a bug in it. */
export function majority(voters: number): number {
  return Math.ceil((voters + 1) / 2);
}
