/** Rejects topology changes that `apply` does not support, and suggests an alternative for each. */

import { effectiveQuota } from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import { applyCommand } from '../../../../base/advice/apply-commands.js';
import { editTopologyAdvice, nodeRecipes, refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator, rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { Failure, type Remedy } from '../../../../base/failure.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import {
  isAddressChange,
  isOwnCaChange,
  needsRestart,
  unsupportedChanges,
} from '../../../../store/topology/changes/change-rules.js';
import {
  addedNodes,
  droppedNodes,
  formatDifference,
  type TopologyDifference,
} from '../../../../store/topology/changes/differences.js';
import { inspectedClusterId } from '../../../../store/topology/inspected-cluster.js';
import type { NodeAddress } from '../../../../store/topology/node-addresses.js';
import type { ParsedTopology, Topology } from '../../../../store/topology/read.js';

/** Throws Failure if a change is not allowed. */
export function refuseDisallowedChanges(
  changes: readonly TopologyDifference[],
  record: ClusterRecord | undefined,
  { file, leaving }: { readonly file: string; readonly leaving: readonly string[] },
): void {
  if (record?.resetting === true && changes.length > 0)
    throw new Failure({
      exit: 'refused',
      what: 'cannot change the topology while a bootstrap reset is in progress',
      ...refusalAdvice.resetInProgress(),
    });
  const stage = record?.completedAt === undefined ? 'made' : 'running';
  const stillMembers = droppedNodes(changes).filter(
    (name) => record?.unwanted.includes(name) !== true && !leaving.includes(name),
  );
  if (stage === 'running' && stillMembers.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `${stillMembers.join(', ')} ${stillMembers.length === 1 ? 'is still a member but is' : 'are still members but are'} missing from ${file}`,
      ...nodeStillMemberAdvice(file, stillMembers, addedNodes(changes).length > 0),
    });
  const restarts = changes.filter((change) => needsRestart(change) || isAddressChange(change));
  if (stage === 'running' && addedNodes(changes).length > 0 && restarts.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `${file} adds nodes and changes others; members cannot restart while others are joining`,
      where: restarts.map(formatDifference),
      ...applySettingsFirstAdvice({ file }),
    });
  const others = unsupportedChanges(changes, stage).filter(
    (change) => record !== undefined || !isOwnCaChange(change),
  );
  if (others.length === 0) return;
  const where = others.map(formatDifference);
  throw new Failure(
    stage === 'made'
      ? {
          exit: 'refused',
          what: `${file} changes settings that are immutable once the CAs have been created`,
          where,
          cause: 'init already created CAs and certificates from the previous pki settings',
          next: `revert those settings in ${file}; or start over: ${coordinator()} destroy`,
        }
      : {
          exit: 'refused',
          what: `${file} contains changes that cannot be applied to a running cluster`,
          where,
          cause: 'the file is outdated, or contains a change that is not supported on a running cluster',
          next: [
            `to see the current values: ${coordinator()} topology   # revert those settings in ${file}`,
            ...(others.some(({ path }) => path.endsWith('.dataDir'))
              ? [`to change a data directory, follow ${nodeRecipes.rename}`]
              : []),
          ].join('\n'),
        },
  );
}

/** A replaced member serves until its successor has joined, so the two cannot share a port. */
export function refuseSharedPorts(leaving: readonly NodeAddress[], staying: readonly NodeAddress[]): void {
  const listenersOf = (node: NodeAddress): string[] => [
    `${node.address} ${node.agentPort}`,
    `${node.address} ${node.clientPort}`,
    `${node.peerAddress} ${node.peerPort}`,
  ];
  for (const old of leaving) {
    const successor = staying.find((node) =>
      listenersOf(node).some((each) => listenersOf(old).includes(each)),
    );
    if (successor !== undefined)
      throw new Failure({
        exit: 'refused',
        what: `${successor.name} has the address of ${old.name}, which is still serving there`,
        next: `correct the address; or, to rename ${old.name}, follow ${nodeRecipes.rename}`,
      });
  }
}

export function applySettingsFirstAdvice({ file }: { readonly file: string }): Remedy {
  return {
    next: `${applyCommand(file)} without the new nodes, then again with them`,
  };
}

function nodeStillMemberAdvice(file: string, nodes: readonly string[], addsNodes: boolean): Remedy {
  return {
    cause: 'the file may be older than the cluster, so a member is removed only if you name it',
    next: [
      `${coordinator()} topology   # shows the current topology; copy what is missing to ${file}`,
      ...(addsNodes ? [`or, to rename a node, follow ${nodeRecipes.rename}`] : []),
      `or, to remove ${nodes.join(', ')} from the cluster: ${rerunCommand('--remove', ...nodes)}`,
    ].join('\n'),
  };
}

/**
 * The topology from `adopt inspect` lacks the settings that `adopt take` derived. Applying it to the adopted cluster
 * would remove them all, which replaces certificates and can lock out every application.
 */
export function refuseInspectedTopology(
  reading: Pick<ParsedTopology, 'sources'>,
  record: Pick<ClusterRecord, 'clusterId'> | undefined,
  file: string,
): void {
  if (record === undefined || inspectedClusterId(reading) !== record.clusterId) return;
  throw new Failure({
    exit: 'refused',
    what: `${file} was written by adopt inspect, and lacks the settings that adopt take derived`,
    next: [
      `edit and apply the file that adopt take wrote, or write it again: ${coordinator()} topology > cluster.adopted.yaml`,
      'to apply this file anyway, delete its comment that describes the running cluster',
    ].join('\n'),
  });
}

export const quotaBytesMin = 16 * 1024 ** 2;

/** Enforces the minimum quota for a running cluster. */
export function refuseTinyQuota(stored: Topology['etcd'], target: Topology['etcd']): void {
  const bytes = effectiveQuota(target);
  if (bytes < Math.min(quotaBytesMin, effectiveQuota(stored)))
    throw new Failure({
      exit: 'refused',
      what: `etcd.quotaBackendBytes is ${formatBytes(bytes)}; the minimum quota is ${formatBytes(quotaBytesMin)}`,
      cause: 'etcd would raise a NOSPACE alarm and reject every write',
      next: editTopologyAdvice('raise etcd.quotaBackendBytes to a size such as 8GiB'),
    });
}
