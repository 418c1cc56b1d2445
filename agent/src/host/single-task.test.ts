import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { SingleTask } from './single-task.js';

it('other tasks are rejected until the running one has settled', async () => {
  const task = new SingleTask();
  const first = task.run('installing', () => nextTurn().then(() => Promise.reject(new Error('failed'))));
  for (const name of ['second', 'third'])
    await expect(task.run(name, async () => {})).rejects.toMatchObject({ kind: 'busy' });
  await expect(first).rejects.toThrow('failed');
  expect(await task.run('fourth', async () => 4)).toBe(4);
});
