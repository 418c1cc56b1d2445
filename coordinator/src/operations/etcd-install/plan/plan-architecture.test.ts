import { expect, it } from 'vitest';
import { refusals } from '../../../base/advice/refusals.js';
import { planArchitecture } from './plan-architecture.js';

const hosts = (...architectures: string[]) =>
  architectures.map((architecture, at) => ({ node: `etcd${at}`, architecture }));

it('accepts an etcd binary whose architecture matches every host', () => {
  expect(planArchitecture('arm64', hosts('arm64', 'arm64'))).toEqual([]);
});

it("suggests the matching etcd archive if the binary's architecture matches none of the hosts", () => {
  const advice = refusals.etcdForOtherMachine({ machine: 'amd64' });
  expect(planArchitecture('arm64', hosts('x64', 'x64'))).toMatchObject([
    { node: 'etcd0', ...advice },
    { node: 'etcd1', ...advice },
  ]);
});

it('in a mixed-architecture cluster, refuses the hosts that cannot run the binary, without suggesting another archive', () => {
  expect(planArchitecture('x64', hosts('x64', 'arm64', 'x64'))).toMatchObject([
    { node: 'etcd1', kind: 'refused', ...refusals.etcdForMixedHosts() },
  ]);
});
