/**
 * A rotation selects versions, seeds and kill points, and never whether a test runs. CI derives it from the commit, so
 * successive commits cover every choice.
 */

/** The length of every version list and every stride must divide this number. */
export const testRotationCount = 12;

export const testRotation = Number(process.env.ETCD_AGENT_TEST_ROTATION ?? 0);

/** Selects the version of this rotation. Rotation 0 selects the first. */
export function rotatingVersion<T>(versions: readonly T[]): T {
  return rotatingSample(versions, versions.length)[0]!;
}

/** Selects every `stride`-th version, seed or kill point, at an offset that depends on the rotation. */
export function rotatingSample<T>(choices: readonly T[], stride: number): readonly T[] {
  if (testRotationCount % stride !== 0)
    throw new Error(`a stride of ${stride} does not divide ${testRotationCount} rotations`);
  return choices.filter((_, index) => index % stride === testRotation % stride);
}
