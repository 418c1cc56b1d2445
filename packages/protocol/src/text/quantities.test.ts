import { expect, it } from 'vitest';
import { formatBytes, formatDuration } from './quantities.js';

it.each([
  [0, '0 B'],
  [1_023, '1023 B'],
  [20_480, '20.0 KiB'],
  [1_023 * 1024, '1023 KiB'],
  [160 * 1024 ** 2, '160 MiB'],
  [8 * 1024 ** 3, '8.00 GiB'],
])('formats %d bytes as %s', (bytes, text) => {
  expect(formatBytes(bytes)).toBe(text);
});

it.each([
  [0, '0 s'],
  [340, '0.3 s'],
  [119_000, '119 s'],
  [120_000, '2 min'],
  [5_400_000, '90 min'],
  [86_400_000, '24 h'],
  [7 * 86_400_000, '7 days'],
])('formats %d ms as %s', (ms, text) => {
  expect(formatDuration(ms)).toBe(text);
});
