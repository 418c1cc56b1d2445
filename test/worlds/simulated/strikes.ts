/**
 * Records the actions of a host under repair and injects one fault at a chosen action. A rerun with the same seed
 * performs the same actions up to the fault, so every step of a repair can be targeted deterministically.
 */
import type { SimCluster } from './sim-cluster.js';
import type { AgentAction } from './sim-host.js';

/** One action of the repairing agent. */
export interface RepairAct {
  readonly what: string;
  readonly atMs: number;
  readonly isFile: boolean;
  /** Whether a crash can leave the action partly applied. */
  readonly hasHalves: boolean;
  /** Whether etcd is running on the host during the action. */
  readonly etcdRuns: boolean;
}

type Victim = 'agent' | 'host' | 'etcd';

export interface Strike {
  readonly victim: Victim;
  /** The zero-based index of the action. */
  readonly act: number;
  /** With `before`, all earlier work has finished and the action does not happen. */
  readonly moment: 'before' | 'half' | 'after';
}

/** The downtime of a killed agent and of a host without power. */
const agentAwayMs = 300;
const hostAwayMs = 2_000;
/** Actions closer together than this have no distinct state between them for a fault to hit. */
const gapMs = 5;

interface Watched {
  readonly cluster: SimCluster;
  readonly node: string;
}

export class RepairWatch {
  readonly acts: RepairAct[] = [];
  struck = false;
  #watched: Watched | undefined;

  constructor(private readonly strike: Strike | undefined) {}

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
    const { strike, struck, acts } = this;
    const host = cluster.host(node);
    acts.push({
      what: action.kind === 'file' ? `${action.change.kind} ${action.change.path}` : action.kind,
      atMs: cluster.clock.nowMs,
      isFile: action.kind === 'file',
      hasHalves: action.kind === 'file' && ['append', 'removeTree'].includes(action.change.kind),
      etcdRuns: host.service.process?.running === true,
    });
    if (struck || acts.length - 1 !== strike?.act) return true;
    this.struck = true;
    if (strike.moment === 'after') {
      const watched = this.#watched;
      cluster.clock.after(0, () => this.#hit(watched, strike));
      return true;
    }
    this.#hit(this.#watched, strike);
    return strike.victim === 'etcd';
  }

  #hit({ cluster, node }: Watched, { victim, moment }: Strike): void {
    const host = cluster.host(node);
    cluster.log.add('strike', `${victim} of ${node}`);
    host.fate = moment === 'half' ? 'torn' : 'undone';
    if (victim === 'agent') host.killAgent(agentAwayMs);
    else if (victim === 'host') host.powerCut(hostAwayMs);
    else host.service.kill();
    host.fate = undefined;
  }
}

/**
 * Lists all distinct fault points: after each action, halfway through each non-atomic action, and before each action
 * that follows a response or a wait rather than directly following another action.
 */
export function strikesAt(acts: readonly RepairAct[]): Strike[] {
  return acts.flatMap(({ what, atMs, hasHalves, etcdRuns }, act) => {
    const before = acts[act - 1];
    const waited = before === undefined || atMs - before.atMs >= gapMs || !before.isFile;
    const victims: Victim[] =
      etcdRuns || what === 'startEtcd' ? ['agent', 'host', 'etcd'] : ['agent', 'host'];
    return [
      ...victims.map((victim) => ({ victim, act, moment: 'after' }) as const),
      ...(waited ? victims.map((victim) => ({ victim, act, moment: 'before' }) as const) : []),
      ...(hasHalves ? [{ victim: 'agent', act, moment: 'half' } as const] : []),
    ];
  });
}
