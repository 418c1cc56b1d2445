/**
 * Operator changes to a running simulated cluster: settings, version, addresses and nodes. The steps mirror the
 * coordinator's commands, and its real engine restarts the members. Each change first checks what remains to be done,
 * so it can be rerun.
 */
import type { EtcdAdmin, Member } from '@etcd-agent/etcd';
import type { Clock } from '@etcd-agent/platform';
import type { ClusterState, MemberState, NodeLink, RollingCore } from './coordinator-core.js';
import type { SimCluster } from './sim-cluster.js';
import { addressOf, movedAddress } from './sim-identities.js';
import type { SimLink } from './sim-link.js';
import { clientURLAt, peerURLAt, type SimRecord } from './sim-record.js';

/** The context of one command run. It stops when its process is killed. */
interface LiveCommand {
  readonly cluster: SimCluster;
  readonly clock: Clock;
  readonly engine: RollingCore;
  readonly record: () => SimRecord;
  /** Records the change, sends the new spec to every agent and returns links to them. */
  readonly publish: (change: Partial<SimRecord>) => Promise<readonly SimLink[]>;
  readonly admin: (endpoint: string) => EtcdAdmin;
}

export type LiveChange = (command: LiveCommand) => Promise<void>;

const joinMsMax = 120_000;
const againMs = 500;

export function changeSettings(heartbeatInterval: number): LiveChange {
  return async (command) => {
    const links = await command.publish({ heartbeatInterval });
    await restartPending(command, links);
  };
}

/** The package manager has already installed `version` on all hosts. */
export function upgradeTo(version: string): LiveChange {
  return async (command) => {
    const links = await command.publish({});
    await restartPending(command, links);
    // The cluster keeps the previous version until the last member is upgraded.
    await command.publish({ version });
  };
}

export function move(node: string): LiveChange {
  return async (command) => {
    await refuseUnhealthy(command);
    const address = movedAddress(node);
    const peerURLs = [peerURLAt(address)];
    const { machine } = command.cluster.host(node);
    if (!machine.addresses.includes(address)) machine.addresses.push(address);
    const members = command
      .record()
      .members.map((each) => (each.name === node ? { ...each, peerURLs } : each));
    const moving = [{ node, clientURL: clientURLAt(addressOf(node)) }];
    const links = await command.publish({ members, moving });
    const { listed, members: seen } = await observe(command);
    const entry = listed.find(({ name }) => name === node);
    const other = seen.find((each) => each.healthy && each.node !== node);
    if (entry === undefined || other === undefined) throw new Error(`${node} cannot be moved now`);
    if (entry.peerURLs.join() !== peerURLs.join())
      await withAdmin(command, other.endpoint, (admin) => admin.memberUpdate(entry.id, peerURLs));
    await restartPending(command, links);
    await command.publish({ moving: undefined });
  };
}

export function add(node: string): LiveChange {
  return async (command) => {
    const { cluster, engine, clock } = command;
    const record = command.record();
    if (!record.members.some(({ name }) => name === node)) {
      await refuseUnhealthy(command);
      const place = { name: node, peerURL: peerURLAt(addressOf(node)) };
      await command.publish(engine.withNodes(record, [place], [node]));
    }
    await cluster.addHost(node);
    await command.publish({});
    for (const untilMs = clock.monotonicMs() + joinMsMax; ; await clock.sleep(againMs)) {
      const { members, listed } = await observe(command);
      const isVoter = listed.some(({ name, role }) => name === node && role === 'voter');
      if (isVoter && members.some((each) => each.node === node && each.healthy)) return;
      if (clock.monotonicMs() > untilMs) throw new Error(`${node} has not joined`);
    }
  };
}

/** Adds before it removes, so that the cluster never shrinks below its original size. */
export function replace(former: string, node: string): LiveChange {
  return async (command) => {
    await add(node)(command);
    await drop(former)(command);
  };
}

