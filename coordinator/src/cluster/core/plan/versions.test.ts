import { expect, it } from 'vitest';
import { versionToRecord } from './versions.js';

it.each<[string, (string | undefined)[], string, string]>([
  ['nothing was upgraded', ['3.4.23', '3.4.23', '3.4.23'], '3.4.23', 'as it was'],
  ['an upgrade is under way', ['3.5.36', '3.4.23', '3.5.36'], '3.4.23', 'as it was'],
  ['all run the newer minor', ['3.5.36', '3.5.36', '3.5.30'], '3.5.30', 'the oldest of them'],
  ['one does not tell', ['3.5.36', undefined, '3.5.36'], '3.4.23', 'as it was'],
  ['a package has a suffix', ['3.4.23+dfsg', '3.4.23+dfsg', '3.4.23+dfsg'], '3.4.23', 'as it was'],
  ['nobody is wanted', [], '3.4.23', 'as it was'],
])('the version on record, where %s (%j), is %s: %s', (_, running, expected) => {
  expect(versionToRecord('3.4.23', running)).toBe(expected);
});
