import { expect, it } from 'vitest';
import { Cancellation } from './cancellation.js';

it('the first interrupt aborts cancellable work, and the second exits immediately', async () => {
  const cancellation = new Cancellation();
  await cancellation.abortable(async (signal) => {
    expect([cancellation.request().kind, signal.aborted]).toEqual(['aborted', true]);
    expect(cancellation.request().kind).toBe('now');
  });
});

it('an interrupt after cancellable work has finished exits immediately', async () => {
  const cancellation = new Cancellation();
  await cancellation.abortable(async () => {});
  expect(cancellation.request().kind).toBe('now');
});
