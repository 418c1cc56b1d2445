import { readCertificate } from '@etcd-agent/pki';
import type { MembershipReport } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { testIdentity } from '../../certificates/testing/test-pki.js';
import type { HealAssessment } from '../../heal/assessment.js';
import { observed } from '../../heal/plan/testdata/observed-states.js';
import { FakeNode } from '../../member/testing/fake-node.js';
import { retireIfRemoved } from './removal-watch.js';

const { clusterId } = observed().localNode;
const otherId = 'f'.repeat(16);
const unlisted = { kind: 'unlisted', generation: 6, clusterIds: [clusterId] } satisfies MembershipReport;
const serving = { kind: 'answers', healthy: true };
const defaults = {
  own: { kind: 'answers', healthy: false } as object,
  ownLater: { kind: 'silent' } as object,
  peers: [{ kind: 'up' }, { kind: 'silent' }],
  pin: readCertificate(testIdentity.certificate).fingerprint256,
  unwanted: [] as string[],
};
type Responses = readonly (MembershipReport | 'error')[];

/** The node is at generation 5, and has one peer for each response. */
async function outcome(responses: Responses, given: Partial<typeof defaults> = {}) {
  const { own, ownLater, peers, pin, unwanted } = { ...defaults, ...given };
  const agents = [
    { name: 'etcd2', certificateSha256: pin },
    ...responses.map((_, at) => ({ name: `${at}` })),
  ];
  const spec = { ...new FakeNode().spec, generation: 5, agents, unwanted };
  const assessment = (state: object) =>
    ({ spec, identity: testIdentity, observed: { own: state, peers } }) as unknown as HealAssessment;
  const result = { queries: 0, retired: [] as unknown[] };
  const node = {
    healer: { lastAssessment: () => assessment(own), assess: async () => assessment(ownLater) },
    retire: async (by: string, generation: number) => void result.retired.push(by, generation),
  };
  await retireIfRemoved(node, async ({ name }) => {
    result.queries += 1;
    const response = responses[Number(name)]!;
    if (response === 'error') throw new Error('connection refused');
    return response;
  });
  return result;
}

it.each<[string, Responses, string]>([
  ['both other members', [unlisted, unlisted], '0, 1'],
  ['two of three other members', [unlisted, unlisted, 'error'], '0, 1'],
  ['three of four other members', [unlisted, 'error', unlisted, unlisted], '0, 2, 3'],
  [
    'the members of the restored cluster',
    [unlisted, { ...unlisted, clusterIds: [otherId, clusterId] }],
    '0, 1',
  ],
])('a node retires if %s have a newer spec without it', async (_, responses, by) => {
  expect((await outcome(responses)).retired).toEqual([by, 5]);
});

it.each<[string, Responses]>([
  ['its only peer reports the removal', [unlisted]],
  ['only half of its peers report the removal', [unlisted, unlisted, 'error', 'error']],
  ['a connection fails', [unlisted, 'error']],
  ['a peer lists it', [unlisted, { kind: 'listed' }]],
  ['a peer has no spec', [unlisted, { kind: 'unknown' }]],
  ["a peer's spec is older", [unlisted, { ...unlisted, generation: 4 }]],
  ["a peer's spec has the same generation", [unlisted, { ...unlisted, generation: 5 }]],
  ['a peer belongs to another cluster', [unlisted, { ...unlisted, clusterIds: [otherId] }]],
])('a node does not retire if %s', async (_, responses) => {
  expect((await outcome(responses)).retired).toEqual([]);
});

it('a peer whose member was removed counts neither for nor against a retirement', async () => {
  const unwanted = ['2', '3'];
  expect((await outcome([unlisted, unlisted, 'error', 'error'], { unwanted })).retired).toEqual(['0, 1', 5]);
  expect((await outcome([unlisted, 'error', unlisted, unlisted], { unwanted })).retired).toEqual([]);
});

it.each([
  ['its member serves in a quorum', { own: serving }],
  ['its member serves but denies status requests', { own: { kind: 'refuses', healthy: true } }],
  ['all peers accept its connections', { peers: [{ kind: 'up' }] }],
  ['it was just enrolled again', { pin: 'b'.repeat(64) }],
])('a node does not ask whether it was removed if %s', async (_, given) => {
  expect(await outcome([unlisted, unlisted], given)).toEqual({ queries: 0, retired: [] });
});

it('no peer can retire a member that has started to serve in a quorum', async () => {
  expect((await outcome([unlisted, unlisted], { ownLater: serving })).retired).toEqual([]);
});
