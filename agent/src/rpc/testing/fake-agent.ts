/** Calls the RPC handlers of an agent on a `FakeHost`. The member has data and is stopped, and no spec is stored. */

import { randomUUID } from 'node:crypto';
import type { AgentMethods, ClusterOperation, MemberSpec, RpcParams } from '@etcd-agent/protocol';
import { fakeHost } from '../../adopt/testing/layouts.js';
import { testIdentity } from '../../certificates/testing/test-pki.js';
import { Mutex } from '../../host/mutex.js';
import { fakeGate } from '../../member/testing/fake-gate.js';
import type { RpcCallContext } from '../call-context.js';
import { rpcHandlers } from '../handlers.js';

export const refused = { kind: 'refused' };

export const restoreOperation: ClusterOperation = {
  kind: 'restore',
  id: randomUUID(),
  command: 'coordinator restore --resume',
  nodes: ['etcd0'],
  snapshot: { sha256: 'a'.repeat(64), bytes: 1, bumpRevision: 0 },
};

/** @param components replaces parts of the call context and of the healer */
export function fakeAgent({ healer: overrides, ...components }: Record<string, object> = {}) {
  const fake = fakeHost({
    launcher: 'etcd3.service',
    files: { 'etc/systemd/system/etcd.service.d/zz-etcd-agent.conf': '' },
  });
  fake.running = undefined;
  const time = { elapsedMs: 0 };
  const clock = {
    now: () => new Date(Date.now() + time.elapsedMs),
    monotonicMs: () => time.elapsedMs,
    async sleep(ms: number) {
      time.elapsedMs += ms;
    },
  };
  const host = { ...fake.agent().host, clock };
  const mutex = new Mutex();
  const healer = {
    spec: () => host.store.spec(),
    gate: fakeGate(),
    conditions: { find: () => undefined },
    events: { record: async () => {} },
    wake() {},
    ...overrides,
  };
  /** The state of the listener and the loops. */
  const live = {
    spec: undefined as MemberSpec | undefined,
    identity: testIdentity,
    isHealingSuspended: false,
    isStartReported: false,
  };
  const context = {
    host,
    identity: testIdentity,
    self: { node: 'etcd0' },
    caller: { role: 'coordinator', name: 'main' },
    reconciler: {
      mutex,
      healer,
      onStart: () => Object.assign(live, { isStartReported: fake.running === 'agent' }),
    },
    preflight: { end: async () => {} },
    onSpec: (spec: MemberSpec) => Object.assign(live, { spec }),
    onRenewed: (identity: object) => Object.assign(live, { identity }),
    onFirstStart: () => Object.assign(live, { isHealingSuspended: true }),
    ...components,
  } as unknown as RpcCallContext;
  const call = <M extends keyof AgentMethods>(method: M, params: RpcParams<AgentMethods, M>) =>
    rpcHandlers[method](params, context);
  return { fake, host, mutex, live, time, call, spec: fake.spec() };
}
