/** An in-memory etcd cluster of three voters, led by etcd0. No client opens a connection. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  type Alarm,
  type EtcdAdmin,
  EtcdError,
  type EtcdErrorKind,
  type MemberStatus,
} from '@etcd-agent/etcd';
import type { ClusterObservation, EndpointObservation } from '../observe/cluster/observe-cluster.js';
import { clusterId, member, peer, testMemberId } from '../plan/testdata/observed-states.js';

export class FakeCluster {
  members = [member(0), member(1), member(2)];
  leader = testMemberId(0);
  alarms: Alarm[] = [];
  lockOwner: string | undefined;
  compactedAt: string | undefined;
  readonly keys = new Map<string, string>();
  readonly defragmented: number[] = [];
  /** Overrides the status of a node. */
  readonly statuses: Record<number, Partial<MemberStatus>> = {};
  /** Runs before each request. */
  beforeRequest: (method: keyof EtcdAdmin, node: number) => unknown = () => {};

  failOn(failing: keyof EtcdAdmin, kind: EtcdErrorKind, nodes = [0, 1, 2]): void {
    this.beforeRequest = (method, node) => {
      if (method === failing && nodes.includes(node))
        throw new EtcdError(kind, `etcd${node}`, 'injected failure');
    };
  }

  readonly connect = async ({ endpoint }: { readonly endpoint: string }): Promise<EtcdAdmin> =>
    this.admin(Number(new URL(endpoint).hostname.at(-1)));

  /** @param changes overrides by node number */
  observation(changes: Record<number, Partial<EndpointObservation>> = {}): ClusterObservation {
    const endpoints = [0, 1, 2].map((node) => ({
      node: `etcd${node}`,
      admin: this.admin(node),
      status: this.status(node),
      list: this.members,
      local: undefined,
      permitted: true,
      why: '',
      ...changes[node],
    }));
    return { light: false, endpoints, peers: [peer(0), peer(1)] };
  }

  status(node: number): MemberStatus {
    return {
      version: '3.5.30',
      memberId: testMemberId(node),
      clusterId,
      leader: this.leader,
      dbSizeBytes: 20_480,
      raftIndex: '3',
      raftTerm: '2',
      raftAppliedIndex: '3',
      revision: '9',
      errors: this.alarms.map(({ type }) => `alarm:${type}`),
      isLearner: false,
      ...this.statuses[node],
    };
  }

  admin(node: number): EtcdAdmin {
    const request = async <T>(method: keyof EtcdAdmin, act: () => T): Promise<T> => {
      await nextTurn();
      await this.beforeRequest(method, node);
      return act();
    };
    const admin: Partial<EtcdAdmin> = {
      endpoint: member(node).clientURLs[0]!,
      close() {},
      status: () => request('status', () => this.status(node)),
      memberList: ({ linearizable }) =>
        request(linearizable ? 'linearizableRead' : 'memberList', () => this.members),
      linearizableRead: () => request('linearizableRead', () => ({ tookMs: 1, permitted: true })),
      isAuthEnabled: async () => false,
      put: (key, value) => request('put', () => void this.keys.set(key, value)),
      get: (key) =>
        request('get', () => {
          const value = this.keys.get(key);
          return value === undefined ? { kind: 'absent' } : { kind: 'found', value };
        }),
      delete: (key) => request('delete', () => ({ deleted: Number(this.keys.delete(key)) })),
      alarms: () => request('alarms', () => this.alarms),
      barrier: () => request('barrier', () => {}),
      disarm: (alarm) =>
        request('disarm', () => {
          this.alarms = this.alarms.filter((each) => each !== alarm);
        }),
      memberAdd: (peerURLs, role) =>
        request('memberAdd', () => {
          this.members = [...this.members, member(7, { peerURLs, role })];
          return { id: testMemberId(7), members: this.members };
        }),
      memberRemove: (id) =>
        request('memberRemove', () => {
          this.members = this.members.filter((each) => each.id !== id);
        }),
      memberPromote: (id) =>
        request('memberPromote', () => {
          this.members = this.members.map((each) => (each.id === id ? { ...each, role: 'voter' } : each));
        }),
      // As in most etcd versions, an update turns a learner into a voter.
      memberUpdate: (id, peerURLs) =>
        request('memberUpdate', () => {
          this.members = this.members.map((each) =>
            each.id === id ? { ...each, peerURLs, role: 'voter' } : each,
          );
        }),
      moveLeader: (to) =>
        request('moveLeader', () => {
          if (this.leader !== testMemberId(node))
            throw new EtcdError('notLeader', `etcd${node}`, 'not the leader');
          this.leader = to;
        }),
      hashKV: (revision) => request('hashKV', () => ({ hash: 1, revision, compactRevision: '0' })),
      compact: (revision) =>
        request('compact', () => {
          this.compactedAt = revision;
        }),
      defragment: () => request('defragment', () => void this.defragmented.push(node)),
      lock: (_key, owner) =>
        request('lock', () => {
          this.lockOwner ??= owner;
          if (this.lockOwner !== owner) return { kind: 'busy', owner: this.lockOwner };
          return {
            kind: 'held',
            release: async () => {
              this.lockOwner = undefined;
            },
          };
        }),
    };
    return admin as EtcdAdmin;
  }
}
