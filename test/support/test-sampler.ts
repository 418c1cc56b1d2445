import { type TestFunction, test } from 'vitest';
import { rotatingVariant } from './rotation.js';

/**
 * Returns a replacement for `test` that defines only every `stride`-th test, at an offset that depends on the rotation.
 * No other test and no required claim may depend on a sampled test.
 */
export function testSampler(stride: number): (title: string, body: TestFunction) => void {
  const offset = rotatingVariant(Array.from({ length: stride }, (_, index) => index));
  let count = 0;
  return (title, body) => {
    if (count % stride === offset || process.env.ETCD_AGENT_TEST_CASES === 'all') test(title, body);
    count += 1;
  };
}
