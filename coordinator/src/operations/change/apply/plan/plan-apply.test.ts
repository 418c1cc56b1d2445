import type { Member, MemberId } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { coordinator, rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import type { MemberState } from '../../../../cluster/members/plan/member-states.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import { nodeAddressesOf } from '../../../../store/topology/node-addresses.js';
import type { Topology } from '../../../../store/topology/read.js';
import { parseTopology } from '../../../../store/topology/read.js';
import { etcdTuningOf } from '../../../../store/topology/schema/etcd-settings.js';
import { clusterRecordOf } from '../../../../testing/bootstrap-scenarios.js';
import type { AgentRestartFacts } from '../../../rolling/plan/check-restarts.js';
import type { ApplyRequest } from './apply-facts.js';
import { planApply } from './plan-apply.js';

const GiB = 1024 ** 3;

function topologyOf(count: number, etcd = '', moved: readonly number[] = []) {
  const nodes = Array.from(
    { length: count },
    (_, at) => `{ name: n${at}, address: 127.0.${moved.includes(at) ? 1 : 0}.${at + 1} }`,
  );
  return parseTopology(`{ name: c1, nodes: [${nodes}], etcd: { ${etcd} } }`, 'c.yaml', () => '').topology;
}

interface Situation extends Partial<ApplyRequest> {
  readonly down?: readonly string[];
  readonly lostSpec?: readonly string[];
  readonly learner?: string;
  /** A node that is missing from etcd's member list. */
  readonly unlisted?: string;
  readonly member?: Partial<MemberState>;
  readonly agent?: Partial<AgentRestartFacts>;
  readonly record?: Partial<ClusterRecord>;
}

/** Returns the plan, or the Failure's parts if the request is refused. */
function plan(
  topology: Topology,
  target: Topology,
  { down = [], lostSpec = [], learner, unlisted, member, agent, record, ...request }: Situation = {},
) {
  const nodeAddresses = nodeAddressesOf(topology);
  const members = nodeAddresses.map(({ name: node, clientURL: endpoint }, at) => {
    const healthy = !down.includes(node);
    return {
      node,
      endpoint,
      responds: healthy,
      healthy,
      why: '',
      memberId: node,
      isLeader: healthy && at === 0,
      ...member,
    };
  });
  const listed = nodeAddresses.map(
    ({ name, peerURL }): Member => ({
      id: name as MemberId,
      name,
      peerURLs: [peerURL],
      clientURLs: [],
      role: name === learner ? 'learner' : 'voter',
      started: true,
    }),
  );
  const agents = new Map(
    members.map(({ node, healthy }) => [
      node,
      {
        runs: healthy,
        isDown: !healthy,
        hasData: true,
        isRolledBack: false,
        pending: undefined,
        installed: undefined,
        ...agent,
      },
    ]),
  );
  const live = {
    state: { members, listed: listed.filter(({ name }) => name !== unlisted), alarms: [] },
    agents,
    unreachable: [],
    absent: [],
    lostSpec,
  };
  try {
    return planApply(
      { file: 'c.yaml', remove: [], noRestart: false, canary: undefined, restartsPending: true, ...request },
      {
        cluster: { topology, nodeAddresses },
        record: { ...clusterRecordOf(nodeAddresses, true), ...record },
        target,
        live,
      },
    );
  } catch (error) {
    if (error instanceof Failure) return error.parts;
    throw error;
  }
}

const three = topologyOf(3);
const five = topologyOf(5);
const all = ['n0', 'n1', 'n2'];

it('a lost member spec is sent again before any member restarts', () => {
  const lost = { down: ['n1'], lostSpec: ['n1'] };
  expect(plan(three, three, { ...lost, agent: { isRolledBack: true } })).toMatchObject({
    reconfigured: ['n1'],
    restarts: [],
  });
  for (const target of [topologyOf(3, 'snapshotCount: 5000'), five])
    expect(plan(three, target, lost)).toMatchObject({
      exit: 'refused',
      next: expect.stringContaining('revert your changes to c.yaml'),
    });
});

it('a node that has lost its member spec can be removed', () => {
  const lost = { down: ['n2'], lostSpec: ['n2'], remove: ['n2'] };
  expect(plan(three, topologyOf(2), lost)).toMatchObject({ kind: 'live', dropped: ['n2'] });
});

it.each([false, true])(
  "removing the quota setting is refused if the database exceeds etcd's default quota (--no-restart: %s)",
  (noRestart) => {
    const large = topologyOf(3, `quotaBackendBytes: ${4 * GiB}`);
    expect(
      plan(large, three, { noRestart, member: { fileBytes: 2.3 * GiB, quotaBytes: 4 * GiB } }),
    ).toMatchObject({
      exit: 'refused',
      cause:
        'the quota is too small for the data; it defaults to 2 GiB unless the topology sets etcd.quotaBackendBytes',
      next: `choose a larger quota, or shrink the database first: ${coordinator()} compact, then ${coordinator()} defrag`,
    });
    expect(plan(large, three, { noRestart, member: { fileBytes: GiB, quotaBytes: 4 * GiB } })).toMatchObject({
      waiting: all,
    });
  },
);

it('the address of an enrolled node can be corrected without a restart until the node has joined', () => {
  const four = topologyOf(4);
  const corrected = topologyOf(4, '', [3]);
  const waiting = {
    down: ['n3'],
    record: { replaces: [{ node: 'n3', memberId: 'n3' as MemberId }] },
  };
  expect(plan(four, corrected, { ...waiting, unlisted: 'n3' })).toMatchObject({
    restarts: [],
    joining: ['n3'],
  });
  expect(plan(four, corrected, waiting)).toMatchObject({ restarts: ['n3'], joining: [] });
});

it('if the file omits existing nodes, apply is refused and suggests --remove with all their names', () => {
  expect(plan(five, three)).toMatchObject({
    exit: 'refused',
    next: expect.stringMatching(/--remove n3 n4$/),
  });
});

it('when apply removes nodes and changes settings, down members are removed before the restarts and healthy ones after', () => {
  expect(
    plan(five, topologyOf(3, 'snapshotCount: 5000'), { remove: ['n3', 'n4'], down: ['n4'] }),
  ).toMatchObject({ removeFirst: ['n4'], restarts: all, removeLast: ['n3'] });
});

it('no member is removed if a later removal in the plan would be refused', () => {
  expect(plan(five, three, { remove: ['n3', 'n4'], down: ['n1'] })).toMatchObject({
    exit: 'refused',
    what: expect.stringContaining('removing n4'),
  });
});

it('the address of a member that is down can be changed for a voter, but not for a learner', () => {
  const moved = topologyOf(3, '', [2]);
  expect(plan(three, moved, { down: ['n2'] })).toMatchObject({ repairs: ['n2'] });
  expect(plan(three, moved, { down: ['n2'], learner: 'n2' })).toMatchObject({
    exit: 'refused',
    cause: 'many etcd versions turn a learner into a voter when its peer URL is updated',
    next: `${coordinator()} member remove n2; ${rerunCommand()}; ${coordinator()} member replace n2`,
  });
});

it('reapplying the previous file restarts only the members that an unfinished apply has changed', () => {
  const rollout = [{ node: 'n1', settings: etcdTuningOf(topologyOf(3, 'snapshotCount: 5000')) }];
  expect(plan(three, three, { record: { rollout }, down: all })).toMatchObject({
    restarts: ['n1'],
    repairs: ['n1'],
  });
});

it('if the coordinator cannot reach members that their agents report as running, setting and address changes are refused', () => {
  const tuned = topologyOf(3, 'snapshotCount: 5000');
  const moved = topologyOf(3, '', [0, 1, 2]);
  expect(plan(three, moved, { down: all })).toMatchObject({ kind: 'readdress' });
  for (const target of [tuned, moved])
    expect(plan(three, target, { down: all, agent: { isDown: false } })).toMatchObject({ exit: 'refused' });
});

it('a new retention that is probably meant as revisions is refused, and a stored one blocks no change', () => {
  const doubtful = topologyOf(3, 'autoCompactionMode: periodic, autoCompactionRetention: "25000"');
  expect(plan(three, doubtful)).toMatchObject({ exit: 'usage' });
  expect(plan(doubtful, doubtful)).toMatchObject({ kind: 'live' });
});
