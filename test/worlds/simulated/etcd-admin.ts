/**
 * {@link EtcdAdmin} over the simulated network: a client of one endpoint, subject to delays, partitions and dropped
 * connections. The server side is in etcd-service.ts.
 */
import { type Alarm, type EtcdAdmin, EtcdError, type Member } from '@etcd-agent/etcd';
import { type EtcdRefusal, refusedResult } from './etcd-apply.js';
import type { SimEtcd } from './etcd-process.js';
import * as service from './etcd-service.js';
import type { EtcdWorld } from './etcd-world.js';

/** etcd's server-side request timeout, which applies if the client's deadline is longer. */
const serverMsMax = 7_000;

export interface SimClientOptions {
  readonly node: string;
  readonly endpoint: string;
  readonly deadlineMs: number;
  readonly deliver: (resume: () => void) => void;
  /** The additional time that a successful request to `host` takes. */
  readonly responseDelayMs?: ((host: string, isStatus: boolean) => number) | undefined;
}

export interface SimAdmin extends EtcdAdmin {
  /** Writes a value that uses `bytes` of the database. */
  putLarge(key: string, value: string, bytes: number): Promise<void>;
}

/** A running etcd gives up on a proposal, however long the client would wait. A suspended one cannot. */
function withServerTimeout<T>(run: service.EtcdCallHandler<T>): service.EtcdCallHandler<T> {
  return (server, reply, untilMs) => {
    server.world.clock.quietlyAfter(serverMsMax, () =>
      server.whenActive(() => reply(refusedResult('deadline', 'etcdserver: request timed out'))),
    );
    run(server, reply, untilMs);
  };
}

export function simulatedAdmin(world: EtcdWorld, connection: SimClientOptions): SimAdmin {
  const { endpoint, node, deliver } = connection;
  const host = world.hostOf(endpoint);
  let closed = false;
  /** The PID of the connected server. */
  let connectedTo: number | undefined;

  function call<T>(
    run: service.EtcdCallHandler<T>,
    waitMs = Math.min(connection.deadlineMs, serverMsMax),
  ): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const { clock, network } = world;
      let settled = false;
      let server: SimEtcd | undefined;
      const settle = (act: () => void) => {
        if (settled) return;
        settled = true;
        cancelDeadline();
        server?.connections.delete(broken);
        deliver(act);
      };
      const fail = ({ kind, message }: EtcdRefusal) =>
        settle(() => reject(new EtcdError(kind, endpoint, message)));
      /** Sends the response. It is lost if the network is partitioned. */
      const sendResponse = (act: () => void) => {
        if (!settled && network.canReach(host, node)) clock.after(network.delayMs(host, node), act);
      };
      const broken = () => {
        connectedTo = undefined;
        sendResponse(() => fail(connectionLost));
      };
      const untilMs = clock.nowMs + waitMs;
      const cancelDeadline = clock.after(waitMs, () =>
        fail(connectedTo === undefined ? neverConnected : timedOut),
      );
      if (closed) {
        clock.after(0, () => fail({ kind: 'unreachable', message: 'the client is closed' }));
        return;
      }
      if (!network.canReach(node, host) || (connectedTo === undefined && !network.canReach(host, node)))
        return;
      clock.quietlyAfter(network.delayMs(node, host), () => {
        server = world.atClientURL(endpoint);
        if (server === undefined) {
          connectedTo = undefined;
          sendResponse(() => fail(refusedConnection));
          return;
        }
        if (connectedTo !== server.pid) connectedTo = undefined;
        const found = server;
        found.connections.add(broken);
        found.whenReady(() => {
          if (settled) return;
          connectedTo = found.pid;
          const onResponse = (response: service.EtcdResponse<T>) => {
            const delayMs = connection.responseDelayMs?.(host, run === service.status) ?? 0;
            if (response.kind === 'refused') sendResponse(() => fail(response.refusal));
            else if (delayMs === 0) sendResponse(() => settle(() => resolve(response.value)));
            else clock.after(delayMs, () => sendResponse(() => settle(() => resolve(response.value))));
          };
          run(found, onResponse, untilMs);
        });
      });
    });
  }

  return {
    endpoint,
    status: () => call(service.status),
    memberList: ({ linearizable }) => call(service.memberList(linearizable)),
    put: (key, value) => call(service.propose({ kind: 'put', key, value }, () => undefined)),
    putLarge: (key, value, bytes) =>
      call(service.propose({ kind: 'put', key, value, bytes }, () => undefined)),
    compact: (revision, deadlineMs) =>
      call(
        withServerTimeout(service.propose({ kind: 'compact', revision: Number(revision) }, () => undefined)),
        deadlineMs,
      ),
    defragment: (deadlineMs) => call(service.defragment, deadlineMs),
    get: (key) => call(service.get(key)),
    delete: (key) =>
      call(
        service.propose({ kind: 'delete', key }, (outcome) => ({
          deleted: outcome.kind === 'deleted' ? outcome.count : 0,
        })),
      ),
    linearizableRead: async () => {
      const startedMs = world.clock.nowMs;
      await call(service.get('health'));
      return { tookMs: world.clock.nowMs - startedMs, permitted: true };
    },
    isAuthEnabled: async () => false,
    alarms: () =>
      call(service.propose({ kind: 'nothing' }, (_, server): Alarm[] => [...server.disk!.applied.alarms])),
    barrier: () => call(service.propose({ kind: 'nothing' }, () => {})),
    disarm: (alarm) => call(service.disarmAlarm(alarm)),
    memberAdd: (peerURLs, role: Member['role']) => call(service.memberAdd(peerURLs, role)),
    memberRemove: (id) => call(service.memberRemove(id)),
    memberPromote: (id) => call(service.memberPromote(id)),
    memberUpdate: (id, peerURLs) => call(service.memberUpdate(id, peerURLs)),
    moveLeader: (to) => call(service.moveLeader(to)),
    hashKV: (revision) => call(service.hashKV(revision)),
    // The model keeps no old values, so one record with the hash stands for all keys.
    records: async ({ from }, _limit, revision) => {
      const { hash } = await call(service.hashKV(revision, 'range'));
      return { keys: [{ key: from, modRevision: 1n, bytes: Buffer.from(String(hash)) }], count: 1, revision };
    },
    preload: async () => {},
    lock: async (key, owner, ttlSeconds) => {
      const { lease, taken } = await call(service.lock(key, owner, ttlSeconds));
      if (taken.kind === 'busy') return { kind: 'busy', owner: taken.owner };
      const release = () => call(service.propose({ kind: 'revoke', lease }, () => undefined));
      return { kind: 'held', release };
    },
    close: () => {
      closed = true;
    },
  };
}

const neverConnected: EtcdRefusal = {
  kind: 'unreachable',
  message: '4 DEADLINE_EXCEEDED: Deadline exceeded',
};
const timedOut: EtcdRefusal = {
  kind: 'deadline',
  message: '4 DEADLINE_EXCEEDED: Deadline exceeded, remote_addr known',
};
const refusedConnection: EtcdRefusal = {
  kind: 'unreachable',
  message: '14 UNAVAILABLE: connect ECONNREFUSED',
};
const connectionLost: EtcdRefusal = { kind: 'unreachable', message: '14 UNAVAILABLE: Connection dropped' };
