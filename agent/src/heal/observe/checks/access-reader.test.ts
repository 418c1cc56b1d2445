import { beforeEach, expect, it } from 'vitest';
import { AccessReader } from './access-reader.js';

const allowed = { kind: 'allowed' };
const unreadable = { kind: 'refused', user: 'agent', why: 'no read permission' };
let reader: AccessReader;
beforeEach(() => {
  reader = new AccessReader();
});

/** `permitted` is undefined if no member responds. */
function read(permitted: boolean | undefined, nowMs: number) {
  return reader.read([{ permitted }] as never, { login: { name: 'agent' } } as never, nowMs);
}

it('the read permission is cached for 5 s, and for as long as no member responds', async () => {
  expect(await read(undefined, 0)).toEqual(allowed);
  expect(await read(false, 1_000)).toEqual(unreadable);
  expect(await read(true, 5_999)).toEqual(unreadable);
  expect(await read(undefined, 6_000)).toEqual(unreadable);
  expect(await read(true, 6_000)).toEqual(allowed);
});

it('a discarded permission is read again at once', async () => {
  await read(true, 0);
  reader.forget();
  expect(await read(false, 1)).toEqual(unreadable);
});

it('a denied step counts for a minute, even though reads are permitted', async () => {
  reader.noteRefusal('no root role', 1_000);
  expect(await read(true, 60_999)).toMatchObject({ kind: 'refused', why: 'no root role' });
  expect(await read(true, 61_000)).toEqual(allowed);
});

it('a denied step no longer counts once a missing read permission has been granted', async () => {
  reader.noteRefusal('no root role', 0);
  expect(await read(false, 0)).toEqual(unreadable);
  expect(await read(true, 5_000)).toEqual(allowed);
});
