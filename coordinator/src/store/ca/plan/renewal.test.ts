import { expect, test } from 'vitest';
import { type NodeCertificateState, nodesWithNewerCa, planRenewal, type RenewalInputs } from './renewal.js';

const dayMs = 24 * 3_600_000;
const now = new Date('2030-01-01T00:00:00Z');
const lifetime = (days: number, left: number) => ({
  notBefore: new Date(now.getTime() + (left - days) * dayMs),
  notAfter: new Date(now.getTime() + left * dayMs),
});
const known = ['present', 'former'] as const;
const authorities = {
  etcd: { life: lifetime(730, 665), known, signsForMs: 365 * dayMs },
  peer: { life: lifetime(730, 665), known, signsForMs: 365 * dayMs },
  agent: { life: lifetime(7_300, 6_650), known, signsForMs: 3_650 * dayMs },
};
const ca = (sha256: string, days = 730, left = 665) => ({ ...lifetime(days, left), sha256 });
const currentCas = { etcd: ca('present'), peer: ca('present'), agent: ca('present', 7_300, 6_650) };
const node = (name: string, more: Partial<NodeCertificateState> = {}): NodeCertificateState => ({
  ...{ node: name, agent: lifetime(3_650, 3_000), etcd: lifetime(365, 300), peer: lifetime(365, 300) },
  ...{ authorities: currentCas, inUse: [] },
  ...more,
});
const facts = (more: Partial<RenewalInputs> = {}): RenewalInputs => ({
  ...{ authorities, operator: lifetime(365, 300), coordinator: lifetime(3_650, 3_000) },
  nodes: [node('n1'), node('n2')],
  ...more,
});
const nothing = { authorities: [], operator: false, coordinator: false, agents: [], members: [] };

test('nothing is renewed in the first two thirds of its lifetime, unless a full renewal is requested', () => {
  expect(planRenewal(facts(), false, now)).toEqual(nothing);
  expect(planRenewal(facts(), true, now)).toEqual({
    ...{ authorities: [], operator: true, coordinator: true },
    ...{ agents: ['n1', 'n2'], members: ['n1', 'n2'] },
  });
});

test('only certificates in the last third of their lifetime are renewed', () => {
  const nodes = [node('n1', { peer: lifetime(365, 100) }), node('n2', { agent: lifetime(3_650, 1_000) })];
  expect(planRenewal(facts({ nodes }), false, now)).toEqual({ ...nothing, members: ['n1'], agents: ['n2'] });
});

test('an expiring CA is renewed only once a certificate that it signs is due, and is then sent to every node', () => {
  const etcd = { life: lifetime(365, 100), known, signsForMs: 365 * dayMs };
  const nodes = ['n1', 'n2'].map((name) => node(name, { authorities: { etcd: ca('present', 365, 100) } }));
  const changed = { authorities: { ...authorities, etcd }, nodes };
  expect(planRenewal(facts(changed), false, now)).toEqual(nothing);
  expect(planRenewal(facts({ ...changed, operator: lifetime(365, 100) }), false, now)).toEqual({
    ...{ ...nothing, authorities: ['etcd'], operator: true },
    members: ['n1', 'n2'],
  });
});

test('a CA whose lifetime is shorter than that of its certificates is not renewed on every run', () => {
  const etcd = { life: lifetime(365, 360), known, signsForMs: 3_650 * dayMs };
  const observed = facts({ authorities: { ...authorities, etcd }, nodes: [] });
  expect(planRenewal(observed, true, now).authorities).toEqual([]);
});

test('a node that missed a CA renewal is updated, and a node that reports no CA is skipped', () => {
  const nodes = [
    node('n1', { authorities: { etcd: ca('older', 365, 20) } }),
    node('n2', { authorities: {} }),
  ];
  expect(planRenewal(facts({ nodes }), false, now)).toEqual({ ...nothing, members: ['n1'] });
  expect(nodesWithNewerCa(facts({ nodes }))).toEqual([]);
});

test('a renewal includes a member whose running etcd was started with a CA that has since expired', () => {
  const nodes = [node('n1', { inUse: [lifetime(365, 0)] }), node('n2', { inUse: [lifetime(365, 1)] })];
  expect(planRenewal(facts({ nodes }), false, now)).toEqual({ ...nothing, members: ['n1'] });
});

test('a node is ahead of the state directory only if it has a newer CA that the state does not know', () => {
  const nodes = [
    node('n1', { authorities: { peer: ca('former', 730, 729) } }),
    node('n2', { authorities: { peer: ca('other', 730, 729) } }),
  ];
  expect(nodesWithNewerCa(facts({ nodes }))).toEqual(['n2']);
  expect(planRenewal(facts({ nodes: nodes.slice(0, 1) }), false, now)).toEqual({
    ...nothing,
    members: ['n1'],
  });
});

test('certificates signed by a previous intermediate CA are reissued', () => {
  const etcd = { ...authorities.etcd, follower: 'new' };
  const nodes = [
    node('n1', { etcd: { ...lifetime(365, 360), follower: 'former' } }),
    node('n2', { etcd: { ...lifetime(365, 360), follower: 'new' } }),
  ];
  const observed = facts({ authorities: { ...authorities, etcd }, nodes });
  expect(planRenewal(observed, false, now)).toEqual({ ...nothing, operator: true, members: ['n1'] });
});
