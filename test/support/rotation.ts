/**
 * A test that has several variants runs one of them, selected by the rotation. CI derives the rotation from the commit,
 * so successive commits cover every variant.
 */

/** The length of every variant list and every stride must divide this number. */
export const testRotationCount = 12;

export const testRotation = Number(process.env.ETCD_AGENT_TEST_ROTATION ?? 0);

/** Selects the variant of this rotation. Rotation 0 selects the first. */
export function rotatingVariant<T>(variants: readonly T[]): T {
  return rotatingSample(variants, variants.length)[0]!;
}

/** Selects every `stride`-th case, at an offset that depends on the rotation. */
export function rotatingSample<T>(cases: readonly T[], stride: number): readonly T[] {
  if (testRotationCount % stride !== 0)
    throw new Error(`${stride} variants do not divide ${testRotationCount} rotations`);
  return cases.filter((_, index) => index % stride === testRotation % stride);
}
