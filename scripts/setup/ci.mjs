/** @returns {boolean} whether this is a CI run, in which nothing may be skipped */
export function isCI() {
  return !['', '0', 'false'].includes(process.env.CI ?? '');
}
