import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readCertificate, splitCertificates, verifyChain } from '@etcd-agent/pki';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Cluster } from '../../cluster/core/open-cluster.js';
import { createAuthorities, readLinkCredentials } from '../../store/ca/authority.js';
import { readRotation } from '../../store/ca/rotation-record.js';
import { readAuthority } from '../../store/ca/signing-authority.js';
import { StateDir } from '../../store/state/state-dir.js';
import { parseTopology } from '../../store/topology/read.js';
import { beginRotation, exchangeAuthorities, forgetFormer, nextSubject } from './rotation.js';

let dir: string;
let cluster: Pick<Cluster, 'state' | 'topology'>;
const names = ['etcd', 'peer', 'agent'] as const;

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'rotation-'));
  const text = `name: c
nodes: [{ name: n1, address: 10.0.0.1 }]
pki: { key: { algo: ecdsa, size: 256 } }
`;
  const { topology } = parseTopology(text, 'cluster.yaml', () => '');
  const { state, lock } = await StateDir.create(join(dir, 'state'), 'a test');
  await state.write(text, 'cluster.yaml');
  await createAuthorities(state, 'c', topology.pkiSettings, new Date());
  await lock.release();
  cluster = { state, topology };
});

afterEach(() => rmSync(dir, { recursive: true }));

it('cut short before any of its writes, the state has one CA or the other, and the next run ends it', async () => {
  const { state } = cluster;
  const record = await beginRotation(state, names, false);
  const former = (await readAuthority(state, 'etcd', new Date())).certificate;
  const usable = async () => {
    await readLinkCredentials(state, new Date());
    return Promise.all(names.map((name) => readAuthority(state, name, new Date())));
  };
  for (let writes = 0; ; writes += 1) {
    let left = writes;
    const broken = new Proxy(state, {
      get(target, property: keyof StateDir) {
        const value = target[property];
        if (typeof value !== 'function') return value;
        if (property !== 'write' && property !== 'remove') return value.bind(target);
        return (...args: unknown[]) => {
          if (left === 0) throw new Error('no power');
          left -= 1;
          return (value as (...all: unknown[]) => unknown).apply(target, args);
        };
      },
    });
    const ended = await exchangeAuthorities({ ...cluster, state: broken }, record).then(
      () => true,
      (error: Error) => {
        expect(error.message).toBe('no power');
        return false;
      },
    );
    await usable();
    if (ended) break;
    expect(writes).toBeLessThan(40);
  }
  const [etcd] = await usable();
  expect(readCertificate(etcd!.certificate).subject.CN).toBe('etcd-root-ca G2');
  expect(splitCertificates(etcd!.trusted)).toEqual([etcd!.certificate, former]);
  const operator = (await state.text('admin', 'etcd-client.pem'))!;
  const accepted = (authority: string) =>
    verifyChain({ leaf: operator, authority, now: new Date(), usage: 'client auth' }).ok;
  expect([accepted(former), accepted(etcd!.certificate)]).toEqual([true, true]);
  await forgetFormer(cluster, (await readRotation(state))!, names);
  expect((await usable())[0]).toMatchObject({ trusted: etcd!.certificate, chain: '' });
});

it('numbers the CAs that follow each other', () => {
  const next = (CN: string) => nextSubject({ CN, names: [] }).CN;
  expect([next('a'), next('a G2'), next('a G9')]).toEqual(['a G2', 'a G3', 'a G10']);
  expect(next(`${'x'.repeat(61)} G9`)).toBe(`${'x'.repeat(60)} G10`);
});
