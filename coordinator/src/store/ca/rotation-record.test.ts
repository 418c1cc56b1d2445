import { expect, test } from 'vitest';
import { MemoryStateDir } from '../state/memory-state.js';
import {
  clearRotation,
  readRotation,
  readStandbyCas,
  saveRotation,
  saveStandbyCas,
} from './rotation-record.js';

const record = { startedAt: '2026-01-01T00:00:00.000Z', former: {} };
const standby = { etcd: { certificate: 'certificate', key: 'key' } };

async function rotatingState() {
  const state = new MemoryStateDir('/nonexistent', { 'ca/active-key.pem': 'key' });
  await saveRotation(state, record);
  await saveStandbyCas(state, standby);
  return state;
}

test('clearing a rotation deletes only its record and the standby keys', async () => {
  const state = await rotatingState();
  await clearRotation(state);
  expect(await state.names('ca')).toEqual(['active-key.pem']);
  expect(await readStandbyCas(state)).toEqual({});
});

test.each(['standby-keys.json', 'rotation.json'])(
  'the rotation stays in progress if %s cannot be deleted',
  async (name) => {
    const state = await rotatingState();
    const remove = state.remove.bind(state);
    state.remove = (...parts) =>
      parts.includes(name) ? Promise.reject(new Error('I/O error')) : remove(...parts);
    await expect(clearRotation(state)).rejects.toThrow('I/O error');
    expect(await readRotation(state)).toMatchObject(record);
  },
);

test('damaged rotation files are not treated as missing', async () => {
  const state = await rotatingState();
  expect(await readStandbyCas(state)).toEqual(standby);
  for (const name of ['standby-keys.json', 'rotation.json']) await state.write('{', 'ca', name);
  await expect(readStandbyCas(state)).rejects.toThrow();
  await expect(readRotation(state)).rejects.toThrow();
});
