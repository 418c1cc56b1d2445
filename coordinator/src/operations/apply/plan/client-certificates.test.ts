import { expect, test } from 'vitest';
import { clientCertificateWarnings } from './client-certificates.js';

test.each([
  ['require', undefined, ['--no-cn', '192.0.2.7']],
  ['ignore', undefined, ['without a certificate', '--no-cn']],
  ['ignore', 'require', ['without a certificate']],
  [undefined, 'require', ['kube-apiserver']],
  ['require', 'ignore', ['revocation']],
] as const)(
  'changing the client certificate mode from %s to %s warns about the affected clients',
  (before, after, words) => {
    const text = clientCertificateWarnings(before, after, ['192.0.2.7']).join('\n');
    for (const word of words) expect(text).toContain(word);
    expect(text.includes('--no-cn')).toBe(after === undefined);
  },
);

test('an unchanged setting causes no warning', () => {
  expect(clientCertificateWarnings('require', 'require', ['192.0.2.7'])).toEqual([]);
});
