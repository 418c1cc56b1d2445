/**
 * Planted bugs in healing. Each replaces one part of the agent, to show that the simulation detects it. Most falsify
 * the observed state, because a guard that always sees a healthy cluster is effectively disabled.
 */
import type { LastQuorum } from '@etcd-agent/protocol';
import type { AgentCore, HealerDependencies } from './agent-core.js';
import type { InvariantViolation } from './invariants.js';

type ObservedState = Parameters<HealerDependencies['plan']>[0];
const none = { kind: 'nothing' } as const;
const expiredWait = { forMs: 400_000, quorums: [] };
/** Later than the term of any WAL. */
export const latestTerm = '1000000';

export type PlantedBug = (core: AgentCore) => Partial<HealerDependencies>;

export const plantedBugs: Readonly<Record<string, PlantedBug>> = {
  /** Every voter counts as healthy. */
  noQuorumGuard: withFalseObservation((observed) => {
    const { cluster } = observed;
    if (cluster.kind === 'unknown') return observed;
    return { ...observed, cluster: { ...cluster, healthy: cluster.members.map(({ id }) => id) } };
  }),

  /** The naive fix: restarts etcd on an empty data directory, with a first-start permit. */
  emptyStart: (core) => ({
    plan: (observed) => {
      const gone =
        observed.data.started && observed.data.wal.kind === 'none' && observed.journal === undefined;
      const stopped = ['inactive', 'failed', 'conditionFailed'].includes(observed.service.kind);
      if (!gone || !stopped) return core.planHeal(observed);
      const decision = {
        rule: 'startEtcd',
        step: { kind: 'startEtcd', permit: 'boot' as never },
        why: 'it is down',
        evidence: {},
      } as const;
      return { decision, waiting: [], intent: 'none' };
    },
    executors: {
      ...core.healExecutors,
      startEtcd: async (act, step) => {
        const { files, paths } = act.host;
        if (act.observed.data.wal.kind === 'none') {
          await files.makeDirectory(paths.runDir, { mode: 0o755 });
          await files.writeAtomic(paths.firstStartPermit, 'again\n', { mode: 0o644 });
        }
        await core.healExecutors.startEtcd(act, step);
      },
    },
  }),

  /** Deletes the data before there is a replacement member. */
  wipeBeforeRemove: (core) => ({
    executors: {
      ...core.healExecutors,
      beginRepair: async (act, step) => {
        await core.healExecutors.beginRepair(act, step);
        await act.host.files.removeTree(act.spec.etcd.dataDir);
      },
    },
  }),

  /** Acts on an observation made before the lock was acquired. */
  lockTrusted: () => ({ replanUnderLock: false }),

  /** Starts etcd on any WAL, even a rolled-back one. */
  rolledBackStarted: withFalseObservation((observed) =>
    observed.disk.kind === 'checked' ? { ...observed, disk: { ...observed.disk, behind: false } } : observed,
  ),

  /** Joins with the members from the original topology instead of the current member list. */
  topologyAsInitialCluster: (core) => ({
    executors: {
      ...core.healExecutors,
      startJoin: (act, step) => {
        const { cluster } = act.observed;
        if (cluster.kind === 'unknown') return core.healExecutors.startJoin(act, step);
        const [row] = cluster.members;
        const members = act.spec.initialCluster.map(({ name, peerURLs }) => ({
          ...row!,
          name,
          node: name,
          peerURLs,
        }));
        return core.healExecutors.startJoin(
          { ...act, observed: { ...act.observed, cluster: { ...cluster, members } } },
          step,
        );
      },
    },
  }),
};

/**
 * A bug that the seeds do not detect. `scenario` is part of the name of a scenario that does, and that run must violate
 * one of `breaks`.
 */
interface ScenarioBug {
  readonly plant: PlantedBug;
  readonly scenario: string;
  readonly breaks: InvariantViolation['invariant'] | readonly InvariantViolation['invariant'][];
}

