import { expect, test } from 'vitest';
import { LiveSession } from './live-session.js';

test('an expensive result is reused, but only once it is usable', async () => {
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
