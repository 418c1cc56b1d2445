/** Deliberate bugs in automatic maintenance. Each one disables a guard, to show that the simulation notices. */
import type { HealerDependencies } from './agent-core.js';
import type { InvariantViolation } from './invariants.js';
import { type PlantedBug, withFalseObservation, withReplacedRule } from './planted-bugs.js';
import { loadPrefix } from './sim-load.js';

type ObservedState = Parameters<HealerDependencies['plan']>[0];
type Facts = NonNullable<ObservedState['maintenance']>;

interface MaintenanceBug {
  readonly plant: PlantedBug;
  /** The first breach must be one of these. */
  readonly breaks: readonly InvariantViolation['invariant'][];
  /** A seed that shows the bug. */
  readonly seed: number;
}

export const plantedMaintenanceBugs: Readonly<Record<string, MaintenanceBug>> = {
  peerClaimsIgnored: {
    breaks: ['I14', 'I3'],
    seed: 28,
    plant: withFalseObservation((observed) => ({
      ...observed,
      peers: observed.peers.map((peer) =>
        peer.kind === 'up' ? { ...peer, view: { ...peer.view, maintenance: undefined } } : peer,
      ),
    })),
  },
  memberHealthIgnored: {
    breaks: ['I3'],
    seed: 21,
    plant: withFalseState('defragment', (observed) => {
      const { cluster } = observed;
      if (cluster.kind === 'unknown') return observed;
      return {
        ...observed,
        peers: [],
        cluster: { ...cluster, healthy: cluster.members.map(({ id }) => id) },
      };
    }),
  },
  leaderDefragmented: {
    breaks: ['I15'],
    seed: 3,
    plant: withReplacedRule('defragment', ({ defragment }) => (observed) => {
      const outcome = defragment!(observed);
      return outcome.kind === 'step' ? { ...outcome, step: { kind: 'defragment' } } : outcome;
    }),
  },
  leaderGoesFirst: {
    breaks: ['I15'],
    seed: 82,
    plant: withFalseState('defragment', (observed) => ({
      ...observed,
      durations: { ...observed.durations, defragDue: Number.POSITIVE_INFINITY },
      peers: observed.peers.map((peer) =>
        peer.kind === 'up' && peer.view.maintenance === 'queued'
          ? { ...peer, view: { ...peer.view, maintenance: undefined } }
          : peer,
      ),
    })),
  },
  pauseIgnored: {
    breaks: ['I16'],
    seed: 4,
    plant: withFalseObservation((observed) => ({ ...observed, pause: undefined })),
  },
  windowIgnored: {
    breaks: ['I16'],
    seed: 55,
    plant: withFacts((facts) => ({ ...facts, policy: { ...facts.policy, window: undefined } })),
  },
  smallClusterInterrupted: {
    breaks: ['I16'],
    seed: 115,
    plant: withFacts((facts) => {
      const always = { days: ['mon' as const], from: '00:00', to: '23:59', timeZone: 'UTC' };
      return { ...facts, policy: { ...facts.policy, window: facts.policy.window ?? always } };
    }),
  },
  policyAssumed: {
    breaks: ['I16'],
    seed: 26,
    plant: withReplacedRule('noSpace', ({ noSpace }) => (observed) => {
      const { cluster, maintenance } = observed;
      if (maintenance !== undefined || cluster.kind === 'unknown' || cluster.alarms.length === 0)
        return noSpace!(observed);
      return {
        kind: 'step',
        rule: 'disarmNoSpace',
        step: { kind: 'disarm', alarms: cluster.alarms },
        why: 'the alarm blocks writes',
        evidence: {},
      };
    }),
  },
  retentionIgnored: {
    breaks: ['I17'],
    seed: 9,
    plant: withFacts((facts) => ({ ...facts, policy: { ...facts.policy, emergencyRetention: 1 } })),
  },
  liveKeyDeleted: {
    breaks: ['I17'],
    seed: 90,
    plant: ({ healExecutors }) => ({
      executors: {
        ...healExecutors,
        measurePrefixes: async ({ observation }) =>
          void (await observation.endpoints[0]?.admin?.delete(`${loadPrefix}0`)),
      },
    }),
  },
  defragmentationTakenForHang: {
    breaks: ['I18'],
    seed: 15,
    plant: withFalseState('unhang', (observed) => ({
      ...observed,
      maintenance: undefined,
      data: { ...observed.data, busy: '' },
    })),
  },
  startedDuringCopy: {
    breaks: ['I18'],
    seed: 39,
    plant: withFalseObservation((observed) =>
      observed.service.kind === 'inactive'
        ? {
            ...observed,
            service: { ...observed.service, stoppedCleanly: false },
            data: { ...observed.data, busy: '' },
          }
        : observed,
    ),
  },
  attemptsForgotten: {
    breaks: ['I19'],
    seed: 90,
    plant: withFacts((facts) => ({ ...facts, lastDefrag: undefined })),
  },
  neverDisarmed: {
    breaks: ['I6'],
    seed: 62,
    plant: withReplacedRule('disarmNoSpace', () => () => ({ kind: 'nothing' })),
  },
};

/** Gives one rule a false view of the state. */
function withFalseState(rule: string, lie: (observed: ObservedState) => ObservedState): PlantedBug {
  return withReplacedRule(rule, (rules) => (observed) => rules[rule]!(lie(observed)));
}

function withFacts(lie: (facts: Facts) => Facts): PlantedBug {
  return withFalseObservation((observed) => ({
    ...observed,
    maintenance: observed.maintenance && lie(observed.maintenance),
  }));
}
