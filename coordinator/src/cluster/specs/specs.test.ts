/** Tests that specs depend only on the topology, record and certificates, and always satisfy the wire schema. */
import { memberSpecSchema } from '@etcd-agent/protocol';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { expectedEtcdIds, nodeAddressesOf } from '../../store/topology/node-addresses.js';
import { topologySchema } from '../../store/topology/schema/schema.js';
import { ownIncarnationId } from '../../testing/bootstrap-scenarios.js';
import { validTopology } from '../../testing/topologies.js';
import { memberSpecs, type SpecInputs, specDigests } from './specs.js';

const pinned = (digit: string) => ({
  certificateSha256: digit.repeat(64),
  publicKeySha256: digit.repeat(64),
});

function inputsOf(written: unknown, token = 'c1-0123456789abcdef'): SpecInputs {
  const topology = topologySchema.parse(written);
  const nodeAddresses = nodeAddressesOf(topology);
  return {
    topology,
    nodeAddresses,
    record: {
      bootstrapId: ownIncarnationId,
      token,
      ...expectedEtcdIds(nodeAddresses, token),
      etcdVersion: '3.5.16',
      unwanted: [],
      replaces: [],
    },
    certificates: new Map(nodeAddresses.map(({ name }, index) => [name, pinned(String(index))])),
  };
}

describe('the per-node configurations (specs) generated from any valid topology', () => {
  it('include the maintenance policy only if it is configured, and it is not an etcd setting', async () => {
    await fc.assert(
      fc.property(validTopology, (written) => {
        const off = inputsOf(written);
        const on = inputsOf({ ...written, maintenance: {} });
        expect(memberSpecs(off, 1)[0]).not.toHaveProperty('maintenance');
        expect(specDigests(on).specsSha256).not.toBe(specDigests(off).specsSha256);
        expect(specDigests(on).settingsSha256).toBe(specDigests(off).settingsSha256);
      }),
      { numRuns: 5 },
    );
  });

  it('satisfy the wire schema, with one spec per node and the same member list in each', async () => {
    await fc.assert(
      fc.property(validTopology, fc.integer({ min: 1, max: 1000 }), (written, generation) => {
        const inputs = inputsOf(written);
        const specs = memberSpecs(inputs, generation);
        expect(specs.map(({ node }) => node)).toEqual(inputs.nodeAddresses.map(({ name }) => name));
        for (const spec of specs) {
          expect(memberSpecSchema.safeParse(spec).error?.issues ?? []).toEqual([]);
          expect(spec.generation).toBe(generation);
          expect(spec.initialCluster).toEqual(specs[0]!.initialCluster);
          expect(spec.agents).toEqual(specs[0]!.agents);
          const own = spec.initialCluster.find(({ name }) => name === spec.node);
          expect([own?.memberId, own?.peerURLs]).toEqual([spec.memberId, spec.etcd.initialAdvertisePeerURLs]);
        }
      }),
    );
  });

  it('have a stable digest that changes with the token, a certificate or a setting', async () => {
    await fc.assert(
      fc.property(validTopology, (written) => {
        const inputs = inputsOf(written);
        const { specsSha256, settingsSha256 } = specDigests(inputs);
        expect(specDigests(structuredClone(inputs))).toEqual({ specsSha256, settingsSha256 });
        expect(specDigests(inputsOf(written, 'c1-another-token')).settingsSha256).not.toBe(settingsSha256);
        const quota = { ...written, etcd: { ...written.etcd, snapshotCount: 200_001 } };
        expect(specDigests(inputsOf(quota)).settingsSha256).not.toBe(settingsSha256);
        // Re-enrolling a node changes the specs but not the etcd settings.
        const enrolled = specDigests({
          ...inputs,
          certificates: new Map([...inputs.certificates, [inputs.nodeAddresses[0]!.name, pinned('f')]]),
        });
        expect(enrolled.specsSha256).not.toBe(specsSha256);
        expect(enrolled.settingsSha256).toBe(settingsSha256);
      }),
    );
  });

  it('include the healing policy, removed nodes and replaced members, which are not etcd settings', async () => {
    await fc.assert(
      fc.property(validTopology, (written) => {
        const inputs = inputsOf(written);
        const before = specDigests(inputs);
        const { name } = inputs.nodeAddresses[0]!;
        const watching = inputsOf({ ...written, healing: { orphan: '17m' } });
        const removed = { ...inputs, record: { ...inputs.record, unwanted: [name] } };
        const memberId = 'ab'.repeat(8);
        const replaced = { ...inputs, record: { ...inputs.record, replaces: [{ node: name, memberId }] } };
        for (const changed of [watching, removed, replaced]) {
          expect(specDigests(changed).specsSha256).not.toBe(before.specsSha256);
          expect(specDigests(changed).settingsSha256).toBe(before.settingsSha256);
        }
        for (const spec of memberSpecs(watching, 2)) expect(spec.healing.orphanMs).toBe(17 * 60_000);
        for (const spec of memberSpecs(removed, 2)) expect(spec.unwanted).toEqual([name]);
        for (const spec of memberSpecs(replaced, 2))
          expect(spec.replaces).toBe(spec.node === name ? memberId : undefined);
      }),
    );
  });
});

it('no specs are generated if a node has no certificate to pin', () => {
  const inputs = inputsOf({ name: 'c', nodes: [{ name: 'a', address: '10.0.0.1' }] });
  expect(() => memberSpecs({ ...inputs, certificates: new Map() }, 1)).toThrow('no certificate for a');
});

describe('the specs of two nodes', () => {
  const inputs = inputsOf({
    name: 'c1',
    nodes: [
      { name: 'a', address: '10.0.0.1' },
      { name: 'b', address: '10.0.0.2' },
    ],
  });
  const specsWith = (change: Partial<SpecInputs['record']>) =>
    memberSpecs({ ...inputs, record: { ...inputs.record, ...change } }, 1);

  it('disable healing and omit the nodes that are not taken yet during an adoption', () => {
    const adoption = { taken: ['b'], endpoints: [] };
    expect(specsWith({ adoption: { ...adoption, stage: 'taking' } })).toMatchObject([
      { node: 'b', healing: { mode: 'watch' }, agents: [{ name: 'b' }] },
    ]);
    expect(specsWith({ adoption: { ...adoption, stage: 'taken' } })).toEqual(specsWith({}));
  });

  it('name a running restore and the previous clusters', () => {
    const underWay = { id: ownIncarnationId } as never;
    const previous = [{ bootstrapId: ownIncarnationId, clusterId: 'f'.repeat(16) }];
    expect(specsWith({ underWay, previous })[1]).toMatchObject({ hold: underWay, cluster: { previous } });
  });

  it('pin public keys only if the record says so', () => {
    expect(specsWith({})[0]!.agents[1]).not.toHaveProperty('publicKeySha256');
    expect(specsWith({ pinsKeys: true })[0]!.agents[1]).toMatchObject(inputs.certificates.get('b')!);
  });
});
