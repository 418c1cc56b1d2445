/** Tests the expiry of an operator's replacement request. */
import { expect, it } from 'vitest';
import { pendingReplaceRequest } from './memory.js';

const order = { by: 'ann', at: '2030-01-01T12:00:00.000Z' };
const at = (time: string) => pendingReplaceRequest({ order }, Date.parse(`2030-01-01T${time}.000Z`));

it('ten minutes, and then nobody expects it any more', () => {
  expect([at('12:00:00'), at('12:09:59'), at('12:10:00')]).toEqual([order, order, undefined]);
});

it('not at a time long before it, which a clock that was set back shows', () => {
  expect([at('11:55:00'), at('11:00:00')]).toEqual([order, undefined]);
});

it('none is none', () => {
  expect(pendingReplaceRequest({}, 0)).toBeUndefined();
});
