/**
 * Quorum arithmetic: how many voters must agree and how many can fail. Learners never count. The caller determines
 * which members are voters and which are healthy.
 */

/** The number of voters that must agree for the cluster to make progress: a strict majority. */
export function quorum(voters: number): number {
  assertCount('voters', voters, 1);
  return Math.floor(voters / 2) + 1;
}

/** The number of voters that the cluster can lose without losing quorum. */
export function failureTolerance(voters: number): number {
  return voters - quorum(voters);
}

/** Whether the healthy voters form a majority. Throws RangeError if `healthy` exceeds `voters`. */
export function hasQuorum(voters: number, healthy: number): boolean {
  assertCount('healthy', healthy, 0);
  if (healthy > voters)
    throw new RangeError(
      `the number of healthy voters (${healthy}) exceeds the number of voters (${voters})`,
    );
  return healthy >= quorum(voters);
}

function assertCount(what: string, count: number, least: number): void {
  if (!Number.isSafeInteger(count) || count < least) {
    throw new RangeError(`${what} must be a whole number of at least ${least}, not ${count}`);
  }
}
