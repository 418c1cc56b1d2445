/**
 * Applies one committed entry to a simulated etcd's state and returns the outcome for the proposer. The same log gives
 * the same outcome on every member. Checks that depend on the network are in etcd-rules.ts.
 */
import type { EtcdErrorKind, MemberId } from '@etcd-agent/etcd';
import type { AppliedState, MemberRow, RaftCommand, StoredValue } from './etcd-disk.js';
import { addRevision, cloneDbSpace, compactDbSpace, emptyDbSpace } from './etcd-space.js';

export interface EtcdRefusal {
  readonly kind: EtcdErrorKind;
  readonly message: string;
}

export type ApplyResult =
  | { readonly kind: 'done' }
  | { readonly kind: 'deleted'; readonly count: number }
  | { readonly kind: 'busy'; readonly owner: string }
  | { readonly kind: 'refused'; readonly refusal: EtcdRefusal };

/** etcd rejects a second learner. */
const learnersMax = 1;

export function emptyAppliedState(): AppliedState {
  return {
    index: 0,
    revision: 1,
    members: [],
    removed: [],
    alarms: [],
    store: new Map(),
    leases: new Map(),
    hashes: [0, 0],
    space: emptyDbSpace(),
  };
}

/** Applies one command to `state`. A rejected command changes nothing. */
export function applyCommand(state: AppliedState, command: RaftCommand): ApplyResult {
  switch (command.kind) {
    case 'restored': {
      const { revision, alarms, store, leases, hashes, space } = command.snapshot;
      const copies = { store: new Map(store), leases: new Map(leases), hashes: [...hashes] };
      Object.assign(state, { revision, alarms, ...copies, space: cloneDbSpace(space) });
      return done;
    }
    case 'nothing':
      return done;
    case 'put':
      if (state.alarms.length > 0) return refuseForAlarm(state);
      store(state, command.key, { value: command.value, bytes: command.bytes ?? 0 });
      return done;
    case 'compact':
      if (isCorrupt(state)) return refuseForAlarm(state);
      if (command.revision <= state.space.compacted) return compactedError;
      if (command.revision > state.revision) return futureRevisionError;
      compactDbSpace(state.space, command.revision);
      return done;
    case 'delete':
      if (isCorrupt(state)) return refuseForAlarm(state);
      return { kind: 'deleted', count: remove(state, command.key) ? 1 : 0 };
    case 'lock':
      return lock(state, command);
    case 'revoke': {
      if (isCorrupt(state)) return refuseForAlarm(state);
      const lease = state.leases.get(command.lease);
      state.leases.delete(command.lease);
      if (lease !== undefined && state.store.get(lease.key)?.lease === command.lease)
        remove(state, lease.key);
      return done;
    }
    case 'alarm': {
      const { memberId, type } = command;
      const others = state.alarms.filter((each) => each.memberId !== memberId || each.type !== type);
      state.alarms = command.on ? [...others, { memberId, type }] : others;
      return done;
    }
    case 'publish':
      state.members = state.members.map((row) =>
        row.id === command.memberId ? { ...row, name: command.name, clientURLs: command.clientURLs } : row,
      );
      return done;
    case 'add':
      return add(state, command.member);
    case 'remove':
      if (rowOf(state, command.memberId) === undefined) return notFound;
      state.members = state.members.filter(({ id }) => id !== command.memberId);
      state.removed = [...state.removed, command.memberId];
      return done;
    case 'promote': {
      const row = rowOf(state, command.memberId);
      if (row === undefined) return notFound;
      if (row.role === 'voter') return refusedResult('conflict', 'can only promote a learner member');
      state.members = state.members.map((each) => (each === row ? { ...row, role: 'voter' } : each));
      return done;
    }
    case 'update': {
      const { memberId, peerURLs } = command;
      if (rowOf(state, memberId) === undefined) return notFound;
      if (isTaken(state, peerURLs, memberId)) return refusedResult('conflict', 'Peer URLs already exists');
      state.members = state.members.map((row) => (row.id === memberId ? { ...row, peerURLs } : row));
      return done;
    }
  }
}

/** Whether the command is a membership change. Only one can be pending at a time. */
export function isMembershipChange(command: RaftCommand): boolean {
  return ['add', 'remove', 'promote', 'update'].includes(command.kind);
}

export function refusedResult(
  kind: EtcdErrorKind,
  message: string,
): ApplyResult & { readonly kind: 'refused' } {
  return { kind: 'refused', refusal: { kind, message: `etcdserver: ${message}` } };
}

export const compactedError = refusedResult('compacted', 'mvcc: required revision has been compacted');
export const futureRevisionError = refusedResult(
  'futureRevision',
  'mvcc: required revision is a future revision',
);
export const spaceExceededError = refusedResult('alarmed', 'mvcc: database space exceeded');
const done: ApplyResult = { kind: 'done' };
const notFound = refusedResult('notFound', 'member not found');

function add(state: AppliedState, member: MemberRow): ApplyResult {
  if (state.removed.includes(member.id)) return notFound;
  if (rowOf(state, member.id) !== undefined) return refusedResult('conflict', 'member ID already exist');
  if (isTaken(state, member.peerURLs)) return refusedResult('conflict', 'Peer URLs already exists');
  const learners = state.members.filter(({ role }) => role === 'learner').length;
  if (member.role === 'learner' && learners >= learnersMax)
    return refusedResult('conflict', 'too many learner members in cluster');
  state.members = [...state.members, member].sort((a, b) => (a.id < b.id ? -1 : 1));
  return done;
}

function isTaken({ members }: AppliedState, urls: readonly string[], but?: MemberId): boolean {
  return members.some(({ id, peerURLs }) => id !== but && peerURLs.some((url) => urls.includes(url)));
}

function lock(state: AppliedState, command: RaftCommand & { readonly kind: 'lock' }): ApplyResult {
  if (state.alarms.length > 0) return refuseForAlarm(state);
  const holder = state.store.get(command.key);
  if (holder !== undefined && holder.value !== command.owner) return { kind: 'busy', owner: holder.value };
  state.leases.set(command.lease, { key: command.key, ttlMs: command.ttlMs });
  store(state, command.key, { value: command.owner, lease: command.lease });
  return done;
}

function store(state: AppliedState, key: string, stored: StoredValue): void {
  revise(state, `${key}=${stored.value}`);
  addRevision(state.space, state.revision, stored.bytes ?? 0, state.store.get(key));
  state.store.set(key, stored);
}

function remove(state: AppliedState, key: string): boolean {
  if (!state.store.has(key)) return false;
  revise(state, `${key}-`);
  addRevision(state.space, state.revision, 0, state.store.get(key));
  state.store.delete(key);
  return true;
}

function revise(state: AppliedState, change: string): void {
  let hash = state.hashes[state.revision]!;
  for (let at = 0; at < change.length; at++) hash = Math.imul(hash ^ change.charCodeAt(at), 0x0100_0193);
  state.revision += 1;
  state.hashes[state.revision] = hash >>> 0;
}

function isCorrupt(state: AppliedState): boolean {
  return state.alarms.some(({ type }) => type === 'CORRUPT');
}

function refuseForAlarm(state: AppliedState): ApplyResult {
  return isCorrupt(state) ? refusedResult('alarmed', 'corrupt cluster') : spaceExceededError;
}

function rowOf(state: AppliedState, id: MemberId): MemberRow | undefined {
  return state.members.find((row) => row.id === id);
}
