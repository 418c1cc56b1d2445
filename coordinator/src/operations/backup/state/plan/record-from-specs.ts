/** Rebuilds the cluster record from the member specs stored on the agents. */

import type { AdoptionStatus, MemberSpec } from '@etcd-agent/protocol';
import { Failure } from '../../../../base/failure.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import { unknownSpecDigest } from '../../../../store/state/state-digest.js';
import { deviatingSettings } from '../../../../store/topology/from-specs.js';
import type { Topology } from '../../../../store/topology/read.js';

export interface MemberSpecFacts {
  readonly stored: ClusterRecord | undefined;
  /** The refreshed topology. */
  readonly topology: Topology;
  readonly newest: MemberSpec;
  /** The specs of all agents that responded. */
  readonly specs: readonly MemberSpec[];
  /** Nodes whose current certificate is not in the state directory and could not be fetched from the agent. */
  readonly unidentified: readonly string[];
  /**
   * Whether any node has etcd data. If so, bootstrap is recorded as complete, so that rerunning `bootstrap` cannot
   * mistake a member that lost its data for a new member and start it with an empty data directory.
   */
  readonly hasData: boolean;
  readonly adoption?: ClusterRecord['adoption'];
  readonly now: string;
}

export function clusterRecordFromSpecs(facts: MemberSpecFacts): ClusterRecord {
  const { stored, topology, newest, specs, unidentified, hasData, now } = facts;
  const { bootstrapId, token, clusterId, previous = [] } = newest.cluster;
  // Ignore the stored cluster record if it predates the latest restore.
  const same = stored?.bootstrapId === bootstrapId ? stored : undefined;
  const members = newest.initialCluster.filter(({ name }) =>
    topology.nodes.some((node) => node.name === name),
  );
  const replaces = members.flatMap(({ name, memberId }) => {
    const spec = specs.find(({ node, cluster }) => node === name && cluster.bootstrapId === bootstrapId);
    if (spec !== undefined)
      return spec.replaces === undefined ? [] : [{ node: name, memberId: spec.replaces }];
    // If a node's certificate is unknown, treat the node as still joining. Otherwise, the missing certificate would
    // prevent member specs from being sent to the other agents.
    if (unidentified.includes(name) && !newest.unwanted.includes(name)) return [{ node: name, memberId }];
    return same?.replaces.filter(({ node }) => node === name) ?? [];
  });
  const moving = newest.agents.flatMap(({ name, clientURLs: [, clientURL] }) =>
    clientURL === undefined ? [] : [{ node: name, clientURL }],
  );
  const rollout = deviatingSettings(topology, newest, specs);
  return {
    ...{ bootstrapId, token, clusterId, previous, members, replaces },
    etcdVersion: newest.etcd.version,
    generation: newest.generation,
    specsSha256: unknownSpecDigest,
    unwanted: newest.unwanted,
    moving: moving.length === 0 ? undefined : moving,
    rollout: rollout.length === 0 ? undefined : rollout,
    underWay: newest.hold,
    switchTo: same?.underWay?.id === newest.hold?.id ? same?.switchTo : undefined,
    pinsKeys: newest.agents.some(({ publicKeySha256 }) => publicKeySha256 !== undefined) || undefined,
    revisions: same?.revisions,
    undoes: same?.undoes,
    adoption: facts.adoption,
    recordedAt: same?.recordedAt ?? now,
    completedAt: same?.completedAt ?? (hasData ? now : undefined),
  };
}

/** Returns the record's new `adoption` field. Throws Failure if the state directory predates the adoption. */
export function adoptionInProgress(
  stored: ClusterRecord | undefined,
  newest: MemberSpec,
  stages: readonly (AdoptionStatus['stage'] | undefined)[],
): ClusterRecord['adoption'] {
  if (stages.includes('finished') || !stages.includes('taken')) return undefined;
  if (stored?.bootstrapId !== newest.cluster.bootstrapId) {
    // A completed adoption can skip an agent, which then stays at this stage.
    if (stored !== undefined && stored.adoption === undefined) return undefined;
    throw new Failure({
      exit: 'refused',
      what: 'another copy of this state directory is adopting the cluster',
      next: 'use that state directory, or import an export that was made after its first adopt take',
    });
  }
  // If the policy is `watch`, the stage is ambiguous. `adopt take` completes it without a restart.
  const stage = newest.healing.mode === 'heal' ? 'taken' : 'taking';
  return stored.adoption && { ...stored.adoption, stage, taken: newest.agents.map(({ name }) => name) };
}
