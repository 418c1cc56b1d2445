import { expect, test } from 'vitest';
import { evaluateLatency } from './evaluate-latency.js';

const steady = (value: number) => [0, 10_000, 20_000, 30_000].map((atMs) => ({ atMs, value }));

test.each([
  [4, 'network'],
  [900, 'cpu'],
])('on a busy host, slow reads with status requests of %d ms have the cause %s', (responseMs, cause) => {
  const history = { ownReadMs: steady(1_000), responseMs: steady(responseMs), cpuPressure: steady(99) };
  expect(evaluateLatency(history, 100, undefined, 30_000)?.cause).toBe(cause);
});
