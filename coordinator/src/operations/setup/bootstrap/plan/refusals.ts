/**
 * Refuses any bootstrap that could start a second cluster, lose acknowledged writes or touch unmanaged data. Performs
 * no I/O.
 */
import { quorum } from '@etcd-agent/etcd';
import { suggestedApplyCommand } from '../../../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import {
  type BootstrapFacts,
  type BootstrapNodeFacts,
  type BootstrapRefusal,
  desiredNodes,
  hasMemberData,
  isAwaitingRejoin,
  isEtcdServiceActive,
} from './bootstrap-facts.js';

/** Checks all nodes and returns the reasons why the bootstrap cannot proceed, or an empty list if there are none. */
export function bootstrapRefusals({
  nodes,
  record,
  reset,
  settingsDiffer,
  everStarted,
  quorumResponds,
}: BootstrapFacts): BootstrapRefusal[] {
  if (record === undefined) return nodes.flatMap(unknownToState);
  if (reset) {
    if (record.completedAt !== undefined)
      return [liveClusterResetRefusal('the bootstrap has already completed')];
    if (quorumResponds && record.resetting === undefined)
      return [liveClusterResetRefusal('the cluster has a quorum')];
    return nodes.flatMap((node) => notResettable(node, record));
  }
  return [
    ...topologyChanged(nodes, record),
    // Compare settings only during the initial bootstrap. Later changes go through `apply`, which updates all agents.
    ...(settingsDiffer && record.completedAt === undefined ? settingsChanged(nodes, record) : []),
    ...nodes.flatMap((node) => notResumable(node, record, everStarted, dataIsLost(nodes, record))),
  ];
}

/**
 * Checks a node before the first bootstrap from this state directory. Rejects the node if it has unmanaged etcd data or
 * was already bootstrapped from a different state directory.
 */
function unknownToState(node: BootstrapNodeFacts): BootstrapRefusal[] {
  if (node.kind !== 'linked') return [];
  const { dataDir } = node.snapshot;
  if (node.snapshot.spec.kind === 'none')
    return dataDir.kind === 'foreign' ? [foreignData(node, dataDir.why)] : [];
  return [
    {
      node: node.nodeAddress.name,
      what: `is already configured (generation ${node.snapshot.spec.generation}) by a bootstrap that is not recorded in this state directory`,
      ...refusalAdvice.otherState(),
    },
  ];
}

/**
 * Rejects a topology whose members or peer URLs differ from those in the stored cluster record. The member IDs and
 * cluster ID were derived from the stored values.
 */
function topologyChanged(nodes: readonly BootstrapNodeFacts[], record: ClusterRecord): BootstrapRefusal[] {
  const now = nodes.map(({ nodeAddress }) => `${nodeAddress.name} ${nodeAddress.peerURL}`).sort();
  // A replaced node leaves the topology before the record, and the bootstrap may have been interrupted in between.
  const hasLeft = (name: string) =>
    record.leaving?.includes(name) === true &&
    record.unwanted.includes(name) &&
    !nodes.some(({ nodeAddress }) => nodeAddress.name === name);
  const then = record.members
    .filter(({ name }) => !hasLeft(name))
    .map(({ name, peerURLs }) => `${name} ${peerURLs.join(',')}`)
    .sort();
  if (now.join() === then.join()) return [];
  return [
    {
      node: undefined,
      what: `the members or peer URLs in the topology differ from those of the bootstrap recorded at ${record.recordedAt}`,
      ...revertTopologyAdvice(record),
    },
  ];
}

/**
 * Rejects changes to the etcd settings once any member has started. Such changes would not take effect until the next
 * restart and could then break a member, for example by pointing it at the wrong data directory.
 */
function settingsChanged(nodes: readonly BootstrapNodeFacts[], record: ClusterRecord): BootstrapRefusal[] {
  if (!nodes.some(hasMemberData)) return [];
  return [
    {
      node: undefined,
      what: 'the etcd settings in the topology have changed since the members were started',
      ...revertTopologyAdvice(record),
    },
  ];
}

