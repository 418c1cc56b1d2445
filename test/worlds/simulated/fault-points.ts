/**
 * Records the actions of a host under repair and injects one fault at a chosen action. A rerun with the same seed
 * performs the same actions up to the fault, so every step of a repair can be targeted deterministically.
 */
import type { SimCluster } from './sim-cluster.js';
import type { AgentAction } from './sim-host.js';

/** One action of the repairing agent. */
export interface RepairAction {
  readonly what: string;
  readonly atMs: number;
  readonly isFile: boolean;
  /** Whether a crash can leave the action partly applied. */
  readonly canBePartial: boolean;
  /** Whether etcd is running on the host during the action. */
  readonly etcdRuns: boolean;
}

type Victim = 'agent' | 'host' | 'etcd';

export interface FaultPoint {
  readonly victim: Victim;
  /** The zero-based index of the action. */
  readonly act: number;
  /** With `before`, all earlier work has finished and the action does not happen. */
  readonly moment: 'before' | 'half' | 'after';
}

/** The downtime of a killed agent and of a host without power. */
const agentDowntimeMs = 300;
const hostDowntimeMs = 2_000;
/** Actions closer together than this have no distinct state between them for a fault to hit. */
const gapMs = 5;

interface Watched {
  readonly cluster: SimCluster;
  readonly node: string;
}

export class ActionRecorder {
  readonly acts: RepairAction[] = [];
  hasInjected = false;
  #watched: Watched | undefined;

  constructor(private readonly faultPoint: FaultPoint | undefined) {}

  /** Starts recording the actions of this node's agent. */
  begin(cluster: SimCluster, node: string): void {
    this.#watched = { cluster, node };
  }

  /** Stops recording. */
  end(): void {
    this.#watched = undefined;
  }

  /** Returns whether the action still takes place. */
  onAction(node: string, action: AgentAction): boolean {
    if (node !== this.#watched?.node) return true;
    const { cluster } = this.#watched;
    const { faultPoint, hasInjected, acts } = this;
    const host = cluster.host(node);
    acts.push({
      what: action.kind === 'file' ? `${action.change.kind} ${action.change.path}` : action.kind,
      atMs: cluster.clock.nowMs,
      isFile: action.kind === 'file',
      canBePartial: action.kind === 'file' && ['append', 'removeTree'].includes(action.change.kind),
      etcdRuns: host.service.process?.running === true,
    });
    if (hasInjected || acts.length - 1 !== faultPoint?.act) return true;
    this.hasInjected = true;
    if (faultPoint.moment === 'after') {
      const watched = this.#watched;
      cluster.clock.after(0, () => this.#hit(watched, faultPoint));
      return true;
    }
    this.#hit(this.#watched, faultPoint);
    return faultPoint.victim === 'etcd';
  }

  #hit({ cluster, node }: Watched, { victim, moment, act }: FaultPoint): void {
    const host = cluster.host(node);
    cluster.log.add('inject', `${victim} of ${node}, ${moment} act ${act} (${this.acts[act]!.what})`);
    host.crashOutcome = moment === 'half' ? 'torn' : 'undone';
    if (victim === 'agent') host.killAgent(agentDowntimeMs);
    else if (victim === 'host') host.powerCut(hostDowntimeMs);
    else host.service.kill();
    host.crashOutcome = undefined;
  }
}

/**
 * Lists all distinct fault points: after each action, halfway through each non-atomic action, and before each action
 * that follows a response or a wait rather than directly following another action.
 */
export function faultPointsOf(acts: readonly RepairAction[]): FaultPoint[] {
  return acts.flatMap(({ what, atMs, canBePartial, etcdRuns }, act) => {
    const before = acts[act - 1];
    const waited = before === undefined || atMs - before.atMs >= gapMs || !before.isFile;
    const victims: Victim[] =
      etcdRuns || what === 'startEtcd' ? ['agent', 'host', 'etcd'] : ['agent', 'host'];
    return [
      ...victims.map((victim) => ({ victim, act, moment: 'after' }) as const),
      ...(waited ? victims.map((victim) => ({ victim, act, moment: 'before' }) as const) : []),
      ...(canBePartial ? [{ victim: 'agent', act, moment: 'half' } as const] : []),
    ];
  });
}
