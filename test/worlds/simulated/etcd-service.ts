/** The server side of client calls to one simulated member. A call that gets no response has an unknown outcome. */
import { createHash } from 'node:crypto';
import {
  type Alarm,
  type KeyHash,
  type Member,
  type MemberId,
  type MemberStatus,
  memberId,
} from '@etcd-agent/etcd';
import {
  type ApplyResult,
  compactedError,
  type EtcdRefusal,
  futureRevisionError,
  refusedResult,
  spaceExceededError,
} from './etcd-apply.js';
import type { AlarmType, MemberRow, RaftCommand } from './etcd-disk.js';
import type { SimEtcd } from './etcd-process.js';
import { checkMemberAdd, checkMemberPromote, checkMemberRemove, type MemberView } from './etcd-rules.js';

export type EtcdResponse<T> =
  { readonly kind: 'value'; readonly value: T } | { readonly kind: 'refused'; readonly refusal: EtcdRefusal };

/** One call, executed by a running server. `response` is called at most once. The client stops waiting at `untilMs`. */
export type EtcdCallHandler<T> = (
  server: SimEtcd,
  reply: (response: EtcdResponse<T>) => void,
  untilMs: number,
) => void;

export const status: EtcdCallHandler<MemberStatus> = (server, reply) => {
  const raft = server.raft!;
  const { applied, clusterId, hardState } = raft.disk;
  reply({
    kind: 'value',
    value: {
      version: server.rules.version,
      memberId: raft.id,
      clusterId,
      leader: raft.leader ?? 'none',
      dbSizeBytes: applied.space.fileBytes,
      ...(server.rules.minor < 4
        ? {}
        : { dbSizeInUseBytes: applied.space.usedBytes + applied.space.pendingBytes }),
      raftIndex: String(hardState.commit),
      raftTerm: String(raft.term),
      raftAppliedIndex: server.rules.learners ? String(applied.index) : '0',
      revision: String(applied.revision),
      errors: server.rules.learners
        ? applied.alarms.map(({ memberId, type }) => `memberID:${BigInt(`0x${memberId}`)} alarm:${type} `)
        : [],
      isLearner: isLearner(server),
    },
  });
};

export function memberList(linearizable: boolean): EtcdCallHandler<Member[]> {
  return forVoters((server, reply, untilMs) => {
    const respond = () => reply({ kind: 'value', value: listOf(server) });
    if (linearizable) read(server, untilMs, reply, respond);
    else respond();
  });
}

export function get(key: string): EtcdCallHandler<{ kind: 'found'; value: string } | { kind: 'absent' }> {
  return forVoters((server, reply, untilMs) =>
    read(server, untilMs, reply, () => {
      const found = server.disk!.applied.store.get(key);
      reply({
        kind: 'value',
        value: found === undefined ? { kind: 'absent' } : { kind: 'found', value: found.value },
      });
    }),
  );
}

/** Proposes a command through raft. `valueFrom` builds the response once the receiving member has applied it. */
export function propose<T>(
  command: RaftCommand,
  valueFrom: (outcome: ApplyResult, server: SimEtcd) => T,
): EtcdCallHandler<T> {
  return forVoters((server, reply, untilMs) => {
    if (!server.checkQuota(command)) {
      reply(spaceExceededError);
      return;
    }
    server.propose(command, untilMs, (outcome) => {
      if (outcome.kind === 'refused') reply(outcome);
      else reply({ kind: 'value', value: valueFrom(outcome, server) });
    });
  });
}

/** Once it has begun, defragmentation continues even if the client disconnects. */
export const defragment: EtcdCallHandler<void> = forVoters((server, reply) =>
  server.defragment(() => reply({ kind: 'value', value: undefined })),
);

export function disarmAlarm({ memberId: id, type }: Alarm): EtcdCallHandler<void> {
  return propose({ kind: 'alarm', on: false, memberId: id, type: type as AlarmType }, () => undefined);
}

export function lock(
  key: string,
  owner: string,
  ttlSeconds: number,
): EtcdCallHandler<{ readonly lease: string; readonly taken: ApplyResult }> {
  return (server, reply, untilMs) => {
    const lease = server.world.newRequest();
    const leastMs = Math.ceil((1.5 * server.conf.electionTimeout) / 1_000) * 1_000;
    const ttlMs = Math.max(ttlSeconds * 1_000, leastMs);
    const command = { kind: 'lock', key, owner, lease, ttlMs } as const;
    propose(command, (taken) => ({ lease, taken }))(server, reply, untilMs);
  };
}

export function memberAdd(
  peerURLs: readonly string[],
  role: Member['role'],
): EtcdCallHandler<{ id: MemberId; members: readonly Member[] }> {
  return forVoters((server, reply, untilMs) => {
    const { rules, world } = server;
    const { clock, chance } = world;
    if (role === 'learner' && !rules.learners) {
      reply(refusedResult('other', `etcd ${rules.version} has no learners: nothing was added`));
      return;
    }
    const refusal = checkMemberAdd(memberViewOf(server), role, rules);
    if (refusal !== undefined) {
      reply({ kind: 'refused', refusal });
      return;
    }
    const digest = createHash('sha1').update(`${peerURLs.join()} ${clock.nowMs} ${chance.hex(8)}`);
    const id = memberId(digest.digest('hex').slice(0, 16));
    const member: MemberRow = { id, name: '', peerURLs, clientURLs: [], role };
    propose({ kind: 'add', member }, () => ({ id, members: listOf(server) }))(server, reply, untilMs);
  });
}

