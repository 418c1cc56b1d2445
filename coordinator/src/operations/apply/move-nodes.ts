/**
 * Takes members of a running cluster to other addresses and ports, one at a time: certificates that name both places, a generation in
 * which the node is at the new one, its entry in the member list, and a restart. Before the first of these the state is written: the same command goes on
 * from any point, and others know both places meanwhile.
 */
import { isAtLeast, minorOf, parseEtcdVersion } from '@etcd-agent/etcd';
import { observeUntil, systemClock } from '@etcd-agent/platform';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { withAgents } from '../../cluster/core/ask-agents.js';
import { keepRecord } from '../../cluster/core/cluster-record.js';
import { observeMembers } from '../../cluster/core/observe-members.js';
import type { Cluster } from '../../cluster/core/open-cluster.js';
import type { Maintenance } from '../../cluster/core/open-maintenance.js';
import { pendingRestarts, waitForSettings } from '../../cluster/core/pending-restarts.js';
import type { ClusterState, MemberState } from '../../cluster/core/plan/member-states.js';
import { movingBut } from '../../cluster/core/plan/record-nodes.js';
import { publishToAll } from '../../cluster/core/publish-specs.js';
import type { Reached } from '../../cluster/link/connect.js';
import type { Operation } from '../../store/audit/operation.js';
import type { ClusterRecord } from '../../store/state/records.js';
import {
  atBothPlaces,
  changesCertificates,
  type Move,
  movesEtcd,
  placesTaken,
  withPlace,
} from '../../store/topology/moves.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import type { Topology } from '../../store/topology/read.js';
import { install, issue } from '../certificates/certify-nodes.js';
import { interruptedBefore } from '../rolling/one-member-at-a-time.js';
import { blockers, leaderLast, withoutNodes } from '../rolling/plan/next-member.js';
import { type Canary, restartMembers } from '../rolling/restart-members.js';
import { updateEntry } from '../rolling/update-entry.js';

/** The agent starts an etcd that is down, after the waiting time of a crashing one. */
const startMsMax = 180_000;
const againMs = 500;

export interface MoveNodes {
  /** With the new places. */
  readonly topology: Topology;
  readonly operation: Pick<Operation, 'step'>;
  readonly canary: Canary | undefined;
  readonly resume: string;
}

/** Throws Failure where a node would get the place of another one. */
export function refusePlaces(nodeAddresses: readonly NodeAddress[], moves: readonly Move[]): void {
  const where = placesTaken(nodeAddresses, moves);
  if (where.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: 'two nodes cannot have one place, not for a moment either',
    where,
    ...refusals.placeTaken(),
  });
}

/** What is seen but for members that are down and are to move, which may be why they are down. */
export function withoutMoving(state: ClusterState, moves: readonly Move[]): ClusterState {
  const down = state.members.filter(
    ({ node, healthy }) => !healthy && moves.some((move) => movesEtcd(move) && move.after.name === node),
  );
  return withoutNodes(
    state,
    down.map(({ node }) => node),
  );
}

/** Throws Failure at the first thing that is wrong: no further node moves then. */
export async function moveNodes(
  context: CommandContext,
  maintenance: Maintenance,
  all: readonly Move[],
  order: MoveNodes,
): Promise<void> {
  const { cluster, nodeAddresses } = maintenance;
  const moves = all.filter(({ after }) => nodeAddresses.some(({ name }) => name === after.name));
  const arrived = nodeAddresses.map(
    (node) => moves.find(({ after }) => after.name === node.name)?.after ?? node,
  );
  await withAgents(cluster, arrived, async (reached) => {
    const [missing] = reached.failures;
    if (missing !== undefined)
      throw new Failure({
        ...missing.failure.parts,
        what: `no node moves before every agent is reached where it will be: ${missing.failure.parts.what}`,
        ...refusals.notAtNewPlace({ node: missing.nodeAddress.name }),
      });
    await moveReached(context, maintenance, moves, { ...order, reached });
  });
}

