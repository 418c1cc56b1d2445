import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { Mutex } from './mutex.js';

it('tasks run one at a time and in order, even after a failure', async () => {
  const mutex = new Mutex();
  const log: string[] = [];
  const task = (name: string) =>
    mutex.run(async () => {
      log.push(name);
      await nextTurn();
      log.push(name);
      if (name === 'b') throw new Error('failed');
    });
  const results = await Promise.allSettled(['a', 'b', 'c'].map(task));
  expect(log.join('')).toBe('aabbcc');
  expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
});
