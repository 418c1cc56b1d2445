import { expect, test } from 'vitest';
import { readTimers, timers } from './timers.js';

test('an override changes only the timers that it names', () => {
  const expected = { ...timers, settleMsMax: 5, sustainedMs: 7 };
  expect(readTimers('settleMsMax=5,sustainedMs=7')).toEqual(expected);
});

test.each(['other=5', 'settleMsMax', 'settleMsMax=0', 'settleMsMax=5s'])(
  'the override %s is ignored',
  (text) => {
    expect(readTimers(text)).toEqual(timers);
  },
);
