/** Test fixtures for agent healing status. */
import {
  type HealStatus,
  healingPolicySchema,
  type MemberLatency,
  type PeerView,
  type SlowCause,
} from '@etcd-agent/protocol';
import { ownIncarnationId } from './bootstrap-scenarios.js';

/** Builds the peer view of a healthy node that has not observed any other nodes. */
export function peerView(node: string, change: Partial<PeerView> = {}): PeerView {
  return {
    node,
    generation: 3,
    bootstrapId: ownIncarnationId,
    clusterId: 'cd'.repeat(8),
    unwanted: [],
    memberId: 'ab'.repeat(8),
    etcd: 'healthy',
    etcdForMs: 60_000,
    intent: 'none',
    paused: false,
    sights: [],
    remembered: [],
    ...change,
  };
}

/** Builds the latency of a follower, which is slow if a cause is given. */
export function latencyOf(cause?: SlowCause): MemberLatency {
  const syncMs = cause === undefined ? 1.5 : 302;
  return {
    isLeader: false,
    figures: {
      ...{ syncMs, commitMs: null, roundTripMs: 0.4, responseMs: 1, readMs: 2 },
      ...{ pendingProposals: 0, writesPerSecond: 12, cpuPressure: null, ioPressure: null },
    },
    delayMs: syncMs,
    slow:
      cause === undefined
        ? null
        : { cause, figure: 'a WAL sync takes 302 ms', latencyMs: 302, forMs: 45_000 },
  };
}

/** Builds the status of a node that has healing enabled and nothing to repair. */
export function healStatusOf(node: string, change: Partial<HealStatus> = {}): HealStatus {
  return {
    node,
    policy: healingPolicySchema.parse({}),
    pause: null,
    repair: null,
    history: [],
    seen: [],
    next: null,
    waiting: [],
    counters: {},
    view: peerView(node),
    ...change,
  };
}