function drop(node: string): LiveChange {
  return async (command) => {
    const { engine } = command;
    const record = command.record();
    if (!record.members.some(({ name }) => name === node)) return;
    const links = await command.publish({ unwanted: [...new Set([...record.unwanted, node])] });
    const { listed, members } = await observe(command);
    const entry = listed.find(({ name }) => name === node);
    const voter = members.find((each) => each.healthy && each.node !== node);
    if (voter === undefined || listed.length === 0) throw new Error('the members cannot be read');
    if (entry !== undefined) {
      const link = links.find((each) => each.node === voter.node)!;
      const { removed } = await link.call('member.remove', {
        memberId: entry.id,
        dryRun: false,
        by: 'operator',
      });
      if (!removed) throw new Error(`${node} may not be removed now`);
    }
    await command.publish(engine.withoutNodes(command.record(), [node]));
  };
}

/** Restarts, one at a time, the members whose running configuration is outdated or was rolled back. */
async function restartPending(command: LiveCommand, links: readonly SimLink[]): Promise<void> {
  const { engine, clock } = command;
  const seen = await Promise.all(
    links.map(async (link) => ({ link, ...(await link.call('node.observe', { etcd: 'leave' })) })),
  );
  const nodes = seen.flatMap(({ link, pendingRestart, waiting }) =>
    (pendingRestart !== undefined && engine.isPending(pendingRestart)) ||
    waiting.some(({ rule }) => rule === 'rolledBack')
      ? [link.node]
      : [],
  );
  await engine.oneMemberAtATime({
    cancellation: { requested: false },
    ...{ nodes, clock, verb: 'restart', moreBlockers: () => [], resume: () => '' },
    operation: { step: (_name, act) => act() },
    observe: () => observe(command),
    connect: async (endpoint) => command.admin(endpoint),
    changeMember: (member) => {
      const { node, call } = links.find((link) => link.node === member.node)!;
      // Only the parts of a link that the engine uses.
      const link = { nodeAddress: { name: node }, call } as unknown as NodeLink;
      const { generation } = command.record();
      return engine.restartMember({
        ...{ link, member, generation, clock, stopsService: false },
        observe: () => observe(command),
      });
    },
  });
}

async function refuseUnhealthy(command: LiveCommand): Promise<void> {
  const [why] = command.engine.blockers(await observe(command));
  if (why !== undefined) throw new Error(`the change is blocked: ${why}`);
}

async function observe(command: LiveCommand): Promise<ClusterState> {
  const wanted = command.record().members.filter(({ name }) => !command.record().unwanted.includes(name));
  const seen = await Promise.all(wanted.map(({ name }) => observeMember(command, name)));
  const healthy = seen.find((each) => each.healthy);
  const nothing = { listed: [] as readonly Member[], alarms: [] };
  const { listed, alarms } =
    healthy === undefined
      ? nothing
      : await withAdmin(command, healthy.endpoint, async (admin) => ({
          listed: await admin.memberList({ linearizable: true }),
          alarms: await admin.alarms(),
        })).catch(() => nothing);
  const idOf = (node: string) => listed.find(({ name }) => name === node)?.id;
  return {
    members: seen.map((each) => ({ ...each, memberId: each.memberId ?? idOf(each.node) })),
    listed,
    alarms,
  };
}

/** A moving member stays at its old address until it restarts. */
async function observeMember(command: LiveCommand, node: string): Promise<MemberState> {
  const [present, former] = await Promise.all(
    [movedAddress(node), addressOf(node)].map((address) =>
      observeEndpoint(command, node, clientURLAt(address)),
    ),
  );
  return present!.answers ? present! : former!;
}

function observeEndpoint(command: LiveCommand, node: string, endpoint: string): Promise<MemberState> {
  return withAdmin(command, endpoint, async (admin) => {
    const { memberId, leader, version, raftAppliedIndex: appliedIndex } = await admin.status();
    const common = { node, endpoint, answers: true, memberId };
    const known = { ...common, version, isLeader: leader === memberId, appliedIndex };
    return admin.linearizableRead().then(
      () => ({ ...known, healthy: true, why: '' }),
      (error: Error) => ({ ...known, healthy: false, why: error.message }),
    );
  }).catch((error: Error) => ({
    ...{ node, endpoint, answers: false, healthy: false, why: error.message, memberId: undefined },
  }));
}

async function withAdmin<T>(
  { admin: open }: LiveCommand,
  endpoint: string,
  act: (admin: EtcdAdmin) => Promise<T>,
): Promise<T> {
  const admin = open(endpoint);
  try {
    return await act(admin);
  } finally {
    admin.close();
  }
}
