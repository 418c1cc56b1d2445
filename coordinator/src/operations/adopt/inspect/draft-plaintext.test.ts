import { expect, it } from 'vitest';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import { parseTopology } from '../../../store/topology/read.js';
import { inspectedLayouts, inspectionOfLayout } from '../../../testing/inspected-layouts.js';
import { draftTopology } from './plan/draft-topology.js';
import type { InspectionFacts } from './plan/facts.js';
import { planInspection } from './plan/plan-inspection.js';
import { renderTopology } from './topology-file.js';

function firstNode(facts: InspectionFacts) {
  const draft = draftTopology(facts, planInspection(facts).members, 'found');
  expect(draft.omitted.join()).not.toContain('://');
  const { topology } = parseTopology(renderTopology(draft, facts.clusterId), 'cluster.yaml', () => '');
  return nodeAddressesOf(topology)[0]!;
}

it.each([
  ['3.4.23', 2389],
  ['3.5.16', 2379],
])(
  'the draft topology for an http cluster on etcd %s keeps its URLs and adds https on port %d',
  (version, port) => {
    const facts = inspectionOfLayout({ ...inspectedLayouts.debian, version });
    for (const each of [facts, { ...facts, hosts: [] }])
      expect(firstNode(each)).toMatchObject({
        clientURL: `https://10.0.0.1:${port}`,
        plaintextURLs: ['http://10.0.0.1:2379'],
        advertiseClientURLs: facts.members[0]!.clientURLs,
        peerURL: facts.members[0]!.peerURLs[0],
      });
  },
);

it("if etcd serves http on localhost, the draft topology keeps that listener and serves https only on the node's address", () => {
  expect(firstNode(inspectionOfLayout(inspectedLayouts.runbook))).toMatchObject({
    listenClientURLs: ['https://10.0.0.1:2379'],
    plaintextURLs: ['http://127.0.0.1:2379'],
  });
});
