/** The two phases in which an operator recovers from a pair of faults. Each returns the actions that it followed. */
import type { TestCluster } from '../../support/index.js';
import type { CoordinatorHost, View } from '../incidents/coordinator-host.js';
import { ActionFollower, type Goal, hostIsLost, type Repair } from '../incidents/follower.js';

export class PairOperator {
  private readonly follower: ActionFollower;
  private readonly useCurrentState: Repair;

  constructor(
    cluster: TestCluster,
    host: CoordinatorHost,
    log: (line: string) => void,
    /** Appended to `restore --resume`, whose default wait for a member that cannot start is five minutes. */
    private readonly resumeFlags: string,
  ) {
    this.follower = new ActionFollower(host, cluster.name, log);
    this.useCurrentState = {
      hosts: [],
      task: /newer state|after the CA change/,
      perform() {
        host.stateDir = cluster.stateDir;
      },
    };
  }

  /** The hosts cannot be repaired yet. A command that remains when writes are back is run too, and must work. */
  restoreWrites(acceptsWrites: (status: View) => Promise<boolean>): Promise<string[]> {
    return this.reach({
      name: 'writes are back',
      postponesTasks: true,
      isReached: async (status, action) =>
        (await acceptsWrites(status)) && (status.exit === 0 || action?.kind !== 'command'),
    });
  }

  restoreHealth(isHostLost: boolean): Promise<string[]> {
    return this.reach({
      name: 'the cluster is healthy',
      alternative: isHostLost ? hostIsLost : undefined,
      isReached: ({ exit }) => exit === 0,
    });
  }

  private async reach(goal: Omit<Goal, 'fillIn'>): Promise<string[]> {
    const followed = await this.follower.reach({
      ...goal,
      repairs: [this.useCurrentState],
      expectsOvertakenAdvice: true,
      fillIn: (command) => command.replace('restore --resume', `$& ${this.resumeFlags}`),
    });
    return followed.map(({ action }) => action.command ?? action.text);
  }
}