export function memberRemove(id: MemberId): EtcdCallHandler<void> {
  return forVoters((server, reply, untilMs) => {
    const refusal = checkMemberRemove(memberViewOf(server), id);
    if (refusal !== undefined) reply({ kind: 'refused', refusal });
    else propose({ kind: 'remove', memberId: id }, () => undefined)(server, reply, untilMs);
  });
}

export function memberUpdate(id: MemberId, peerURLs: readonly string[]): EtcdCallHandler<void> {
  return forVoters(propose({ kind: 'update', memberId: id, peerURLs }, () => undefined));
}

/** Only the leader knows a learner's progress, so a follower forwards the request to it. */
export function memberPromote(id: MemberId): EtcdCallHandler<void> {
  return forVoters((server, reply, untilMs) => {
    const raft = server.raft!;
    if (!server.rules.learners) {
      reply(refusedResult('other', 'unknown method MemberPromote'));
      return;
    }
    if (raft.role === 'leader') {
      promoteAsLeader(server, id, untilMs, reply);
      return;
    }
    const leader = raft.leader === undefined ? undefined : server.world.memberProcess(server, raft.leader);
    if (leader === undefined) return;
    const { network, clock } = server.world;
    if (!network.canReachBothWays(server.node, leader.node)) return;
    clock.quietlyAfter(network.delayMs(server.node, leader.node), () =>
      leader.whenActive(() => {
        if (leader.raft?.role !== 'leader') return;
        promoteAsLeader(leader, id, untilMs, (outcome) => {
          if (!network.canReach(leader.node, server.node)) return;
          clock.quietlyAfter(network.delayMs(leader.node, server.node), () =>
            server.whenActive(() => reply(outcome)),
          );
        });
      }),
    );
  });
}

/** How often the old leader checks whether the transferee has become the leader. */
const transferPollMs = 10;

export function moveLeader(to: MemberId): EtcdCallHandler<void> {
  return forVoters((server, reply, untilMs) => {
    const raft = server.raft!;
    if (raft.role !== 'leader') {
      reply(refusedResult('notLeader', 'not leader'));
      return;
    }
    const isVoter = raft.members.some(({ id, role }) => id === to && role === 'voter');
    if (!isVoter && server.rules.learners) {
      reply(refusedResult('notFound', 'bad leader transferee'));
      return;
    }
    if (to !== raft.id) raft.transferTo(to);
    const observe = () => {
      if (!server.running || server.world.clock.nowMs > untilMs) return;
      if (raft.leader === to) reply({ kind: 'value', value: undefined });
      else server.world.clock.quietlyAfter(transferPollMs, observe);
    };
    observe();
  });
}

/** Unlike HashKV, a range request can read the compaction revision. */
export function hashKV(revision: string, request: 'hash' | 'range' = 'hash'): EtcdCallHandler<KeyHash> {
  return forVoters((server, reply) => {
    const { applied } = server.disk!;
    const requestedRevision = revision === '0' ? applied.revision : Number(revision);
    if (requestedRevision > applied.revision) {
      reply(futureRevisionError);
      return;
    }
    const oldest = applied.space.compacted + (request === 'hash' ? 1 : 0);
    if (revision !== '0' && requestedRevision < oldest) {
      reply(compactedError);
      return;
    }
    const hash = applied.hashes[requestedRevision]!;
    const compactRevision = String(applied.space.compacted);
    reply({ kind: 'value', value: { hash, revision: String(requestedRevision), compactRevision } });
  });
}

function promoteAsLeader(
  leader: SimEtcd,
  id: MemberId,
  untilMs: number,
  reply: (response: EtcdResponse<void>) => void,
): void {
  const raft = leader.raft!;
  const refusal = checkMemberPromote(memberViewOf(leader), id, (each) => raft.progress.get(each)?.match);
  if (refusal !== undefined) reply({ kind: 'refused', refusal });
  else propose({ kind: 'promote', memberId: id }, () => undefined)(leader, reply, untilMs);
}

/** Of the calls modelled here, a learner serves only status. */
function forVoters<T>(call: EtcdCallHandler<T>): EtcdCallHandler<T> {
  return (server, reply, untilMs) => {
    if (isLearner(server)) reply(refusedResult('learner', 'rpc not supported for learner'));
    else call(server, reply, untilMs);
  };
}

function isLearner(server: SimEtcd): boolean {
  return server.members.some(({ id, role }) => id === server.disk?.memberId && role === 'learner');
}

function read<T>(
  server: SimEtcd,
  untilMs: number,
  reply: (response: EtcdResponse<T>) => void,
  then: () => void,
): void {
  server.readIndex(untilMs, (outcome) => {
    if (outcome === 'read') then();
    else reply(refusedResult('noLeader', 'leader changed'));
  });
}

function listOf(server: SimEtcd): Member[] {
  return server.members.map((row) => ({ ...row, started: row.name !== '' }));
}

function memberViewOf(server: SimEtcd): MemberView {
  return {
    self: server.disk!.memberId,
    members: server.members,
    nowMs: server.world.clock.nowMs,
    connectedSinceMs: (id) => server.links.get(id)?.sinceMs,
  };
}
