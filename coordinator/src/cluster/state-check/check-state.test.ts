import { expect, test } from 'vitest';
import { createAuthorities } from '../../store/ca/authority.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { stateFilePaths } from '../../store/state/state-files.js';
import { bootstrappedTestCluster } from '../../testing/fake-agents.js';
import { absentKeyWarnings, checkStateDir } from './check-state.js';

const keyFile = 'ca/etcd-root-ca-key.pem';

async function createState(now = new Date()): Promise<StateDir> {
  const { state, topology } = (await bootstrappedTestCluster()).cluster;
  await createAuthorities(state, 'test', topology.pkiSettings, now);
  return state;
}

test("expired certificates, an external signer, an offline key and an operator's own files are not damage", async () => {
  const state = await createState(new Date('1990-01-01'));
  await state.write('{"program":["/usr/bin/sign"]}', keyFile);
  await state.remove('ca/peer-ca-key.pem');
  await state.write('', 'ca/notes.json');
  expect(await checkStateDir(state)).toEqual([]);
  expect(absentKeyWarnings(await stateFilePaths(state))).toEqual([
    expect.stringContaining('peer-ca-key.pem'),
  ]);
});

test("another CA's key and a missing certificate are damage, except during a commit", async () => {
  const state = await createState();
  await state.write((await state.text('ca/peer-ca-key.pem'))!, keyFile);
  await state.remove('ca/peer-ca.pem');
  expect(await checkStateDir(state)).toEqual([
    { path: keyFile, why: 'it does not match ca/etcd-root-ca.pem' },
    { path: 'ca/peer-ca.pem', why: 'it is missing' },
  ]);
  await state.write('[]', 'commit.json');
  expect(await checkStateDir(state)).toEqual([]);
});
