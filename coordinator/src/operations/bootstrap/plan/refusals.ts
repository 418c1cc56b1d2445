/**
 * When a bootstrap must not go on: everything that could start a second cluster, forget acknowledged writes, or touch
 * data that is not ours. Pure.
 */
import { quorum } from '@etcd-agent/etcd';
import { adviceOn } from '../../../base/advice/advice.js';
import { refusals } from '../../../base/advice/refusals.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import {
  hasData,
  isRunning,
  isToRejoin,
  type NodeSituation,
  type Refusal,
  type Situation,
  wantedNodes,
} from './situation.js';

/** Every reason, over all nodes at once; empty where the bootstrap may go on. */
export function refusalsOf({
  nodes,
  record,
  reset,
  settingsDiffer,
  everStarted,
  quorumAnswers,
}: Situation): Refusal[] {
  if (record === undefined) return nodes.flatMap(strangerToThisState);
  if (reset) {
    if (record.completedAt !== undefined) return [resetOfLiving('this bootstrap was finished')];
    if (quorumAnswers && record.resetting === undefined)
      return [resetOfLiving('the members answer with a quorum')];
    return nodes.flatMap((node) => notResettable(node, record));
  }
  return [
    ...topologyChanged(nodes, record),
    // Those of a running cluster change by `apply` only, which tells all agents.
    ...(settingsDiffer && record.completedAt === undefined ? settingsChanged(nodes, record) : []),
    ...nodes.flatMap((node) => notResumable(node, record, everStarted, dataIsLost(nodes, record))),
  ];
}

/** No record here, but the node has a spec: another coordinator state bootstrapped it. */
function strangerToThisState(node: NodeSituation): Refusal[] {
  if (node.kind !== 'linked') return [];
  const { dataDir } = node.snapshot;
  if (node.snapshot.spec.kind === 'none')
    return dataDir.kind === 'foreign' ? [foreignData(node, dataDir.why)] : [];
  return [
    {
      node: node.nodeAddress.name,
      what: `has a member spec (generation ${node.snapshot.spec.generation}) of a bootstrap that this state does not know`,
      ...refusals.otherState(),
    },
  ];
}

/** A record belongs to its peer URLs: ids and cluster id follow from them. */
function topologyChanged(nodes: readonly NodeSituation[], record: ClusterRecord): Refusal[] {
  const now = nodes.map(({ nodeAddress }) => `${nodeAddress.name} ${nodeAddress.peerURL}`).sort();
  const then = record.members.map(({ name, peerURLs }) => `${name} ${peerURLs.join(',')}`).sort();
  if (now.join() === then.join()) return [];
  return [
    {
      node: undefined,
      what: `the topology has other members or peer URLs than the bootstrap of ${record.recordedAt}`,
      ...putBack(record),
    },
  ];
}

/** An etcd that has begun would not see new settings before its next restart, and not find its data in a new place then. */
function settingsChanged(nodes: readonly NodeSituation[], record: ClusterRecord): Refusal[] {
  if (!nodes.some(hasData)) return [];
  return [
    {
      node: undefined,
      what: 'the topology has other etcd settings than the members were started with',
      ...putBack(record),
    },
  ];
}

function putBack({ completedAt }: ClusterRecord) {
  return completedAt === undefined ? refusals.unfinishedDiffers() : refusals.runningDiffers();
}

function notResumable(
  node: NodeSituation,
  record: ClusterRecord,
  everStarted: readonly string[],
  mostIsLost: boolean,
): Refusal[] {
  if (node.kind !== 'linked') return [];
  const { name } = node.nodeAddress;
  const { spec, dataDir } = node.snapshot;
  if (
    spec.kind === 'present' &&
    spec.bootstrapId !== record.bootstrapId &&
    spec.generation === record.generation
  ) {
    return [
      {
        node: name,
        what: `belongs to bootstrap ${spec.bootstrapId}, not to ${record.bootstrapId}`,
        ...refusals.otherState(),
      },
    ];
  }
  if (node.generation > record.generation) {
    return [
      {
        node: name,
        what: `already has generation ${node.generation}, this state knows ${record.generation}`,
        ...refusals.stateStale(),
      },
    ];
  }
  if (dataDir.kind === 'foreign') return [foreignData(node, dataDir.why)];
  const isWanted = !record.unwanted.includes(name);
  const hadData = record.completedAt !== undefined || everStarted.includes(name);
  if (isWanted && hadData && !hasData(node) && !isRunning(node) && !isToRejoin(node, record)) {
    return [
      {
        node: name,
        what: 'was a started member of this cluster and has no data now: started empty, it would forget acknowledged writes',
        ...(spec.kind === 'none'
          ? refusals.hostReinstalled({ node: name })
          : mostIsLost
            ? { next: adviceOn('quorumLost', { node: name }).next.join('\n') }
            : refusals.repairsItself({ node: name })),
      },
    ];
  }
  return [];
}

/** Too few nodes still have data for a quorum: no agent repairs another member then. Of one that is not reached nobody knows. */
function dataIsLost(nodes: readonly NodeSituation[], record: ClusterRecord): boolean {
  const wanted = wantedNodes({ nodes, record });
  const without = wanted.filter((node) => node.kind === 'linked' && !hasData(node));
  return wanted.length - without.length < quorum(wanted.length);
}

function foreignData({ nodeAddress: { name, dataDir } }: NodeSituation, why: string): Refusal {
  return {
    node: name,
    what: `data dir ${dataDir}: ${why}`,
    ...refusals.foreignData({ node: name, dataDir }),
  };
}

function notResettable(node: NodeSituation, record: ClusterRecord): Refusal[] {
  if (node.kind !== 'linked') return [];
  const { dataDir } = node.snapshot;
  if (dataDir.kind === 'foreign') return [foreignData(node, dataDir.why)];
  if (dataDir.kind === 'ours' && dataDir.bootstrapId !== record.bootstrapId) {
    return [
      {
        node: node.nodeAddress.name,
        what: `its data is of bootstrap ${dataDir.bootstrapId ?? 'unknown'}`,
        ...refusals.otherState(),
      },
    ];
  }
  return [];
}

function resetOfLiving(why: string): Refusal {
  return {
    node: undefined,
    what: `${why}: --reset would take a living cluster apart`,
    ...refusals.resetOfLiving(),
  };
}
