import { expect, test } from 'vitest';
import { LiveSession } from './live-session.js';

test('the live status view caches an expensive lookup, such as the quota, only once it returns a usable value', async () => {
  const session = new LiveSession('unused');
  const answers = [undefined, 1, 2];
  const read = () =>
    session.recent(
      'quota',
      async () => answers.shift(),
      (value) => value !== undefined,
    );
  expect([await read(), await read(), await read()]).toEqual([undefined, 1, 1]);
});