async function moveReached(
  context: CommandContext,
  maintenance: Maintenance,
  moves: readonly Move[],
  { reached, topology, operation, canary, resume }: MoveNodes & { readonly reached: Reached },
): Promise<void> {
  const { credentials, cluster, nodeAddresses } = maintenance;
  const { state } = cluster;
  const moving = moves.filter((move) => movesEtcd(move));
  let places = cluster.nodeAddresses;
  let { record } = maintenance;
  let text = (await state.text('cluster.yaml'))!;
  const keep = async ({ name }: NodeAddress) => {
    text = withPlace(text, cluster.topology, topology, name);
    await state.write(text, 'cluster.yaml');
  };
  const observe = () =>
    observeMembers(
      places.filter(({ name }) => nodeAddresses.some((each) => each.name === name)),
      credentials,
    );
  const first = await observe();
  refuseForgetful(first, moving);
  await operation.step('certificates for other names', () => certify(context, cluster, moves, reached));
  for (const { after } of moves.filter((move) => !moving.includes(move))) await keep(after);
  for (const { after } of inTurn(first, moving, canary?.node)) {
    const { name } = after;
    if (context.cancellation.requested)
      throw interruptedBefore({ verb: 'move', resume: () => resume }, [name]);
    const seen = await observe();
    const isDown = refuseBlocked(seen, name, resume);
    const formerClientURL = seen.members.find(({ node }) => node === name)!.endpoint;
    const isAt = (place: NodeAddress) => places.map((each) => (each.name === name ? place : each));
    places = isAt({ ...after, formerClientURL });
    const title = `Move ${name} to ${after.clientURL}`;
    await operation.step(title, async () => {
      const others = movingBut(record, [name]).moving ?? [];
      record = { ...record, moving: [...others, { node: name, clientURL: formerClientURL }] };
      const next = withPeerURL(record, after);
      record = await publishToAll({ ...cluster, nodeAddresses: places }, next, reached, async () => {
        // The record first: it has the place that is lost from the topology.
        await keepRecord(state, record, 'next');
        await keep(after);
      });
    });
    if (isDown) {
      await updateEntry(await observe(), after, credentials);
      await context.progress.phase(title, () => untilHealthy(observe, name));
    }
    // One that was only busy serves where it was.
    if (!isDown || waitForSettings(await pendingRestarts(reached)).includes(name))
      await restartMembers(context, {
        ...{ reached, operation, generation: record.generation, nodes: [name] },
        maintenance: { ...maintenance, observe },
        canary: canary?.node === name ? canary : undefined,
        resume: () => resume,
      });
    places = isAt(after);
    record = { ...record, ...movingBut(record, [name]) };
    await keepRecord(state, record, 'next');
  }
}

/** While a node moves, members and clients come to either place. */
async function certify(
  { progress }: Pick<CommandContext, 'progress'>,
  cluster: Cluster,
  moves: readonly Move[],
  { links }: Reached,
): Promise<void> {
  const named = links.flatMap((link) => {
    const move = moves.find(({ after }) => after.name === link.nodeAddress.name);
    if (move === undefined || !changesCertificates(move)) return [];
    return [{ ...link, nodeAddress: movesEtcd(move) ? atBothPlaces(move) : move.after }];
  });
  if (named.length > 0)
    await progress.phase('Certificates for other names', async (report) =>
      install(await issue(cluster, named, report)),
    );
}

/** These write no change of a member into their databases, by which etcd 3.6 goes later: it would look for members where they were. */
function refuseForgetful({ members }: ClusterState, moving: readonly Move[]): void {
  if (moving.every(({ before, after }) => before.peerURL === after.peerURL)) return;
  const where = members.flatMap(({ node, version = '' }) => {
    const etcd = parseEtcdVersion(version);
    return etcd !== undefined && minorOf(etcd) === '3.5' && !isAtLeast(etcd, '3.5.20')
      ? [`${node} runs etcd ${version}`]
      : [];
  });
  if (where.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: 'etcd before 3.5.20 does not write another address of a member into its database',
    where,
    ...refusals.upgradeBeforeMove(),
  });
}

/** Members that are down come first: until they serve again, the cluster spares no other one. Then the canary. */
function inTurn({ members }: ClusterState, moving: readonly Move[], canary: string | undefined): Move[] {
  const names = moving.map(({ after }) => after.name);
  const turn = ({ node, healthy }: MemberState) => (!healthy ? 0 : node === canary ? 1 : 2);
  return leaderLast(members, names)
    .sort((a, b) => turn(a) - turn(b))
    .map(({ node }) => moving.find(({ after }) => after.name === node)!);
}

/** Whether this member is down. Throws Failure where anything else is wrong. */
function refuseBlocked(state: ClusterState, node: string, resume: string): boolean {
  const isDown = state.members.some((member) => member.node === node && !member.healthy);
  const where = blockers(isDown ? withoutNodes(state, [node]) : state);
  if (where.length === 0) return isDown;
  throw new Failure({
    exit: 'refused',
    what: `${node} does not move now: the other members must be healthy`,
    where,
    ...refusals.onlyWhenHealthy({ command: resume }),
  });
}

function withPeerURL(record: ClusterRecord, { name, peerURL }: NodeAddress): ClusterRecord {
  return {
    ...record,
    members: record.members.map((each) => (each.name === name ? { ...each, peerURLs: [peerURL] } : each)),
  };
}

async function untilHealthy(observe: () => Promise<ClusterState>, node: string): Promise<void> {
  const member = await observeUntil(
    async () => (await observe()).members.find((each) => each.node === node),
    (found) => found?.healthy === true,
    { clock: systemClock, everyMs: againMs, untilMs: systemClock.monotonicMs() + startMsMax },
  );
  if (member?.healthy !== true)
    throw new Failure({
      exit: 'degraded',
      what: `${node} is not healthy at its new place`,
      where: [member?.why ?? 'it does not answer'],
      ...refusals.memberUnhealthy({ node }),
    });
}
