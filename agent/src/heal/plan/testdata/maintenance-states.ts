/** Observed states of a cluster that has a maintenance policy. */
import type { Alarm } from '@etcd-agent/etcd';
import { type MaintenancePolicy, maintenancePolicySchema } from '@etcd-agent/protocol';
import type { MaintenanceFacts, MemberDbSize } from '../maintenance-facts.js';
import type { ObservedState } from '../observed-state.js';
import { cluster, observed, peer, testMemberId } from './observed-states.js';

export const mib = 1024 ** 2;
const fragmented = { fileBytes: 400 * mib, usedBytes: 100 * mib };
export const full = { fileBytes: 1_000 * mib, usedBytes: 990 * mib };
export const small = { fileBytes: 50 * mib, usedBytes: 50 * mib };
export const noSpace: Alarm = { memberId: testMemberId(0), type: 'NOSPACE' };
export const defragged = {
  agoMs: 10_000,
  revision: '5000',
  failed: false,
  afterBytes: 100 * mib,
  setbacks: 0,
};
export const withPeer = (change: Parameters<typeof peer>[1]) => ({ peers: [peer(0), peer(1, change)] });

export interface Situation extends Partial<ObservedState> {
  readonly nodes?: readonly number[];
  readonly sizes?: Partial<MemberDbSize>;
  readonly others?: Partial<MemberDbSize>;
  readonly settings?: Partial<MaintenancePolicy>;
  readonly facts?: Partial<MaintenanceFacts>;
  readonly alarms?: readonly Alarm[];
}

/** The local node is etcd2, the first of `nodes` is the leader, and the quota is 1000 MiB. */
export function state({
  nodes = [0, 1, 2],
  sizes = fragmented,
  others = sizes,
  settings,
  facts,
  alarms = [],
  ...change
}: Situation) {
  return observed({
    cluster: cluster(nodes, nodes, { alarms }),
    peers: nodes.filter((node) => node !== 2).map((node) => peer(node)),
    maintenance: {
      policy: maintenancePolicySchema.parse(settings ?? {}),
      quotaBytes: 1_000 * mib,
      nearBytes: 800 * mib,
      members: nodes.map((node) => ({
        ...{
          id: testMemberId(node),
          node: `etcd${node}`,
          version: '3.5.30',
          revision: '5000',
          appliedIndex: '9000',
        },
        ...fragmented,
        ...(node === 2 ? sizes : others),
      })),
      ...{ running: undefined, blockedBy: undefined, isTakingSnapshot: false, prefixes: undefined },
      ...{ lastCompaction: undefined, lastDefrag: undefined, lastDisarmAgoMs: undefined },
      ...{ lastPeerDefrags: {}, defragmentingPeers: [], nearQuotaAgoMs: undefined },
      ...facts,
    },
    ...change,
  });
}