export const plantedScenarioBugs: Readonly<Record<string, ScenarioBug>> = {
  /** Starts any installed etcd version. */
  minorSkipped: {
    plant: withFalseObservation((observed) => ({
      ...observed,
      localNode: { ...observed.localNode, versionBlocker: undefined },
    })),
    scenario: 'that skips minor versions',
    breaks: 'I13',
  },

  /** Treats the absence of any peer response as permission to start. */
  aloneIsEnough: {
    plant: withFalseObservation((observed) => ({
      ...observed,
      peerWait: observed.durations.alone === undefined ? observed.peerWait : expiredWait,
    })),
    scenario: 'the only up-to-date host boots last',
    breaks: 'I4',
  },

  /** Treats one peer without an objection as permission to start. */
  oneIsEnough: {
    plant: withFalseObservation((observed) => ({
      ...observed,
      peerWait: observed.durations.alone === undefined ? expiredWait : observed.peerWait,
    })),
    scenario: 'boots soon after a stale one',
    breaks: 'I4',
  },

  /** Trusts any peer that has recently served with this member, even if the missing host served too. */
  anyQuorumVouches: {
    plant: withFalseWitnesses(({ localNode, peers }) => ({
      serving: [localNode.memberId],
      absent: peers.map(({ node }) => node),
    })),
    scenario: 'the only reachable peer was cut off',
    breaks: 'I4',
  },

  /** Trusts a barrier although the WAL shows that the member has run since. */
  laterRunIgnored: {
    plant: withFalseObservation(({ peerWait, ...observed }) => ({
      ...observed,
      peerWait: peerWait && {
        ...peerWait,
        quorums: peerWait.quorums.map(({ barrier, ...each }) => ({
          ...each,
          barrier: barrier && { ...barrier, term: latestTerm },
        })),
      },
    })),
    scenario: 'returned while its witness was cut off',
    breaks: 'I4',
  },

  /** Believes a report of a rollback only while its sender is reachable. */
  proofForgotten: {
    plant: withFalseObservation((observed) => {
      const { disk, peers } = observed;
      if (disk.kind !== 'checked') return observed;
      const isGone = peers.some(({ node, kind }) => node === disk.remembered?.by && kind === 'silent');
      return isGone ? { ...observed, disk: { ...disk, behind: false } } : observed;
    }),
    scenario: 'two rolled-back members stay stopped',
    breaks: 'I4',
  },

  /** Ignores a newer cluster until this node receives its spec. */
  fenceIgnored: {
    plant: withReplacedRule('fence', () => () => none),
    scenario: 'a majority excluded from a restore',
    breaks: 'I10',
  },

  /** Ignores the hold of an operation. */
  holdIgnored: {
    plant: withFalseObservation(withoutHold),
    scenario: 'all hosts lose power during a restore',
    breaks: 'I11',
  },

  /** Only the start rule ignores the hold. */
  holdIgnoredByStart: {
    plant: withReplacedRule('operation', ({ operation, startEtcd }) => (observed) => {
      const outcome = startEtcd!(withoutHold(observed));
      return outcome.kind === 'step' ? outcome : operation!(observed);
    }),
    scenario: 'all hosts lose power during a restore',
    breaks: 'I11',
  },

  /** Starts etcd on the WAL of a previous cluster. */
  formerStarted: {
    plant: withFalseObservation((observed) => {
      const { data, localNode } = observed;
      if (data.wal.kind !== 'present' || !localNode.previousIds.includes(data.wal.clusterId)) return observed;
      const { clusterId, memberId } = localNode;
      // The comparison with the new cluster's log would also prevent the start.
      const log = { kind: 'matches', forMs: 0 } as const;
      return { ...observed, log, data: { ...data, wal: { kind: 'present', clusterId, memberId } } };
    }),
    scenario: 'a majority excluded from a restore',
    breaks: 'I10',
  },

  /** Treats the data of any other cluster as data of a previous cluster. */
  everythingIsFormer: {
    plant: withFalseObservation((observed) => {
      const { data, localNode } = observed;
      const isOther = data.wal.kind === 'present' && data.wal.clusterId !== localNode.clusterId;
      if (!isOther || data.wal.kind !== 'present') return observed;
      return {
        ...observed,
        localNode: { ...localNode, previousIds: [...localNode.previousIds, data.wal.clusterId] },
      };
    }),
    scenario: 'does not quarantine data from another cluster',
    // Either the operation moves the data, or the fenced agent does so first.
    breaks: ['I6', 'I12'],
  },
};

/** A bug that only an interrupted repair reveals: the agent ignores a member entry that is not in its journal yet. */
export const forgottenMemberEntryBug: PlantedBug = (core) => ({
  plan: (observed) => {
    const { cluster, journal, localNode } = observed;
    if (cluster.kind === 'unknown' || journal === undefined || journal.newId !== undefined)
      return core.planHeal(observed);
    const members = cluster.members.filter(({ node, started }) => started || node !== localNode.node);
    return core.planHeal({ ...observed, cluster: { ...cluster, members } });
  },
});

function withoutHold(observed: ObservedState): ObservedState {
  return { ...observed, localNode: { ...observed.localNode, underOperation: undefined } };
}

type Rules = Readonly<Record<string, AgentCore['healRules'][string]['evaluate']>>;

export function withReplacedRule(name: string, replaced: (rules: Rules) => Rules[string]): PlantedBug {
  return ({ planHeal, healRules }) => {
    const rules = Object.fromEntries(
      Object.entries(healRules).map(([each, { evaluate }]) => [each, evaluate]),
    );
    return {
      plan: (observed) =>
        planHeal(observed, { ...healRules, [name]: { ...healRules[name], evaluate: replaced(rules) } }),
    };
  };
}

export function withFalseObservation(lie: (observed: ObservedState) => ObservedState): PlantedBug {
  return (core) => ({ plan: (observed) => core.planHeal(lie(observed)) });
}

/** Makes every reachable agent report a current quorum. */
export function withFalseWitnesses(
  quorumOf: (observed: ObservedState) => Omit<LastQuorum, 'ageMs'>,
): PlantedBug {
  return withFalseObservation((observed) => {
    const quorums = observed.peers
      .filter(({ kind }) => kind === 'up')
      .map(({ node }) => ({ ...quorumOf(observed), ageMs: 0, by: node }));
    return { ...observed, peerWait: observed.peerWait && { ...observed.peerWait, quorums } };
  });
}
