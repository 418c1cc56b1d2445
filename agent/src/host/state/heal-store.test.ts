/** Tests the expiry of an operator's replacement request. */
import { expect, it } from 'vitest';
import { pendingReplaceRequest } from './heal-store.js';

const order = { by: 'ann', at: '2030-01-01T12:00:00.000Z' };
const at = (time: string) => pendingReplaceRequest({ order }, Date.parse(`2030-01-01T${time}.000Z`));

it("an operator's request to replace the member expires after ten minutes", () => {
  expect([at('12:00:00'), at('12:09:59'), at('12:10:00')]).toEqual([order, order, undefined]);
});

it('a request to replace the member is ignored if the clock is set back to long before the request', () => {
  expect([at('11:55:00'), at('11:00:00')]).toEqual([order, undefined]);
});

it('no member replacement is pending if none was requested', () => {
  expect(pendingReplaceRequest({}, 0)).toBeUndefined();
});
