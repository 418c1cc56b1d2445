import { expect, test } from 'vitest';
import { LiveStatusSession } from './live-session.js';

test('the live status view caches an expensive lookup, such as the quota, only once it returns a usable value', async () => {
  const session = new LiveStatusSession('unused');
  const responses = [undefined, 1, 2];
  const read = () =>
    session.recent(
      'quota',
      async () => responses.shift(),
      (value) => value !== undefined,
    );
  expect([await read(), await read(), await read()]).toEqual([undefined, 1, 1]);
});
