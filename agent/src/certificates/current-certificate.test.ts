import { expect, test } from 'vitest';
import { isCurrentCertificate, withoutPeerPins } from './current-certificate.js';

const presented = { fingerprint256: 'certificate', publicKeySha256: 'key' };
const outdated = { certificateSha256: 'other', publicKeySha256: 'other' };

test.each([
  [{ certificateSha256: 'certificate' }, true],
  [{ certificateSha256: 'other', publicKeySha256: 'key' }, true],
  [{ certificateSha256: 'other' }, false],
  [outdated, false],
])('a certificate matches the pin %j: %s', (pin, isCurrent) => {
  expect(isCurrentCertificate(presented, pin)).toBe(isCurrent);
});

test('any certificate matches once the pins are removed', () => {
  expect(isCurrentCertificate(presented, withoutPeerPins({ agents: [outdated] } as never).agents[0]!)).toBe(
    true,
  );
});