function revertTopologyAdvice({ completedAt }: ClusterRecord) {
  return completedAt === undefined
    ? { next: `revert your changes to the topology file, or start over: ${coordinator()} bootstrap --reset` }
    : {
        next: 'revert your changes to the topology file: bootstrap cannot change the members or etcd settings of a running cluster',
      };
}

function notResumable(
  node: BootstrapNodeFacts,
  record: ClusterRecord,
  everStarted: readonly string[],
  mostIsLost: boolean,
): BootstrapRefusal[] {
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
        ...refusalAdvice.otherState(),
      },
    ];
  }
  if (node.generation > record.generation) {
    return [
      {
        node: name,
        what: `is already at configuration generation ${node.generation}, but this state directory is at generation ${record.generation}`,
        ...refusalAdvice.stateStale(),
      },
    ];
  }
  if (dataDir.kind === 'foreign') return [foreignData(node, dataDir.why)];
  const isDesired = !record.unwanted.includes(name);
  const hadData = record.completedAt !== undefined || everStarted.includes(name);
  const isMissing =
    isDesired && !hasMemberData(node) && !isEtcdServiceActive(node) && !isAwaitingRejoin(node, record);
  // Without a spec, the agent does not know its data directory, so the data may well be intact.
  if (isMissing && record.completedAt !== undefined && spec.kind === 'none')
    return [
      {
        node: name,
        what: 'previously ran as a member of this cluster but has lost its configuration',
        next: `if it still has its data: ${suggestedApplyCommand()}\n${refusalAdvice.hostReinstalled({ node: name }).next}`,
      },
    ];
  if (isMissing && hadData) {
    return [
      {
        node: name,
        what: 'previously ran as a member of this cluster but has lost its data; starting it with an empty data directory could lose acknowledged writes',
        ...(spec.kind === 'none'
          ? refusalAdvice.hostReinstalled({ node: name })
          : mostIsLost
            ? { next: `${coordinator()} recover --dry-run   # shows what can be recovered` }
            : {
                next: `the agent repairs the member automatically, so no bootstrap is needed; to check its progress: ${coordinator()} explain ${name}`,
              }),
      },
    ];
  }
  return [];
}

/**
 * Returns true if the nodes that still have data cannot form a quorum, so automatic repair is impossible. Unreachable
 * nodes are assumed to have data.
 */
function dataIsLost(nodes: readonly BootstrapNodeFacts[], record: ClusterRecord): boolean {
  const desired = desiredNodes({ nodes, record });
  const without = desired.filter((node) => node.kind === 'linked' && !hasMemberData(node));
  return desired.length - without.length < quorum(desired.length);
}

function foreignData({ nodeAddress: { name, dataDir } }: BootstrapNodeFacts, why: string): BootstrapRefusal {
  return {
    node: name,
    what: `data directory ${dataDir}: ${why}`,
    ...refusalAdvice.foreignData({ node: name, dataDir }),
  };
}

function notResettable(node: BootstrapNodeFacts, record: ClusterRecord): BootstrapRefusal[] {
  if (node.kind !== 'linked') return [];
  const { dataDir } = node.snapshot;
  if (dataDir.kind === 'foreign') return [foreignData(node, dataDir.why)];
  if (dataDir.kind === 'ours' && dataDir.bootstrapId !== record.bootstrapId) {
    return [
      {
        node: node.nodeAddress.name,
        what: `has data from a different bootstrap (${dataDir.bootstrapId ?? 'unknown'})`,
        ...refusalAdvice.otherState(),
      },
    ];
  }
  return [];
}

function liveClusterResetRefusal(why: string): BootstrapRefusal {
  return {
    node: undefined,
    what: `${why}: --reset would destroy a live cluster`,
    next: `to start over anyway: ${coordinator()} destroy`,
  };
}
