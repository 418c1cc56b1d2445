import { expect, test } from 'vitest';
import { p256, rsa2048, sampleAuthority } from '../testdata/samples.js';
import { isIntactCaBundle, isKeyPair } from './damage.js';

/** Returns one variant for each line, in which one character is changed. */
function variantsOf(pem: string): string[] {
  return [...pem.matchAll(/(?<=^.{12}).(?=.{4})/gm)].map(
    ({ index }) => `${pem.slice(0, index)}${pem[index] === 'A' ? 'B' : 'A'}${pem.slice(index + 1)}`,
  );
}

test.each([p256, rsa2048])('damage to any line of a key or a CA bundle is detected (%j)', async (kind) => {
  const { certificate, key } = await sampleAuthority({ key: kind });
  const bundle = certificate + (await sampleAuthority({ CN: 'previous' })).certificate;
  expect(isKeyPair(certificate, key)).toBe(true);
  expect(isIntactCaBundle(bundle)).toBe(true);
  expect(variantsOf(key).findIndex((each) => isKeyPair(certificate, each))).toBe(-1);
  expect(variantsOf(bundle).findIndex((each) => isIntactCaBundle(each))).toBe(-1);
});
