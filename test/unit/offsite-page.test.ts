/** Operators copy the policies and the lifecycle rule from docs/guides/offsite.md. */
import { expect, test } from 'vitest';
import { ManualPage } from '../support/manual/page.js';

const examples = new ManualPage('docs/guides/offsite.md')
  .steps()
  .filter(({ language }) => language === 'json')
  .map(({ text }) => JSON.parse(text));

test('the lifecycle rule expires noncurrent versions and never a current backup', () => {
  const rules = examples.flatMap(({ Rules = [] }) => Rules);
  expect(rules).toMatchObject([{ NoncurrentVersionExpiration: { NoncurrentDays: expect.any(Number) } }]);
  expect(rules[0].Expiration).toEqual({ ExpiredObjectDeleteMarker: true });
});

test('the KMS statement allows both actions that a multipart upload needs', () => {
  expect(examples.map(({ Action }) => Action)).toContainEqual(['kms:GenerateDataKey', 'kms:Decrypt']);
});
