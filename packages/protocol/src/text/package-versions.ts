/** Orders the versions of packages and of the programs in them. */

/**
 * Compares two versions and returns a negative number if `a` is older. Digits are compared numerically and letters as
 * text. `~` sorts first, so 1.0~rc1 < 1.0.
 *
 * The ordering matches dpkg and rpm for the version formats that our packages use.
 */
export function comparePackageVersions(a: string, b: string): number {
  const [version = '', release = ''] = a.split(lastHyphen);
  const [otherVersion = '', otherRelease = ''] = b.split(lastHyphen);
  return compareFields(version, otherVersion) || compareFields(release, otherRelease);
}

/**
 * Returns whether a package or program is later than the program with the version `own`. A checkout has no build ID, and
 * may be any build of its release.
 */
export function isLaterBuild(other: string, own: string): boolean {
  const [version = ''] = other.split(lastHyphen);
  return !version.startsWith(`${own}+`) && compareFields(version, own) > 0;
}

const lastHyphen = /-(?=[^-]*$)/;

function compareFields(a: string, b: string): number {
  const left = partsOf(a);
  const right = partsOf(b);
  for (let at = 0; at < Math.max(left.length, right.length); at += 1) {
    const difference = compareParts(left[at], right[at]);
    if (difference !== 0) return difference;
  }
  return 0;
}

function partsOf(version: string): string[] {
  return version.match(/\d+|[A-Za-z]+|~/g) ?? [];
}

function compareParts(a: string | undefined, b: string | undefined): number {
  if (a === b) return 0;
  if (a === '~') return -1;
  if (b === '~') return 1;
  if (a === undefined) return -1;
  if (b === undefined) return 1;
  const isNumber = /^\d/.test(a);
  const isOtherNumber = /^\d/.test(b);
  if (isNumber && isOtherNumber) return Number(a) - Number(b);
  if (isNumber !== isOtherNumber) return isNumber ? 1 : -1;
  return a < b ? -1 : 1;
}
