/**
 * Planted bugs in changing a running cluster. Each replaces one part of the healing logic or of the coordinator's
 * record. Seeds in which an operator changes the cluster detect them.
 */
import { withFalseObservation } from './planted-bugs.js';
import type { SimClusterOptions } from './sim-cluster.js';

export type PlantedBugOptions = Pick<SimClusterOptions, 'parts' | 'editRecord'>;

export const plantedChangeBugs: Readonly<Record<string, PlantedBugOptions>> = {
  /** Versions: assumes that all members support the features of the local etcd. */
  learnersForOldMembers: {
    parts: withFalseObservation((observed) => ({
      ...observed,
      localNode: { ...observed.localNode, learners: true },
    })),
  },

  /** Addresses: treats a member that is not at its listed address as down. */
  formerPlaceForgotten: {
    parts: withFalseObservation((observed) => {
      const { cluster } = observed;
      if (cluster.kind === 'unknown') return observed;
      const hosts = (urls: readonly string[]) => urls.map((url) => new URL(url).hostname).join();
      const moving = cluster.members.filter(
        ({ peerURLs, clientURLs }) => clientURLs.length > 0 && hosts(peerURLs) !== hosts(clientURLs),
      );
      const healthy = cluster.healthy.filter((id) => !moving.some((member) => member.id === id));
      return { ...observed, cluster: { ...cluster, healthy } };
    }),
  },

  /** Joins: a new node replaces a live member. */
  livePlaceTaken: {
    editRecord: (record) => ({
      ...record,
      replaces: record.replaces.map(({ node }) => ({ node, memberId: record.members[0]!.memberId })),
    }),
  },
};
