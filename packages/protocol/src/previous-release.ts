/**
 * The oldest release whose programs work with this one, and how its wire format differs. Other code that exists only for
 * that release has a comment that starts with its number, like those below.
 */
import { comparePackageVersions } from './text/package-versions.js';

export const previousRelease = '0.6.0';

/** Whether a program reports a version that this release cannot work with. */
export function isBeforePreviousRelease(version: string): boolean {
  return comparePackageVersions(version, previousRelease) < 0;
}

/** Whether a program is any build of the previous release. It rejects the request fields that were added later. */
export function isPreviousRelease(version: string): boolean {
  return version.split('+')[0] === previousRelease;
}

/** For 0.6.0: its coordinator reads this number with `agent.level`. Delete both. */
export const agentLevel = 15;

/**
 * For 0.6.0: its programs reject unknown fields in results, so they must not receive these. A path passes through arrays.
 * Delete this table and `omitAddedFields`, and make the fields required.
 */
export const addedResultFields: Readonly<Record<string, readonly string[]>> = {
  'agent.hello': ['isRetired'],
  'snapshot.describe': ['backend.lineage'],
};

/** Returns a copy of a method's result that 0.6.0 accepts. */
export function omitAddedFields(method: string, result: unknown): unknown {
  return (addedResultFields[method] ?? []).reduce((rest, path) => omit(rest, path.split('.')), result);
}

function omit(value: unknown, path: readonly string[]): unknown {
  if (Array.isArray(value)) return value.map((element) => omit(element, path));
  const [name = '', ...below] = path;
  if (typeof value !== 'object' || value === null || !(name in value)) return value;
  const { [name]: field, ...others } = value as Record<string, unknown>;
  return below.length === 0 ? others : { ...others, [name]: omit(field, below) };
}
