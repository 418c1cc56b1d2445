import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crossCertify, serialsOf } from '@etcd-agent/pki';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createAuthorities, readAdminCredentials, readLinkCredentials } from '../../../store/ca/authority.js';
import { readLedger } from '../../../store/ca/ledger/ledger.js';
import { readRotation, readStandbyCas } from '../../../store/ca/rotation-record.js';
import { caKeyId, readAuthority, saveAuthority } from '../../../store/ca/signing-authority.js';
import { MemoryStateDir } from '../../../store/state/memory-state.js';
import { StateDir } from '../../../store/state/state-dir.js';
import { parseTopology } from '../../../store/topology/read.js';
import { certifiedCluster, newTestCa } from '../../../testing/certified-cluster.js';
import { currentTrustedRoots } from '../certificates/rehearse-locally.js';
import {
  dropInactiveAuthorities,
  enterRotationStage,
  nextCaSubject,
  reissueLocalCertificates,
} from './enter-stage.js';
import { planCaRotation } from './plan/plan-rotation.js';
import { observeAuthorities } from './rotation-change.js';

const rotate = { action: 'rotate', authorities: [], stolen: false } as const;

async function drafted(stolen = false) {
  const dir = mkdtempSync(join(tmpdir(), 'rotation-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const text =
    'name: c\nnodes: [{ name: n1, address: 127.0.0.1 }]\npki: { key: { algo: ecdsa, size: 256 } }\n';
  const { topology } = parseTopology(text, 'cluster.yaml', () => '');
  const { state, lock } = await StateDir.create(join(dir, 'state'), 'a test');
  await state.write(text, 'cluster.yaml');
  await createAuthorities(state, 'c', topology.pkiSettings, new Date());
  await lock.release();
  const { record } = planCaRotation({ ...rotate, stolen }, await observeAuthorities({ state, topology }));
  const draft = { state: state.draft(), topology };
  await enterRotationStage(draft, record, 'issuing');
  await reissueLocalCertificates(draft, stolen);
  return { state, draft, record };
}

it.each([0, 1, 2, 5, 9, 13])(
  'after a power cut at write %i of a CA rotation, the state directory has all of the new CAs or none',
  async (writes) => {
    const { state, draft } = await drafted();
    const read = (from: StateDir) =>
      Promise.all([readRotation(from), readAdminCredentials(from), readLinkCredentials(from, new Date())]);
    const expected = await read(writes === 0 ? state : draft.state);
    const write = state.write.bind(state);
    let left = writes;
    vi.spyOn(state, 'write').mockImplementation((...args) =>
      left-- > 0 ? write(...args) : Promise.reject(new Error('power cut')),
    );
    await expect(draft.state.commit()).rejects.toThrow('power cut');
    expect(await read(await StateDir.open(state.path))).toEqual(expected);
  },
);

it('an abort restores the previous CA with its key', async () => {
  const { state, draft, record } = await drafted();
  await enterRotationStage(draft, record, 'aborting');
  await dropInactiveAuthorities(draft.state, 'etcd', record);
  expect(await readAuthority(draft.state, 'etcd', new Date())).toEqual(
    await readAuthority(state, 'etcd', new Date()),
  );
});

it('rotating a compromised CA discards its key, replaces the operator and coordinator keys, and cannot be aborted', async () => {
  const { state, draft } = await drafted(true);
  for (const file of ['admin/etcd-client-key.pem', 'link/coordinator-key.pem'])
    expect(await draft.state.text(file)).not.toBe(await state.text(file));
  const facts = await observeAuthorities(draft);
  expect(facts.restorable).toEqual([]);
  expect(() => planCaRotation({ ...rotate, action: 'abort' }, facts)).toThrow('compromised');
});

it('each new CA gets the next generation suffix (G2, G3) in its common name, within the 64-character limit', () => {
  const next = (CN: string) => nextCaSubject({ CN, names: [] }).CN;
  expect([next('a'), next('a G2'), next('a G9')]).toEqual(['a G2', 'a G3', 'a G10']);
  expect(next(`${'x'.repeat(61)} G9`)).toBe(`${'x'.repeat(60)} G10`);
});

it.each([true, undefined] as const)(
  'a previous intermediate CA under the same root is revoked only if it was stolen (%s)',
  async (stolen) => {
    const draft = new MemoryStateDir('state', {}).draft();
    const root = await newTestCa('root');
    const next = await newTestCa('next');
    const previous = await crossCertify(root, (await newTestCa('previous')).certificate, new Date());
    const chain = (await crossCertify(root, next.certificate, new Date())) + root.certificate;
    await saveAuthority(draft, 'etcd', { key: next.key, certificate: chain + previous });
    await dropInactiveAuthorities(draft, 'etcd', {
      startedAt: '',
      stolen,
      former: { etcd: caKeyId(previous) },
    });
    expect((await readLedger(draft)).revoked.etcd).toEqual(stolen ? serialsOf(previous) : []);
    expect(await draft.text('ca', 'etcd-root-ca.pem')).toBe(chain);
  },
);

it("switches to the topology's CA, and a repeated stage keeps the CA that the members already trust", async () => {
  const {
    cluster: { topology },
    state,
  } = await certifiedCluster();
  const { certificate } = await newTestCa('company');
  const own = { etcd: { certificates: certificate, key: { requests: '/requests' } } };
  const draft = {
    state: state.draft(),
    topology: { ...topology, pkiSettings: { ...topology.pkiSettings, own } },
  };
  const { record, stages } = planCaRotation(
    { ...rotate, authorities: ['etcd', 'peer'], stolen: true },
    await observeAuthorities(draft),
  );
  await enterRotationStage(draft, record, stages[0]!);
  const { peer } = await readStandbyCas(draft.state);
  await enterRotationStage(draft, record, 'trusting');
  await enterRotationStage(draft, record, 'issuing');
  expect(await currentTrustedRoots(draft.state)).toEqual({ etcd: certificate, peer: peer!.certificate });
  expect(await readStandbyCas(draft.state)).toEqual({});
});
