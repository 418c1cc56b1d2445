import { expect, it } from 'vitest';
import { Cancellation } from './cancellation.js';

it('the first request aborts abortable work, and the second exits', async () => {
  const cancellation = new Cancellation();
  await cancellation.abortable(async (signal) => {
    expect([cancellation.request().kind, signal.aborted]).toEqual(['aborted', true]);
    expect(cancellation.request().kind).toBe('now');
  });
});

it('a request after abortable work exits', async () => {
  const cancellation = new Cancellation();
  await cancellation.abortable(async () => {});
  expect(cancellation.request().kind).toBe('now');
});
